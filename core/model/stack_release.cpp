#include "core/model/stack_release.h"

#include <algorithm>

namespace es {

bool is_same_version(ServiceSpec a, const ServiceSpec& b) {
  a.task.own().container.login = b.task->container.login;
  a.task.own().force_update = b.task->force_update;
  return a == b;
}

bool has_version(const StackRelease& release, const ServiceSpec& spec) {
  const auto found = std::ranges::find(release.services, spec.name, &ServiceSpec::name);
  return found != release.services.end() && is_same_version(*found, spec);
}

bool has_same_versions(const StackRelease& a, const StackRelease& b) {
  return a.services.size() == b.services.size() &&
         std::ranges::all_of(a.services,
                             [&](const ServiceSpec& one) { return has_version(b, one); });
}

ReleaseRef last_good_release(const Releases& releases) {
  const auto found = std::find_if(releases.rbegin(), releases.rend(), [](const auto& one) {
    return one->phase == ReleasePhase::kSucceeded;
  });
  return found == releases.rend() ? nullptr : *found;
}

bool was_rolled_back(const Releases& releases, const StackRelease& release) {
  return release.phase == ReleasePhase::kSucceeded &&
         std::ranges::any_of(releases, [&](const ReleaseRef& later) {
           return later->number > release.number && later->phase != ReleasePhase::kFailed &&
                  later->restored_number != 0 && later->restored_number < release.number;
         });
}

ReleaseRef previous_good_release(const Releases& releases) {
  const auto found = std::find_if(releases.rbegin(), releases.rend(), [&](const auto& one) {
    const StackRelease& newest = *releases.back();
    if (one->phase != ReleasePhase::kSucceeded || was_rolled_back(releases, *one)) return false;
    if (one->trial.state == TrialState::kEndedCrashing) return false;
    return newest.phase != ReleasePhase::kSucceeded || !has_same_versions(*one, newest);
  });
  return found == releases.rend() ? nullptr : *found;
}

}  // namespace es
