#pragma once
// VolumeIndex: the names of the volumes that this node should have. It is beside the directory of
// the volumes, not in it, so it tells an absent USB disk from volumes that a user has removed. Each
// entry is a symbolic link to the volume's time of creation, which costs no block.

#include <map>
#include <string>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::volumes {

class VolumeIndex {
 public:
  // `directory` is created with the first entry.
  explicit VolumeIndex(std::string directory) : directory_(std::move(directory)) {}

  // Returns the times of creation by name.
  std::map<std::string, WallTime> entries() const;
  bool contains(const std::string& name) const;
  // These two are durable when they return. Errors: kIo.
  Status add(const std::string& name, WallTime created_at) const;
  Status remove(const std::string& name) const;

 private:
  const std::string directory_;
};

}  // namespace es::volumes
