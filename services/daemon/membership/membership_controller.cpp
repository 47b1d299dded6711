#include "services/daemon/membership/membership_controller.h"

#include <utility>

#include "services/daemon/membership/network_address.h"

namespace es::daemon {

MembershipController::MembershipController(loop::Loop& loop, const CurrentMember& member,
                                           StepRunner run_step, Logger log)
    : member_(member),
      run_step_(std::move(run_step)),
      log_(std::move(log)),
      lifecycle_([this](const membership::Action& action) {
        std::visit([this](const auto& one) { execute(one); }, action);
      }),
      step_timer_(loop, [this] {
        if (const auto step = lifecycle_.step())
          handle(membership::StepEnded{*step, membership::Outcome::kTimedOut});
      }) {}

Status MembershipController::start(bool has_leave_marker, bool is_locked) {
  std::optional<Status> started;
  const auto request = add({}, [&started](Status result) { started = std::move(result); });
  handle(membership::StartRequested{request, has_leave_marker, is_locked});
  ES_ASSERT(started.has_value());
  return *started;
}

void MembershipController::init(api::InitOptions options, Done<NodeId> done) {
  options.advertise_address = following_lease(options.advertise_address);
  options.data_path = following_lease(options.data_path);
  const bool force = options.force_new_cluster;
  const auto request =
      add(std::move(options), [this, done = std::move(done)](const Status& result) {
        done(result.ok() ? Result<NodeId>(status().node) : result.error());
      });
  handle(membership::InitRequested{request, force});
}

void MembershipController::join(api::JoinOptions options, Done<void> done) {
  options.advertise_address = following_lease(options.advertise_address);
  options.data_path = following_lease(options.data_path);
  handle(membership::JoinRequested{add(std::move(options), std::move(done))});
}

void MembershipController::leave(bool force, Done<void> done) {
  handle(membership::LeaveRequested{add({}, std::move(done)), force, member_.tables() != nullptr});
}

void MembershipController::unlock(std::string key, Done<void> done) {
  handle(membership::UnlockRequested{add(std::move(key), std::move(done))});
}

void MembershipController::unfence(Done<void> done) {
  handle(
      membership::UnfenceRequested{add({}, std::move(done)), status().reason == Reason::kFenced});
}

bool MembershipController::request_shutdown(bool is_requested) {
  Member* const member = member_.get();
  if (member == nullptr || member->node().has_left()) return true;
  member->request_shutdown(is_requested);
  return !is_requested || member->node().is_shut_down();
}

membership::RequestId MembershipController::add(RequestOptions options, Done<void> done) {
  requests_.emplace(++last_request_, Request{std::move(options), std::move(done)});
  return last_request_;
}

void MembershipController::handle(const membership::Input& input) {
  lifecycle_.handle(input);
  if (!lifecycle_.step()) step_timer_.cancel();
  if (member_.get() != nullptr) enrollment_status_.clear();
}

void MembershipController::execute(const membership::RunStep& run) {
  step_timer_.cancel();
  if (run.timeout) step_timer_.after(*run.timeout);
  run_step_(run.step, run.request == 0 ? RequestOptions() : requests_.at(run.request).options);
}

void MembershipController::execute(const membership::Complete& complete) {
  requests_.extract(complete.request).mapped().done(complete.status);
}

api::LocalStatus MembershipController::status() const {
  api::LocalStatus status;
  status.error = lifecycle_.error();
  const Member* member = member_.get();
  if (member == nullptr) {
    if (lifecycle_.is_locked())
      status.state = api::SwarmState::kLocked;
    else if (lifecycle_.is_entering())
      status.state = api::SwarmState::kPending;
    else if (!status.error.empty())
      status.state = api::SwarmState::kError;
    if (status.error.empty()) status.error = enrollment_status_;
    return status;
  }
  status.state = api::SwarmState::kActive;
  // A single manager becomes the leader shortly after its start.
  const bool lacks_leader = member->node().tables() != nullptr && !member->node().leader();
  const auto set_error = [&status](std::string text, Reason reason) {
    status.error = std::move(text);
    status.reason = reason;
  };
  if (lacks_leader && member->node().managers().size() > 1)
    set_error(node::kNoLeader, Reason::kNoLeader);
  if (member->is_shutting_down())
    set_error("this node is shutting down; if it stays on, run `edgeswarm shutdown --cancel`",
              Reason::kShuttingDown);
  if (const auto error = member->node().service_error()) set_error(error->message, error->reason);
  if (const auto& why = member->node().fence_reason()) set_error(*why, Reason::kFenced);
  status.node = member->node().membership().node;
  status.cluster = member->node().membership().cluster;
  status.address = member->node().membership().address;
  status.is_manager = member->node().tables() != nullptr;
  status.incarnation = member->node().incarnation();
  status.has_session = member->node().has_session();
  status.leader = member->node().leader();
  status.floating = member->floating_status();
  status.managers = member->node().managers();
  return status;
}

}  // namespace es::daemon
