#include "core/orchestrator/releases/forward.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/orchestrator/channels.h"
#include "core/orchestrator/commands/release_commands.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxForwardCauseBytes = 400;

// The origin is no bundle, because that would remove the stacks of its series which have not failed.
StackRelease forward_release(const StackRelease& failed, const std::string& request_id,
                             bool is_whole) {
  StackRelease release;
  release.stack = failed.stack;
  release.restored_number = failed.number;
  release.origin = {request_id, "edgeswarm", failed.origin.commit};
  release.origin.project = failed.origin.project;
  for (size_t i = 0; i < failed.services.size(); ++i) {
    const ServiceSpec& spec = failed.services[i];
    if (!is_whole && std::ranges::count(failed.rollback_trial.with_unchanged_data, spec.name) == 0)
      continue;
    release.services.push_back(spec);
    release.plans.push_back(failed.plans[i]);
  }
  return release;
}

}  // namespace

void begin_rollback_trial(const state::Draft& draft, std::vector<StackRelease>& releases) {
  for (StackRelease& release : releases) {
    const state::Ref<Service> crashed = draft.service_by_name(release.rollback_trial.crashed);
    if (!crashed || !crashed->rollout || crashed->rollout->undo != UndoAction::kRollBack ||
        release.is_removal())
      release.rollback_trial.crashed.clear();
  }
}

// A release that has failed its trial was complete, with all its steps, and so returns as a whole. Any
// other may lack a step, or have a service that is really bad. Then only those services return which
// their data would have kept.
void go_forward(Round& round, const std::vector<StackRelease>& releases,
                const StackRelease& crashing, const TrialMonitor::CrashLoop& loop) {
  const std::string& service = crashing.services[loop.index].name;
  const bool is_whole = service == crashing.rollback_trial.crashed;
  const std::string cause =
      shortened(service + ": crash loop: " + loop.cause, kMaxForwardCauseBytes);
  SubmitRelease command{{}, is_whole};
  for (const StackRelease& failed : releases) {
    StackRelease release = forward_release(failed, "forward-" + crashing.id.to_string(), is_whole);
    release.forward_cause = cause;
    if (!release.services.empty()) command.releases.push_back(std::move(release));
  }
  size_t state_bytes = 0;  // The cluster has had room for these versions a moment ago.
  const Result<CommandResult> submitted =
      submit_release(command, round.draft, {round.liveness, round.wall, round.prng, state_bytes});
  const std::string outcome =
      submitted.ok() ? "; the old version crashed, too, so the new one is back"
                     : "; the old version crashes, too, but the new one cannot return: " +
                           shortened(submitted.error().message, kMaxForwardCauseBytes);
  for (const StackRelease& known : releases) {
    const state::Ref<StackRelease> stored = round.draft.find<StackRelease>(known.id);
    if (!stored) continue;
    StackRelease failed = *stored;
    failed.rollback_trial = {};
    if (!submitted.ok()) failed.cause += outcome;
    round.draft.put(std::move(failed));
  }
  if (crashing.origin.bundle) fail_bundle(round.draft, crashing.origin, crashing.cause + outcome);
}

}  // namespace es::orchestrator
