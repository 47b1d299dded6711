#include "core/node/leader/upgrade_controller.h"

#include <utility>

#include "core/orchestrator/channels.h"
#include "core/orchestrator/upgrade.h"

namespace es::node {

void UpgradeController::process(Instant now, state::Draft& draft, const state::Liveness& liveness,
                                NodeId leader, Completions& completions) {
  if (!std::exchange(is_dirty_, false) && now < retry_at_) return;
  const auto before = draft.cluster();
  if (now >= retry_at_ && orchestrator::upgrade_retry_backoff(draft))
    orchestrator::retry_upgrade(draft);
  orchestrator::advance_upgrade(draft, liveness, leader);
  orchestrator::settle_channels(draft);
  const std::optional<Duration> backoff = orchestrator::upgrade_retry_backoff(draft);
  retry_at_ = backoff ? earlier(retry_at_, now + *backoff) : kNever;
  const auto after = draft.cluster();
  if (after == before) return;
  const auto done = [this, before, after](Step& step, const Status& written) {
    const Upgrade& upgrade = after->upgrade;
    if (!written.ok())
      is_dirty_ = true;
    else if (upgrade == before->upgrade)
      return;
    else if (retry_at_ != kNever)
      step.log("leader").warn("the upgrade will begin again",
                              {{"delay", retry_at_ - step.now}, {"reason", upgrade.error}});
    else if (upgrade.state == UpgradeState::kFailed)
      step.log("leader").warn("upgrade stopped", {{"reason", upgrade.error}});
    else if (upgrade.state == UpgradeState::kCompleted)
      step.log("leader").info("upgrade completed", {{"bundle", upgrade.name}});
    else if (upgrade.node != before->upgrade.node)
      step.log("leader").info("upgrading a node",
                              {{"node", upgrade.node},
                               {"bundle", upgrade.name},
                               {"reason", upgrade.order.is_rollback ? "rollback" : "upgrade"}});
  };
  completions.push_back({{object_id(after->id)}, done});
}

}  // namespace es::node
