#include "core/node/leader/reconciler.h"

#include <algorithm>
#include <utility>

#include "core/state/bounds.h"

namespace es::node {

void Reconciler::on_event(const state::Event& event) {
  if (at_task_limit_) loop_.resync();  // there may be room now
  dirty_ = true;
  loop_.on_event(event);
  rebalancer_.on_event(event);
  scheduler_.on_event(event);
}

void Reconciler::observe_clock(const Step& step) {
  // No event announces a jump. A check only causes a step, not a batch, so Raft stays quiescent.
  constexpr Duration kCheckInterval = seconds(5);
  constexpr Duration kMinJump = seconds(1);
  if (step.now >= clock_check_at_) clock_check_at_ = step.now + kCheckInterval;
  const Duration offset{step.wall.ns - step.now.ns};
  if (offset > clock_offset_ - kMinJump && offset < clock_offset_ + kMinJump) return;
  clock_offset_ = offset;
  if (loop_.has_scheduled_jobs()) resync();
}

void Reconciler::resync() {
  dirty_ = true;
  loop_.resync();
  scheduler_.resync();
}

std::vector<orchestrator::RestartDecision> Reconciler::run(Step& step, state::Draft& draft,
                                                           const state::Liveness& liveness) {
  if (!has_work(step.now) && draft.empty()) return {};
  dirty_ = false;
  // It is not known yet which tasks still run, and where the volumes are.
  if (draft.cluster()->is_restoring) {
    allocator_.run(draft, step.prng, step.wall);
    return {};
  }
  loop_deadline_ = loop_.run(draft, liveness, step.now, step.wall);
  loop_deadline_ =
      earlier(loop_deadline_, rebalancer_.run(draft, liveness, step.now, step.wall, step.prng));
  scheduler_.run(draft, liveness, step.now, step.wall, loop_.successors(),
                 rebalancer_.room_moves());
  loop_deadline_ = earlier(loop_deadline_, scheduler_.next_deadline());
  allocator_.run(draft, step.prng, step.wall);
  return loop_.take_restart_decisions();
}

void Reconciler::hold_back_surplus_tasks(Step& step, const state::Tables& tables,
                                         std::vector<state::Action>& actions) {
  const auto& rows = tables.rows<Task>();
  if (rows.size() + actions.size() <= state::kMaxRows) {
    at_task_limit_ = false;
    return;
  }
  size_t room = state::kMaxRows - std::min(state::kMaxRows, rows.size());
  const size_t held_back = std::erase_if(actions, [&](const state::Action& action) {
    const auto* whole = std::get_if<Task>(&action);
    const bool is_new = std::holds_alternative<state::TaskOfService>(action) ||
                        (whole != nullptr && whole->meta.version.index == 0);
    if (!is_new) return false;
    if (room == 0) return true;
    --room;
    return false;
  });
  if (held_back > 0 && !std::exchange(at_task_limit_, true)) {
    step.log("orchestrator")
        .warn("the cluster has reached its limit of tasks, history included; new tasks wait",
              {{"tasks", rows.size()}, {"waiting", held_back}});
  }
}

}  // namespace es::node
