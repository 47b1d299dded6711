#pragma once
// How long node certificates are valid, and when nodes renew them. An expired certificate does not
// exclude a node: TLS ignores the dates on purpose (CONTRIBUTING.md#principles), because boards
// without a clock battery start in 1970. Such a board can join, and a board that was off for a year
// can renew its certificate.

#include <algorithm>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/model/limits.h"

namespace es::identity {

// The default, the minimum and the backdating are those of SwarmKit.
constexpr Duration kDefaultValidity = hours(90 * 24);
constexpr Duration kMinValidity = hours(1);
constexpr Duration kBackdating = hours(1);  // for programs that check the dates with a slow clock

struct CertificateDates {
  WallTime not_before;
  WallTime not_after;
};

// The dates of a certificate that the leader issues at `now`. Limits `validity` to
// kMinValidity..kMaxDuration.
inline CertificateDates issue_dates(WallTime now, Duration validity) {
  return {now + (Duration{} - kBackdating), now + std::clamp(validity, kMinValidity, kMaxDuration)};
}

// When to request the next certificate: a random time at 50–80 % of its validity, as in Swarm, so
// that nodes that joined together do not renew together.
inline WallTime draw_renewal(const CertificateDates& dates, Prng& prng) {
  const Duration life = dates.not_after - dates.not_before;
  if (life <= Duration{}) return dates.not_before;
  const auto percent_of_life = static_cast<int64_t>(5'000 + prng.below(3'001));  // hundredths
  return dates.not_before + life / 10'000 * percent_of_life;
}

}  // namespace es::identity
