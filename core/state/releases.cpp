#include "core/state/releases.h"

#include <algorithm>

#include "core/model/stack.h"

namespace es::state {

Releases releases_of(const Draft& draft, const std::string& stack) {
  Releases releases = draft.all<StackRelease>();
  std::erase_if(releases, [&](const auto& one) { return one->stack != stack; });
  std::ranges::sort(releases, {}, [](const auto& one) { return one->number; });
  return releases;
}

bool has_spec_from_rollback(const Draft& draft, const Service& service) {
  if (service.update_status && service.update_status->state >= UpdateState::kRollbackStarted)
    return true;
  const Releases releases = releases_of(draft, label_value(service.spec.labels, kStackLabel));
  if (releases.empty()) return false;
  const StackRelease& newest = *releases.back();
  return newest.phase == ReleasePhase::kRollingBack ||
         (newest.restored_number != 0 && has_version(newest, service.spec));
}

}  // namespace es::state
