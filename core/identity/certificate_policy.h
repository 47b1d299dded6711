#pragma once
// How long node certificates are valid, and when nodes renew them. An expired certificate does not
// exclude a node: TLS ignores the dates on purpose (docs/principles.md), because boards without a
// clock battery start in 1970. Such a board can join, and a board that was off for a year can renew
// its certificate.

#include "core/base/prng.h"
#include "core/base/time.h"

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
CertificateDates issue_dates(WallTime now, Duration validity);

// When to request the next certificate: a random time at 50–80 % of its validity, as in Swarm, so
// that nodes that joined together do not renew together.
WallTime draw_renewal(const CertificateDates& dates, Prng& prng);

}  // namespace es::identity
