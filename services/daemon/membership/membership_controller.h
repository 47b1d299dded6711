#pragma once
// MembershipController: passes the requests of the API to membership::Lifecycle, which makes all
// decisions. It keeps their options and callbacks, and runs the timeouts of the steps.

#include <functional>
#include <map>
#include <string>
#include <variant>

#include "core/membership/lifecycle.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/member/current_member.h"

namespace es::daemon {

// The string is an unlock key.
using RequestOptions =
    std::variant<std::monostate, api::InitOptions, api::JoinOptions, std::string>;

class MembershipController final : public api::MembershipBackend {
 public:
  // Starts a step; handle() must get its end. The options are valid only during the call.
  using StepRunner = std::function<void(membership::Step, const RequestOptions&)>;

  // `member` outlives this object. The destructor drops the callbacks of waiting requests.
  MembershipController(loop::Loop& loop, const CurrentMember& member, StepRunner run_step,
                       Logger log);

  // Continues with the data on disk. Call it first. Pre: the steps of a start end before they
  // return. Errors: those of the steps; the daemon must then exit.
  Status start(bool has_leave_marker, bool is_locked);
  // For StepEnded and MemberEnded.
  void handle(const membership::Input& input);
  // Why this node cannot enter the cluster of its settings yet. It is part of status() until the
  // node has entered one.
  void set_enrollment_status(std::string why) { enrollment_status_ = std::move(why); }

  api::LocalStatus status() const override;
  void init(api::InitOptions options, Done<NodeId> done) override;
  void join(api::JoinOptions options, Done<void> done) override;
  void leave(bool force, Done<void> done) override;
  void unlock(std::string key, Done<void> done) override;
  void unfence(Done<void> done) override;
  bool request_shutdown(bool is_requested) override;

 private:
  struct Request {
    RequestOptions options;
    Done<void> done;
  };

  membership::RequestId add(RequestOptions options, Done<void> done);
  void execute(const membership::RunStep& run);
  void execute(const membership::Complete& complete);
  void execute(const LogRecord& record) { log_.write(record); }

  const CurrentMember& member_;
  StepRunner run_step_;
  Logger log_;
  membership::Lifecycle lifecycle_;
  // The lifecycle lets one wait, and completes all others at once
  std::map<membership::RequestId, Request> requests_;
  membership::RequestId last_request_ = 0;
  std::string enrollment_status_;
  loop::Timer step_timer_;
};

}  // namespace es::daemon
