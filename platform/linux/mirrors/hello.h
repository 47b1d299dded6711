#pragma once
// Hello: the data of the first record of a pass.

#include <string>
#include <vector>

#include "platform/linux/mirrors/mirror_directory.h"

namespace es::mirrors {

// The state of a mirror contains the origin, and must stay below os::kSmallFileBytes.
constexpr size_t kMaxOriginBytes = 60 << 10;

// The Record::type of a receiver's greeting if its Record::kRename also takes a directory.
constexpr uint32_t kRenamesDirectories = 1;

struct OfferedVolume {
  VolumeMirrorId mirror;
  Origin origin;
  std::string key;  // as in TreeIndex

  static constexpr auto kFields =
      field_list(field(1, "Mirror", &OfferedVolume::mirror),
                 field(2, "Origin", &OfferedVolume::origin), field(3, "Key", &OfferedVolume::key));
};

struct Hello {
  std::vector<OfferedVolume> volumes;  // from 1 to kMaxVolumesPerPass

  static constexpr auto kFields = field_list(field(4, "Volumes", &Hello::volumes));
};

}  // namespace es::mirrors
