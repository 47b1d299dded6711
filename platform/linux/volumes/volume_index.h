#pragma once
// VolumeIndex: the names of the volumes that this node should have. It is beside the directory of
// the volumes, not in it, so it tells an absent USB disk from volumes that a user has removed. Each
// entry is a symbolic link to the volume's time of creation, which costs no block. For an anonymous
// volume, " anonymous" follows.

#include <map>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::volumes {

class VolumeIndex {
 public:
  // `directory` is created with the first entry.
  explicit VolumeIndex(std::string directory) : directory_(std::move(directory)) {}

  struct Entry {
    WallTime created_at;
    bool is_anonymous = false;

    bool operator==(const Entry&) const = default;
  };

  std::map<std::string, Entry> entries() const;
  std::optional<Entry> find(const std::string& name) const;
  bool contains(const std::string& name) const { return find(name).has_value(); }
  // These two are durable when they return. Errors: kIo.
  Status add(const std::string& name, const Entry& entry) const;
  Status remove(const std::string& name) const;

 private:
  const std::string directory_;
};

}  // namespace es::volumes
