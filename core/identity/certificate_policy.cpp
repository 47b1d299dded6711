#include "core/identity/certificate_policy.h"

#include <algorithm>

#include "core/model/limits.h"

namespace es::identity {

CertificateDates issue_dates(WallTime now, Duration validity) {
  return {now + (Duration{} - kBackdating), now + std::clamp(validity, kMinValidity, kMaxDuration)};
}

WallTime draw_renewal(const CertificateDates& dates, Prng& prng) {
  const Duration life = dates.not_after - dates.not_before;
  if (life <= Duration{}) return dates.not_before;
  const auto percent_of_life = static_cast<int64_t>(5'000 + prng.below(3'001));  // hundredths
  return dates.not_before + life / 10'000 * percent_of_life;
}

}  // namespace es::identity
