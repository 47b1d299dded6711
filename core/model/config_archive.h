#pragma once
// Archives in configs: how the directories of a stack reach a node (docs/decisions/0049). A tar
// archive is cut into parts, one config each. The target of a config says what the node does with
// it, because Docker's clients keep targets, but drop unknown fields:
//
//   /.edgeswarm/mount/PART/PATH  the archive is mounted read-only at /PATH
//   /.edgeswarm/fill/PART/PATH   it fills the volume at /PATH, if the node does not have that yet
//
// The parts are joined in the order of the specification; PART only makes their targets differ.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es {

// The name of the archive's top file or directory.
constexpr const char* kArchiveRoot = "root";
// Limits for an archive after decompression. The first is in memory for each task, and has room for
// 1 MiB of content and the headers of some thousand files.
constexpr size_t kMaxMountedArchiveBytes = 8 << 20;
constexpr size_t kMaxFillArchiveBytes = 64 << 20;

enum class ArchiveUse : uint8_t { kMount, kFill };

struct ArchiveTarget {
  ArchiveUse use = ArchiveUse::kMount;
  std::string path;  // absolute, in the container
};

// Returns the target of the config with this part, counted from 0.
std::string config_target_of(const ArchiveTarget& archive, size_t part);
// Returns nothing for the target of an ordinary config.
std::optional<ArchiveTarget> parse_archive_target(std::string_view config_target);

}  // namespace es
