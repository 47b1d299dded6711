#include "core/membership/lifecycle.h"

#include <utility>

namespace es::membership {

namespace {

Error already_member() {
  return unavailable(
      "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and "
      "join another one.");
}

bool is_error(const StepEnded& ended) {
  return ended.outcome == Outcome::kRefused || ended.outcome == Outcome::kFailed;
}

}  // namespace

Error swarm_is_locked() {
  return unavailable(
      "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker "
      "swarm unlock\" to unlock it.");
}

Error not_in_swarm() { return unavailable("This node is not part of a swarm"); }

Lifecycle::Lifecycle(std::function<void(const Action&)> execute, Duration leave_grace_period)
    : execute_(std::move(execute)), leave_grace_period_(leave_grace_period) {}

void Lifecycle::handle(const Input& input) {
  ES_ASSERT(is<Stopped>() == std::holds_alternative<StartRequested>(input));
  const bool is_nested = !actions_.empty();
  std::visit([this](const auto& one) { on(one); }, input);
  if (is_nested) return;
  for (size_t next = 0; next < actions_.size(); ++next) {
    const Action action = std::move(actions_[next]);  // the call may add actions
    execute_(action);
  }
  actions_.clear();
}

// --- requests

void Lifecycle::on(const StartRequested& start) {
  if (start.has_leave_marker) return run(Opening{start.request, false}, Step::kErase);
  if (!start.is_locked) return run(Opening{start.request, false}, Step::kAwaitStore);
  log().warn("this manager is locked; run `edgeswarm unlock`");
  enter(Locked{});
  complete(start.request, {});
}

void Lifecycle::on(const InitRequested& init) {
  if (Status stable = check_stable(); !stable.ok()) return complete(init.request, stable);
  // On a node without a cluster, ignore force_new_cluster, and create a cluster, as Docker does.
  if (is<Inactive>()) return run(Entering{init.request, false}, Step::kCreateCluster, init.request);
  if (!init.force_new_cluster) return complete(init.request, already_member());
  run(Forcing{init.request, {}}, Step::kCheckForce, init.request);
}

void Lifecycle::on(const JoinRequested& join) {
  if (Status stable = check_stable(); !stable.ok()) return complete(join.request, stable);
  if (is<Active>()) return complete(join.request, already_member());
  run(Entering{join.request, true}, Step::kRequestAdmission, join.request);
}

void Lifecycle::on(const LeaveRequested& leave) {
  if (auto* leaving = std::get_if<Leaving>(&state_)) {
    if (leaving->request != 0) {
      return complete(leave.request, conflict("this node is already leaving its cluster"));
    }
    error_.clear();  // the node has just been removed
    leaving->request = leave.request;
    return;
  }
  if (is<Locked>() && leave.force) return run(Leaving{leave.request}, Step::kErase);
  if (Status stable = check_stable(); !stable.ok()) return complete(leave.request, stable);
  if (is<Inactive>()) {
    const bool was_removed = !std::exchange(error_, {}).empty();
    return complete(leave.request, was_removed ? Status() : not_in_swarm());
  }
  if (leave.is_manager && !leave.force) {
    return complete(
        leave.request,
        unavailable("You are attempting to leave the swarm on a node that is participating as a "
                    "manager. Without it, the cluster may lose its quorum: demote it first "
                    "(`edgeswarm node demote`), or use --force."));
  }
  run(Leaving{leave.request}, Step::kAnnounceLeave);
}

void Lifecycle::on(const UnlockRequested& unlock) {
  if (!is<Locked>()) return complete(unlock.request, conflict("swarm is not locked"));
  run(Opening{unlock.request, true}, Step::kUnlock, unlock.request);
}

void Lifecycle::on(const UnfenceRequested& unfence) {
  if (Status stable = check_stable(); !stable.ok()) return complete(unfence.request, stable);
  if (!is<Active>() || !unfence.is_fenced)
    return complete(
        unfence.request,
        conflict("this board is not fenced; run the command on the board whose `status` names it"));
  run(Forcing{unfence.request, {}, true}, Step::kUnfence);
}

Status Lifecycle::check_stable() const {
  if (is<Inactive>() || is<Active>()) return {};
  if (is<Locked>()) return swarm_is_locked();
  if (is<Failed>()) {
    return precondition(
        "this node can neither resume its cluster nor remove the cluster's data from disk (" +
        error_ + "); restart the daemon before you use init, join or leave");
  }
  if (is<Leaving>()) {
    return unavailable(
        "This node has left its cluster, and its old tasks are still stopping; try again in a few "
        "seconds");
  }
  return unavailable(
      "This node is already creating or joining a cluster; wait until that has finished");
}

// --- results

void Lifecycle::on(const MemberEnded& ended) {
  // A member can end during its start.
  if (step_ == Step::kStartMember) on(StepEnded{Step::kStartMember});
  if (const auto* forcing = std::get_if<Forcing>(&state_)) {
    if (step_ != Step::kCheckForce) return;  // the member is being replaced
    complete(forcing->request, not_in_swarm());
  }
  log().info("this node is no longer in a cluster", {{"reason", ended.reason}});
  const auto* leaving = std::get_if<Leaving>(&state_);
  error_ = leaving != nullptr ? std::string() : ended.reason;
  run(Leaving{leaving != nullptr ? leaving->request : 0}, Step::kFlush);
}

void Lifecycle::on(const StepEnded& ended) {
  if (step_ != ended.step) return;
  std::visit(
      [&]<class T>(const T& state) {
        // A state without a step has no advance().
        if constexpr (!std::is_empty_v<T>) advance(state, ended);
      },
      state_);
}

void Lifecycle::advance(Opening state, const StepEnded& ended) {
  if (is_error(ended)) {
    if (!state.is_unlock) return fail(state.request, ended.error);
    run(Locked{}, Step::kCloseDisk);  // the user can try again
    step_.reset();
    return complete(state.request, ended.error);
  }
  switch (ended.step) {
    case Step::kErase:
      return run(state, Step::kAwaitStore);
    case Step::kUnlock:
      return run(state, Step::kOpenStore);  // a user waits for the result
    case Step::kAwaitStore:
    case Step::kOpenStore:
      return run(state, Step::kAdoptContainers);
    case Step::kAdoptContainers:
      if (ended.outcome == Outcome::kDone) return run(state, Step::kStartMember);
      run(Leaving{0}, Step::kStopContainers);
      break;
    default:
      enter(Active{0});
  }
  complete(state.request, {});
}

void Lifecycle::advance(Entering state, const StepEnded& ended) {
  const bool is_prepared = ended.step == Step::kSaveMembership || ended.step == Step::kStartMember;
  if (!is_prepared) {
    if (!is_error(ended)) return run(state, Step::kSaveMembership);
    enter(Inactive{});
    return complete(state.request, ended.error);
  }
  if (ended.outcome == Outcome::kRefused)
    return roll_back({state.request, state.is_join, ended.error, {}});
  if (ended.step == Step::kSaveMembership && !is_error(ended))
    return run(state, Step::kStartMember);
  error_.clear();
  if (is_error(ended))
    return run(Aborting{state.request, state.is_join, ended.error, {}}, Step::kErase);
  // Scripts update the new node next, and would be told that their version is out of date.
  if (!state.is_join) return run(Active{state.request}, Step::kAwaitLeader);
  enter(Active{0});
  complete(state.request, {});
}

void Lifecycle::advance(Aborting state, const StepEnded& ended) {
  if (ended.step == Step::kRollBackJoin) {
    if (is_error(ended)) state.error.message += "; " + ended.error.message;
    return finish_abort(state);
  }
  if (is_error(ended)) state.erased = ended.error;
  if (is_error(ended) || ended.step == Step::kAdoptContainers) return roll_back(std::move(state));
  run(std::move(state), ended.step == Step::kErase ? Step::kOpenStore : Step::kAdoptContainers);
}

// After a join, the cluster already contains this node. Tells the managers first, and then the
// operator.
void Lifecycle::roll_back(Aborting state) {
  if (!state.is_join) return finish_abort(state);
  run(std::move(state), Step::kRollBackJoin);
}

void Lifecycle::finish_abort(const Aborting& state) {
  if (state.erased.ok())
    run(Leaving{0}, Step::kStopContainers);
  else
    fail(0, state.erased.error());
  complete(state.request, state.error);
}

void Lifecycle::advance(Active, const StepEnded&) { enter(Active{0}); }

// The new member adopts the containers, as after a restart of the daemon.
void Lifecycle::advance(Forcing state, const StepEnded& ended) {
  ES_ASSERT(ended.outcome != Outcome::kNoMembership);
  // The disk has the cluster's state, perhaps its last copy, so do not erase it.
  if (ended.outcome == Outcome::kFailed) return fail(state.request, ended.error);
  if (ended.outcome == Outcome::kRefused) state.result = ended.error;
  if (ended.step == Step::kCheckForce && state.result.ok())
    return run(state, Step::kForceNewCluster);
  if (ended.step == Step::kForceNewCluster || ended.step == Step::kUnfence)
    return run(state, Step::kAdoptContainers);
  if (ended.step == Step::kAdoptContainers) return run(state, Step::kStartMember);
  if (state.result.ok() && state.is_unfence)
    log().info("this board is no longer fenced");
  else if (state.result.ok())
    log().info("forced a new cluster; this node is now its only manager");
  enter(Active{0});
  complete(state.request, state.result);
}

void Lifecycle::advance(Leaving state, const StepEnded& ended) {
  if (is_error(ended)) return fail(state.request, ended.error);
  switch (ended.step) {
    case Step::kAnnounceLeave:
      return;
    case Step::kFlush:
      return run(state, Step::kErase);
    case Step::kErase:
      return run(state, Step::kOpenStore);
    case Step::kOpenStore:
      return run(state, Step::kAdoptContainers);
    case Step::kAdoptContainers:
      return run(state, Step::kStopContainers);
    case Step::kStopContainers:
      if (ended.outcome == Outcome::kTimedOut) return run(state, Step::kKillContainers);
      [[fallthrough]];
    case Step::kKillContainers:
      // After `leave`, the user may remove an image.
      if (state.request != 0) return run(state, Step::kAwaitUnmounts);
      [[fallthrough]];
    default:
      enter(Inactive{});
      complete(state.request, {});
  }
}

// --- actions

// An init that only waits for its leader has succeeded, whatever comes next.
void Lifecycle::enter(State next) {
  if (const auto* active = std::get_if<Active>(&state_)) complete(active->init, {});
  state_ = std::move(next);
  step_.reset();
}

void Lifecycle::run(State next, Step step, RequestId request) {
  enter(std::move(next));
  step_ = step;
  std::optional<Duration> timeout;
  if (step == Step::kAwaitLeader) timeout = kInitTimeout;
  if (step == Step::kFlush) timeout = leave_grace_period_;
  if (step == Step::kStopContainers) timeout = kOrphanGracePeriod;
  if (step == Step::kKillContainers) timeout = kKillTimeout;
  actions_.emplace_back(RunStep{step, request, timeout});
}

void Lifecycle::complete(RequestId request, Status status) {
  if (request != 0) actions_.emplace_back(Complete{request, std::move(status)});
}

void Lifecycle::fail(RequestId request, const Error& error) {
  if (is<Leaving>() || is<Aborting>())
    log().error("cannot remove the cluster's data from this node", {{"error", error}});
  error_ = error.message;
  enter(Failed{});
  complete(request, error);
}

Logger Lifecycle::log() {
  return {[this](LogRecord record) { actions_.emplace_back(std::move(record)); }, "membership"};
}

}  // namespace es::membership
