#pragma once
// Going forward again: the return to a failed release whose old version crashes, too
// (docs/internals/design/releases.md#going-back).

#include "core/orchestrator/releases/trial.h"

namespace es::orchestrator {

// Leaves only the services on trial that have gone back. `releases` are those of one request.
// Pre: they are about to end as failed, and their services still have their rollouts.
void begin_rollback_trial(const state::Draft& draft, std::vector<StackRelease>& releases);

// Submits releases with the versions that have gone back, and ends the trial of the rollback. They run
// no step, and cannot fail by a crash. If the cluster refuses them, the failed releases say why.
// `loop` is a crash loop in `crashing`, which is one of `releases`.
void go_forward(Round& round, const std::vector<StackRelease>& releases,
                const StackRelease& crashing, const TrialMonitor::CrashLoop& loop);

}  // namespace es::orchestrator
