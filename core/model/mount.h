#pragma once
// Mount: one entry of --mount.

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/model/meta.h"

namespace es {

enum class MountType : uint8_t { kBind = 0, kVolume = 1, kTmpfs = 2 };
constexpr auto enum_names(MountType) {
  return std::array{EnumName{MountType::kBind, "bind"}, EnumName{MountType::kVolume, "volume"},
                    EnumName{MountType::kTmpfs, "tmpfs"}};
}

enum class MountPropagation : uint8_t {
  kRprivate = 0,
  kPrivate,
  kRshared,
  kShared,
  kRslave,
  kSlave
};
constexpr auto enum_names(MountPropagation) {
  return std::array{EnumName{MountPropagation::kRprivate, "rprivate"},
                    EnumName{MountPropagation::kPrivate, "private"},
                    EnumName{MountPropagation::kRshared, "rshared"},
                    EnumName{MountPropagation::kShared, "shared"},
                    EnumName{MountPropagation::kRslave, "rslave"},
                    EnumName{MountPropagation::kSlave, "slave"}};
}

constexpr uint32_t kDefaultTmpfsMode = 01777;

struct VolumeDriver {
  std::string name;
  Labels options;

  static constexpr auto kFields = field_list(field(1, "Name", &VolumeDriver::name),
                                             field(2, "Options", &VolumeDriver::options));
  bool operator==(const VolumeDriver&) const = default;
};

// Labels and driver count only on a node that does not have the volume yet, except for the volumes
// of a stack (docs/internals/design/releases.md#deploys).
struct VolumeOptions {
  bool no_copy = false;  // an empty volume does not get the files that the image has at the target
  Labels labels;
  VolumeDriver driver;

  static constexpr auto kFields = field_list(field(1, "NoCopy", &VolumeOptions::no_copy),
                                             field(2, "Labels", &VolumeOptions::labels),
                                             field(3, "DriverConfig", &VolumeOptions::driver));
  bool operator==(const VolumeOptions&) const = default;
};

struct Mount {
  MountType type = MountType::kBind;
  // bind: a path that must exist on the node; volume: its name, or empty for an anonymous one
  std::string source;
  std::string target;  // absolute path in the container
  bool read_only = false;
  std::optional<MountPropagation> propagation = {};  // bind only; default: rprivate
  int64_t tmpfs_size_bytes = 0;             // tmpfs only; 0: half of the memory, as the kernel does
  std::optional<uint32_t> tmpfs_mode = {};  // tmpfs only; default: kDefaultTmpfsMode
  VolumeOptions volume = {};

  static constexpr auto kFields = field_list(
      field(1, "Type", &Mount::type), field(2, "Source", &Mount::source),
      field(3, "Target", &Mount::target), field(4, "ReadOnly", &Mount::read_only),
      field(5, "Propagation", &Mount::propagation),
      field(6, "TmpfsSizeBytes", &Mount::tmpfs_size_bytes),
      field(7, "TmpfsMode", &Mount::tmpfs_mode), field(8, "VolumeOptions", &Mount::volume));
  bool operator==(const Mount&) const = default;

  bool is_volume() const { return type == MountType::kVolume; }
};

// Makes the path absolute, and removes empty and "." components: "/a/b" for "a//b/./". Keeps "..".
inline std::string normalized_path(const std::string& path) {
  std::string plain;
  for (const char c : "/" + path + "/") {
    if (c == '/' && plain.ends_with("/.")) plain.pop_back();
    if (c != '/' || !plain.ends_with('/')) plain.push_back(c);
  }
  plain.pop_back();
  return plain;
}

}  // namespace es
