#pragma once
// Lifecycle: the state machine of init, join, leave and unlock in one process. It decides which
// request may start, which step comes next, and what a failure means. Its host, the daemon or the
// simulator, runs the steps and reports how they ended.

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/membership/steps.h"

namespace es::membership {

// When a node leaves, its sockets stay open this long, to send its last messages. `leave` takes at
// least this long.
constexpr Duration kLeaveGracePeriod = milliseconds(300);
// When a node has left its cluster, its containers get their stop signal, and are killed after this
// time. Docker kills them at once. Users expect them to be gone when `leave` returns, and do not
// want to wait for a grace period of minutes.
constexpr Duration kOrphanGracePeriod = seconds(10);
// How long to wait for killed containers. The kernel may be unable to end one, for example in
// uninterruptible I/O; `leave` then returns anyway.
constexpr Duration kKillTimeout = seconds(5);
// How long `init` waits for the new leader's first commits. After it, `init` succeeds anyway.
constexpr Duration kInitTimeout = seconds(3);

// Errors with Docker's messages.
Error swarm_is_locked();
Error not_in_swarm();

class Lifecycle {
 public:
  // `execute` gets each action, in order, and never while it runs. It may call handle().
  explicit Lifecycle(std::function<void(const Action&)> execute,
                     Duration leave_grace_period = kLeaveGracePeriod);

  // Pre: the first input is StartRequested, and no other one is.
  void handle(const Input& input);

  // The step that must end next; empty if there is none.
  std::optional<Step> step() const { return step_; }
  bool is_locked() const { return is<Locked>(); }
  // True while an init or a join is in progress.
  bool is_entering() const { return is<Entering>() || is<Aborting>() || is<Forcing>(); }
  // Why the last membership ended, or why the lifecycle has failed; empty if the operator ended it.
  const std::string& error() const { return error_; }

 private:
  struct Stopped {};
  // The disk is encrypted; containers keep running with their networks, but none is started.
  struct Locked {};
  // Continues with the data on disk, after a start or an unlock.
  struct Opening {
    RequestId request;
    bool is_unlock;
  };
  // In no cluster.
  struct Inactive {};
  struct Entering {
    RequestId request;
    bool is_join;
  };
  // Undoes an init or a join that has failed.
  struct Aborting {
    RequestId request;
    bool is_join;
    Error error;
    Status erased;
  };
  struct Active {
    RequestId init;  // waits for Step::kAwaitLeader; 0: none
  };
  // Restarts the member with a rewritten store, to force a new cluster or to remove a fence.
  struct Forcing {
    RequestId request;
    Status result;  // an error: the old cluster is resumed
    bool is_unfence = false;
  };
  struct Leaving {
    RequestId request;  // 0: nobody waits for the end
  };
  // The disk has a membership that this process could neither resume nor remove.
  struct Failed {};
  using State = std::variant<Stopped, Locked, Opening, Inactive, Entering, Aborting, Active,
                             Forcing, Leaving, Failed>;

  template <class T>
  bool is() const {
    return std::holds_alternative<T>(state_);
  }

  void on(const StartRequested& start);
  void on(const InitRequested& init);
  void on(const JoinRequested& join);
  void on(const LeaveRequested& leave);
  void on(const UnlockRequested& unlock);
  void on(const UnfenceRequested& unfence);
  void on(const MemberEnded& ended);
  void on(const StepEnded& ended);
  // These get a copy of the state, because they replace it.
  void advance(Opening state, const StepEnded& ended);
  void advance(Entering state, const StepEnded& ended);
  void advance(Aborting state, const StepEnded& ended);
  void advance(Active state, const StepEnded& ended);
  void advance(Forcing state, const StepEnded& ended);
  void advance(Leaving state, const StepEnded& ended);

  Status check_stable() const;
  void enter(State next);
  void run(State next, Step step, RequestId request = 0);
  void complete(RequestId request, Status status);
  void fail(RequestId request, const Error& error);
  void roll_back(Aborting state);
  void finish_abort(const Aborting& state);
  Logger log();

  std::function<void(const Action&)> execute_;
  Duration leave_grace_period_;
  State state_;
  std::optional<Step> step_;
  std::string error_;
  std::vector<Action> actions_;  // empty, except inside handle()
};

}  // namespace es::membership
