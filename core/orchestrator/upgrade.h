#pragma once
// The roll-out of a new program: whose turn it is, and when it stops. All of its state is in the
// tables, so any leader continues it.
//
// One node at a time: first the followers, then the leader, then the workers. A node that is down
// is left out, and gets its turn when it returns. But one that goes down during its trial keeps the
// turn, because the program may be the cause. The first failure stops the roll-out.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// True if the node has done what the roll-out asks.
bool is_upgraded(const Node& node, const UpgradeOrder& order);

// True if the node is ready, and the cluster keeps its quorum without it, or cannot keep it anyway.
bool may_restart(const state::Draft& draft, const state::Liveness& liveness, const Node& node);

// Replaces the last roll-out. Errors: kInvalid; kPrecondition if a node is too old for it, if the
// quorum could not be kept, or if there is no way back; kUnavailable until a manager has reported
// the bundle.
Status start_upgrade(const StartUpgrade& command, state::Draft& draft,
                     const CommandContext& context);

// Takes the next step, if one is due. Call it after each change of a node, of its liveness, or of
// the cluster.
void advance_upgrade(state::Draft& draft, const state::Liveness& liveness, NodeId leader);

// Call this when a node registers with a higher feature level than its row `before` has. A worker
// that was behind the cluster now converts its files, so the roll-out can no longer be undone.
void note_upgraded(state::Draft& draft, const Node& before);

// True if the cluster must stay below feature level `level`, so that the roll-out can be undone.
bool holds_feature_level(const state::Draft& draft, uint32_t level);

// Pre: the roll-out has failed.
UpgradeFault upgrade_fault(const state::Draft& draft);

// Each retry of a system writes a slot, and reboots a board twice.
constexpr uint32_t kMaxUpgradeRetries = 5;

// Returns when a roll-out that has failed only for want of a channel begins again: after 15 minutes,
// and then after hours, because a site may be off each night. The same holds if a board that
// catches up with a channel is interrupted. Nothing for any other roll-out.
std::optional<Duration> upgrade_retry_backoff(const state::Draft& draft);
void retry_upgrade(state::Draft& draft);

}  // namespace es::orchestrator
