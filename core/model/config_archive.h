#pragma once
// How the files and directories of a stack reach a node
// (docs/internals/design/releases.md#project-files). A small one is a tar archive that is cut into
// parts, one config each. The target of a config says what the node does with it, because Docker's
// clients keep targets, but drop unknown fields:
//
//   /.edgeswarm/mount/PART/PATH    the archive is mounted read-only at /PATH
//   /.edgeswarm/fill/PART/PATH     it is merged into the volume at /PATH
//   /.edgeswarm/replace/PART/PATH  the same, after the volume's data is set aside
//   /.edgeswarm/choices/0/PATH     no archive, but the encoded MergeChoices for the volume at /PATH
//
// The parts are joined in the order of the specification; PART only makes their targets differ.
// It may continue with a dash and a serial number, and then with a dash and a ConflictChoice.
// A large one is the only layer of an image, which a label of the container names with such a target.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"

namespace es {

struct ContainerSpec;

// The name of the archive's top file or directory.
constexpr const char* kArchiveRoot = "root";
// Limits for an archive after decompression. The first is in memory for each task, and has room for
// 1 MiB of content and the headers of some thousand files.
constexpr size_t kMaxMountedArchiveBytes = 8 << 20;
constexpr size_t kMaxFillArchiveBytes = 64 << 20;

enum class ArchiveUse : uint8_t { kMount, kFill, kReplace, kChoices };

// Which version a volume gets of a file that both the project and a container have changed.
enum class ConflictChoice : uint8_t { kNone, kProject, kBoard };
constexpr auto enum_names(ConflictChoice) {
  using enum ConflictChoice;
  return std::array{EnumName{kNone, ""}, EnumName{kProject, "project"}, EnumName{kBoard, "board"}};
}

struct ArchiveTarget {
  ArchiveUse use = ArchiveUse::kMount;
  std::string path;  // absolute, in the container
  // Higher for a later deploy of the source, so that a node can tell a rollback; 0: unknown.
  uint64_t serial = 0;
  ConflictChoice on_conflict = ConflictChoice::kNone;  // Without one, the board's file stays.
};

// Returns the target of the config with this part, counted from 0.
std::string config_target_of(const ArchiveTarget& archive, size_t part);
// Returns nothing for the target of an ordinary config.
std::optional<ArchiveTarget> parse_archive_target(std::string_view config_target);

// The labels "edgeswarm.files.0" and so on. The value is a pinned image, a space, and a target.
constexpr const char* kFileImageLabelPrefix = "edgeswarm.files.";
constexpr size_t kMaxFileImages = 8;  // of one task

struct FileImage {
  std::string reference;
  ArchiveTarget target;
};

// Returns nothing for a malformed value.
std::optional<FileImage> parse_file_image(std::string_view label_value);
// At most kMaxFileImages.
std::vector<FileImage> file_images_of(const ContainerSpec& container);
// The container's own image, and then those of its files.
std::vector<std::string> images_of(const ContainerSpec& container);
// The ID under which ports::Images mounts the file image with this index for the task.
inline TaskId file_image_mount(TaskId task, size_t index) {
  return {{task.bits.high, task.bits.low ^ (uint64_t{index} + 1) << 56}};
}

}  // namespace es
