#include "core/orchestrator/releases/stack_removal.h"

#include <algorithm>
#include <tuple>

#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/planning.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

bool prunes_stacks(const ReleaseOrigin& origin) { return origin.bundle && origin.bundle->prunes; }

}  // namespace

std::string series_of(const Releases& releases) {
  using enum ReleasePhase;
  for (size_t age = releases.size(); age-- > 0;) {
    const StackRelease& release = *releases[age];
    if (!release.origin.bundle && release.restored_number != 0) continue;
    const bool has_failed = release.phase == kFailed || release.phase == kRollingBack;
    if (has_failed && !release.is_first && !release.is_removal()) continue;
    return release.origin.bundle ? release.origin.bundle->series : "";
  }
  return "";
}

Result<std::vector<StackRelease>> plan_removals(const Draft& draft, const SubmitRelease& command,
                                                const CommandContext& context) {
  const ReleaseOrigin& origin = command.releases.front().origin;
  std::vector<StackRelease> removals;
  if (!prunes_stacks(origin) || origin.bundle->series.empty()) return removals;
  for (const auto& [stack, newest] : newest_releases(draft)) {
    if (std::ranges::count(command.releases, stack, &StackRelease::stack) > 0) continue;
    const Releases earlier = releases_of(draft, stack);
    if (newest->has_removed_stack() || series_of(earlier) != origin.bundle->series) continue;
    StackRelease removal;
    removal.id = StackReleaseId::draw(context.prng);
    removal.stack = stack;
    removal.origin = origin;
    ES_TRY(removals.emplace_back(),
           plan_release(draft, earlier, std::move(removal), true, context.wall));
  }
  return removals;
}

std::vector<Ref<Service>> departing_services(const Draft& draft, const StackRelease& release) {
  std::vector<Ref<Service>> found;
  if (!prunes_stacks(release.origin) || release.is_removal()) return found;
  for (const auto& [stack, other] : newest_releases(draft)) {
    if (other->origin != release.origin || !other->is_removal() || !is_under_way(other->phase))
      continue;
    for (const std::string& name : other->pruned) {
      if (const Ref<Service> service = draft.service_by_name(name)) found.push_back(service);
    }
  }
  return found;
}

std::vector<Ref<Service>> arriving_services(const Draft& draft, const StackRelease& release) {
  std::vector<Ref<Service>> found;
  if (!release.is_removal()) return found;
  for (const auto& [stack, other] : newest_releases(draft)) {
    if (other->origin != release.origin) continue;
    for (size_t i = 0; i < other->plans.size(); ++i) {
      const Ref<Service> service = draft.service_by_name(other->services[i].name);
      if (service && other->plans[i].has_new_version()) found.push_back(service);
    }
  }
  return found;
}

bool has_whole_request_succeeded(const Draft& draft, const std::vector<StackRelease>& finishing) {
  for (const auto& [stack, newest] : newest_releases(draft)) {
    if (const auto own = std::ranges::find(finishing, stack, &StackRelease::stack);
        own != finishing.end()) {
      if (!own->cause.empty()) return false;
      continue;
    }
    // A bundle that is applied again has several releases in one stack.
    Ref<StackRelease> last;
    for (const Ref<StackRelease>& one : releases_of(draft, stack)) {
      if (one->origin == finishing.front().origin) last = one;
    }
    if (last && !last->is_removal() && last->phase != ReleasePhase::kSucceeded) return false;
  }
  return true;
}

void cancel_removals(Draft& draft, const std::string& stack) {
  const Releases own = releases_of(draft, stack);
  if (own.empty() || own.back()->is_removal() || !is_under_way(own.back()->phase)) return;
  for (const auto& [name, other] : newest_releases(draft)) {
    if (other->origin != own.back()->origin || !other->is_removal()) continue;
    if (!is_under_way(other->phase) || !other->cause.empty()) continue;
    StackRelease removal = *other;
    removal.cause = "another command has removed stack " + stack;
    draft.put(std::move(removal));
  }
}

void finish_removal(Draft& draft, const CommandContext& context, const StackRelease& newest) {
  if (!newest.is_removal() || is_under_way(newest.phase)) return;
  if (newest.trial.state == TrialState::kRunning) return;
  if (!newest.has_removed_stack() && !services_of(draft, newest.stack).empty()) return;
  remove_releases(draft, newest.stack);
  // These commands refuse what a service of another stack uses.
  for (const Ref<StoredFile>& file : draft.all<StoredFile>()) {
    if (label_value(file->spec.labels, kStackLabel) == newest.stack)
      std::ignore = execute(RemoveFile{file->id}, draft, context);
  }
  for (const Ref<Network>& network : draft.all<Network>()) {
    if (label_value(network->spec.labels, kStackLabel) == newest.stack)
      std::ignore = execute(RemoveNetwork{network->id}, draft, context);
  }
}

}  // namespace es::orchestrator
