#pragma once
// Volumes: the volumes of this node, for its clients. All functions call `done` later, on the
// loop's thread. Errors of all: kIo; kLimit if too many requests wait.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/done.h"
#include "core/base/result.h"
#include "core/model/volume.h"

namespace es::ports {

// An anonymous volume has this label while its disk is absent. No container can have it open then.
constexpr const char* kMissingVolumeLabel = "edgeswarm.volume.missing";

class Volumes {
 public:
  virtual ~Volumes() = default;

  virtual void list(Done<std::vector<Volume>> done) = 0;  // by name
  // Errors: kNotFound.
  virtual void find(std::string name, Done<Volume> done) = 0;
  // Returns an existing volume with this name unchanged. Errors: kInvalid, kUnsupported, kLimit.
  virtual void create(Volume volume, Done<Volume> done) = 0;
  // Returns those of `names` that are directories or files of a project to which a container has
  // written, or of which that cannot be ruled out.
  virtual void find_project_data(std::vector<std::string> names,
                                 Done<std::vector<std::string>> done) = 0;
  // Returns about how many bytes it has freed. Skips those that are gone. Pre: no task uses them.
  virtual void remove(std::vector<std::string> names, Done<uint64_t> done) = 0;

  // The volumes of each container that has existed since the boot, until it is removed.
  virtual const std::map<TaskId, std::vector<std::string>>& uses() const = 0;
  virtual std::string data_path(const std::string& name) const = 0;
};

}  // namespace es::ports
