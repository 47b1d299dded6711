#pragma once
// Volume: a directory with a name, on one node, that outlives the tasks that mount it. The replicated
// state only records where it is (core/model/volume_copy.h).

#include <cstddef>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/model/copy_record.h"
#include "core/model/meta.h"
#include "core/model/set_aside.h"

namespace es {

constexpr const char* kVolumeDriver = "local";
// Marks an anonymous volume. By default, `volume prune` removes only these.
constexpr const char* kAnonymousLabel = "com.docker.volume.anonymous";
// With the value "true": the volume is a cache, and its tasks may start elsewhere without it.
constexpr const char* kDisposableLabel = "edgeswarm.volume.disposable";
// Marks the volume of a single file of a stack. Its mounts give a container only that file, and it
// holds no state until a container has written to it, which only its node knows.
constexpr const char* kSingleFileLabel = "edgeswarm.volume.single-file";
// Marks a directory of a project. It binds its tasks only after a container has written to it.
constexpr const char* kProjectFilesLabel = "edgeswarm.volume.project-files";
// The value is the path at which the containers of a stack have this anonymous volume.
constexpr const char* kTargetLabel = "edgeswarm.volume.target";
// On a volume, "false" leaves it out of backups, and "true" adds it whatever its size. On a service, the
// value is a list of "WHAT=false" and "WHAT=true", where WHAT is the source or the target of a mount.
constexpr const char* kBackupLabel = "edgeswarm.backup";

// Limit for the volumes of one node, which reports the named ones in one message.
constexpr size_t kMaxVolumesPerNode = 4'096;

struct Volume {
  std::string name;
  Labels labels;
  Labels options;  // "type", "device" and "o", as for mount(8); empty: a directory on the data disk
  WallTime created_at = {};
  std::optional<SetAside> set_aside = {};  // `volume prune` keeps such a copy
  CopyRecord record = {};

  static constexpr auto kFields =
      field_list(field(1, "Name", &Volume::name), field(2, "Labels", &Volume::labels),
                 field(3, "Options", &Volume::options), field(4, "CreatedAt", &Volume::created_at),
                 field(5, "SetAside", &Volume::set_aside), field(6, "Record", &Volume::record));
  bool operator==(const Volume&) const = default;

  std::string option(const std::string& key) const;       // empty if it is not set
  bool has_flag(const std::string& flag) const;           // in the option "o"
  std::string flag_value(const std::string& flag) const;  // of FLAG=VALUE there, or empty
  bool is_bind() const { return has_flag("bind") || has_flag("rbind"); }
  bool is_tmpfs() const { return !is_bind() && option("type") == "tmpfs"; }
  bool is_nfs() const {
    return !is_bind() && (option("type") == "nfs" || option("type") == "nfs4");
  }
};

// Returns true if a task that can write to the volume is stateful: it is not a tmpfs, not
// disposable, and not a single file.
inline bool holds_state(const Volume& volume) {
  const auto disposable = volume.labels.find(kDisposableLabel);
  return !volume.is_tmpfs() && !volume.labels.contains(kSingleFileLabel) &&
         (disposable == volume.labels.end() || disposable->second != "true");
}

// Returns true if a volume with these settings and a name binds its tasks to its node.
inline bool is_bindable(const Volume& volume) { return holds_state(volume) && !volume.is_nfs(); }

inline bool binds_when_written(const Volume& volume) {
  return volume.labels.contains(kSingleFileLabel) || volume.labels.contains(kProjectFilesLabel) ||
         (volume.labels.contains(kAnonymousLabel) && is_bindable(volume) && volume.options.empty());
}

// The anonymous volumes of a task are numbered from 0.
inline std::string anonymous_volume(TaskId task, size_t number) {
  return task.to_string() + "-" + std::to_string(number);
}

// The slot of a stack's service whose tasks pass an anonymous volume on to each other.
struct KeptVolumeOwner {
  ServiceId service;
  uint64_t slot = 0;
};
// Returns nothing unless the name is "SERVICE-ID-SLOT-HASH"; see kept_volume() in task_volumes.h.
std::optional<KeptVolumeOwner> owner_of_kept_volume(std::string_view name);

// Validation of user input. Errors: kInvalid; kUnsupported for drivers, types and mount flags that
// edgeswarm does not implement. Pre: placeholders have been replaced.
Status check_volume_name(const std::string& name);
// Also accepts the absolute path of a host directory, which is the name of its copy.
Status check_data_name(const std::string& name);
Status check_volume_driver(const std::string& driver);
Status check_volume(const Volume& volume);

}  // namespace es
