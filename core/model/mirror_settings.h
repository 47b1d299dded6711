#pragma once
// MirrorSettings: what a user has asked of the mirror of a volume.

#include <cstdint>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es {

constexpr Duration kDefaultFreezeTimeout = seconds(5);

struct MirrorSettings {
  Duration max_age = {};  // 0: no mirror
  Duration freeze_timeout = kDefaultFreezeTimeout;
  Duration failover_delay = {};  // 0: a mirror is promoted only by a command
  // Clients raise these to have the owner make a pass at once, and compare all data.
  uint64_t requested_passes = 0;
  uint64_t requested_comparisons = 0;
  uint64_t accepted_losses = 0;  // clients raise this to go on in spite of DiskFault::kLostWrites

  static constexpr auto kFields =
      field_list(field(1, "MaxAge", &MirrorSettings::max_age),
                 field(2, "FreezeTimeout", &MirrorSettings::freeze_timeout),
                 field(3, "FailoverDelay", &MirrorSettings::failover_delay),
                 field(4, "RequestedPasses", &MirrorSettings::requested_passes),
                 field(5, "RequestedComparisons", &MirrorSettings::requested_comparisons),
                 field(6, "AcceptedLosses", &MirrorSettings::accepted_losses));
  bool operator==(const MirrorSettings&) const = default;
};

}  // namespace es
