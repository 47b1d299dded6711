#pragma once
// The sources of bind mounts. One that holds data ties its slot to its node, as a volume does
// (docs/internals/design/volumes.md#bindings).

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/model/placeholders.h"
#include "core/model/task_spec.h"

namespace es {

// With the value "shared": the bind mounts of the container are the same on all nodes.
constexpr const char* kBindsLabel = "edgeswarm.binds";
// Bounds the paths that a node examines. Those beyond it tie no task.
constexpr size_t kMaxHostPaths = 1'024;

enum class HostPathKind : uint8_t {
  kMissing = 0,
  kDirectory = 1,
  kFile = 2,
  kOther = 3,  // a socket, a device, or anything on a network file system
};
constexpr auto enum_names(HostPathKind) {
  using enum HostPathKind;
  return std::array{EnumName{kMissing, "missing"}, EnumName{kDirectory, "directory"},
                    EnumName{kFile, "file"}, EnumName{kOther, "other"}};
}

// What a node has found at a path.
struct HostPath {
  std::string path;
  HostPathKind kind = HostPathKind::kMissing;
  // It is kMissing, because it belongs on a disk that the node's /etc/fstab lists and that is absent.
  bool lacks_disk = false;
  // If it is kMissing from a tmpfs or from /tmp: what the node has last seen there.
  HostPathKind volatile_kind = HostPathKind::kMissing;
  bool is_empty = false;  // It is a directory without entries.

  // A missing path counts, because it would be created as a directory.
  bool holds_data() const;

  static constexpr auto kFields = field_list(
      field(1, "Path", &HostPath::path), field(2, "Kind", &HostPath::kind),
      field(3, "LacksDisk", &HostPath::lacks_disk),
      field(4, "VolatileKind", &HostPath::volatile_kind), field(5, "Empty", &HostPath::is_empty));
  bool operator==(const HostPath&) const = default;
};
using HostPaths = std::vector<HostPath>;  // sorted by path

// Returns null if the node has not examined the path.
const HostPath* find_path(const HostPaths& paths, std::string_view path);

// Returns true if `path` is `directory`, or is in it. Both are normalized.
bool is_within(std::string_view path, std::string_view directory);

// Returns true for a path that is a part of the system, and never in a backup.
bool is_system_path(std::string_view path);

// Returns true for a file that each board has of its own, and that no backup has.
bool is_system_file(std::string_view path);
// Returns true for a directory that a new card has, too, and for what is in it. Other files in /etc,
// and those in /usr/local, may be the user's.
bool is_in_system_directory(std::string_view path);

// Returns true if the directory is missing from a tmpfs or from /tmp, and the start of a task with
// this specification creates it again. `found` may be null.
bool is_created_again(const TaskSpec& spec, const HostPath* found);

struct BindSource {
  std::string path;  // normalized
  bool is_written = false;
};

// Returns true if bind_sources() may return something.
bool has_bind_sources(const TaskSpec& spec);
// Returns the sources of the bind mounts, except for the root, those in /dev, /proc and /sys, and
// those in /run that the task may not create. Without `values`, it leaves out those with placeholders.
std::vector<BindSource> bind_sources(const TaskSpec& spec,
                                     const PlaceholderValues* values = nullptr);
// Returns bind_sources(), and the directories of the volumes with o=bind. A board must have them all.
std::vector<BindSource> host_paths_of(const TaskSpec& spec);
// Returns true if host_paths_of() may return something on some node.
bool has_host_paths(const TaskSpec& spec);
// Returns true if the container has the label kBindsLabel.
bool has_shared_binds(const TaskSpec& spec);

}  // namespace es
