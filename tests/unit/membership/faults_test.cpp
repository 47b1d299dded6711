// Random requests on a model of a node, while steps fail, time out, or are cut off by a restart.

#include <set>
#include <utility>

#include "core/base/prng.h"
#include "core/membership/lifecycle.h"
#include "doctest/doctest.h"

namespace es::membership {
namespace {

class FaultyNode {
 public:
  explicit FaultyNode(uint64_t seed) : prng_(seed) { restart(); }

  std::set<Step> failed_steps;
  std::set<Step> interrupted_steps;

  void do_something() {
    const uint64_t choice = prng_.below(20);
    if (choice == 0 || must_exit_) return restart();
    if (choice == 1 && is_running_) return end_member();
    if (choice > 4 && lifecycle_->step()) return end_step();
    if (!has_started_) return;  // the API is not open yet
    switch (prng_.below(5)) {
      case 0:
        return lifecycle_->handle(InitRequested{request(), prng_.chance(1, 2)});
      case 1:
        return lifecycle_->handle(JoinRequested{request()});
      case 2:
        return lifecycle_->handle(LeaveRequested{request(), prng_.chance(1, 2), true});
      case 3:
        return lifecycle_->handle(UnfenceRequested{request(), prng_.chance(1, 2)});
      default:
        return lifecycle_->handle(UnlockRequested{request()});
    }
  }

  // Without further faults, all requests complete, and a restart gives a whole membership or none.
  void recover() {
    has_faults_ = false;
    finish_steps();
    restart();
    finish_steps();
    CHECK_FALSE(must_exit_);
    CHECK_FALSE(has_marker_);
    CHECK(is_running_ == has_membership_);
  }

 private:
  RequestId request() { return *pending_.insert(++last_request_).first; }

  void restart() {
    if (lifecycle_ && lifecycle_->step()) {
      interrupted_steps.insert(*lifecycle_->step());
      if (has_faults_) write_part_of(*lifecycle_->step(), prng_.below(5));
    }
    pending_.clear();
    is_running_ = has_ended_ = has_started_ = must_exit_ = owes_rollback_ = false;
    lifecycle_.emplace([this](const Action& action) { execute(action); });
    start_ = request();
    const bool is_locked = has_faults_ && has_membership_ && prng_.chance(1, 3);
    lifecycle_->handle(StartRequested{start_, has_marker_, is_locked});
  }

  void execute(const Action& action) {
    if (const auto* done = std::get_if<Complete>(&action)) {
      REQUIRE(pending_.erase(done->request) == 1);
      if (done->request == start_) (done->status.ok() ? has_started_ : must_exit_) = true;
      if (done->request == join_) CHECK_FALSE(owes_rollback_);
    } else if (const auto* run = std::get_if<RunStep>(&action)) {
      if (run->step == Step::kErase || run->step == Step::kForceNewCluster ||
          run->step == Step::kUnfence)
        is_running_ = false;
      if (run->step == Step::kRequestAdmission) join_ = run->request;
      if (run->step == Step::kRequestAdmission || run->step == Step::kCreateCluster)
        CHECK_FALSE((has_membership_ || has_marker_ || is_running_));
      if (run->step == Step::kStartMember)
        CHECK((has_identity_ && has_membership_ && !has_marker_ && !is_running_));
    }
  }

  // Makes the first `count` writes of a step, in the daemon's order.
  void write_part_of(Step step, uint64_t count) {
    if (step == Step::kSaveMembership) {
      if (count >= 1) has_identity_ = true;
      if (count >= 2) has_membership_ = true;
    } else if (step == Step::kErase) {
      if (count >= 1) has_marker_ = true;
      if (count >= 2) has_identity_ = false;
      if (count >= 3) has_membership_ = false;
      if (count >= 4) has_marker_ = false;
    }
  }

  Outcome draw_fault(Step step) {
    using enum Step;
    switch (step) {
      case kUnlock:
      case kCreateCluster:
      case kRequestAdmission:
      case kCheckForce:
        return Outcome::kRefused;
      case kSaveMembership:
      case kForceNewCluster:
      case kUnfence:
        return prng_.chance(1, 2) ? Outcome::kRefused : Outcome::kFailed;
      case kAwaitLeader:
      case kFlush:
      case kStopContainers:
      case kKillContainers:
        return Outcome::kTimedOut;
      case kAwaitUnmounts:
        return Outcome::kDone;
      default:
        return Outcome::kFailed;
    }
  }

  void end_step() {
    const Step step = *lifecycle_->step();
    if (step == Step::kAnnounceLeave) return end_member();
    Outcome outcome = has_faults_ && prng_.chance(1, 5) ? draw_fault(step) : Outcome::kDone;
    if (outcome != Outcome::kDone) failed_steps.insert(step);
    if (outcome == Outcome::kFailed) write_part_of(step, prng_.below(5));
    if (step == Step::kRollBackJoin) owes_rollback_ = false;
    if (outcome == Outcome::kDone) {
      write_part_of(step, 4);
      if (step == Step::kRequestAdmission) owes_rollback_ = true;
      if (step == Step::kStartMember) {
        is_running_ = true;
        owes_rollback_ = has_ended_ = false;
      }
      if (step == Step::kAdoptContainers && !has_membership_) outcome = Outcome::kNoMembership;
    }
    lifecycle_->handle(StepEnded{step, outcome, {Errc::kIo, "broken"}});
  }

  void end_member() {
    if (!std::exchange(has_ended_, true)) lifecycle_->handle(MemberEnded{"removed"});
  }

  void finish_steps() {
    for (int steps = 0; steps < 20 && lifecycle_->step(); ++steps) end_step();
    CHECK_FALSE(lifecycle_->step().has_value());
    CHECK(pending_.empty());
  }

  Prng prng_;
  bool has_faults_ = true;
  // The disk
  bool has_identity_ = false;
  bool has_membership_ = false;
  bool has_marker_ = false;
  // The process
  std::optional<Lifecycle> lifecycle_;
  std::set<RequestId> pending_;
  RequestId last_request_ = 0;
  RequestId start_ = 0;
  RequestId join_ = 0;
  bool has_started_ = false;
  bool must_exit_ = false;
  bool is_running_ = false;     // the member
  bool has_ended_ = false;      // the member
  bool owes_rollback_ = false;  // the cluster has admitted a node that has not started
};

TEST_CASE("after any failure or restart, requests complete once and no half membership remains") {
  std::set<Step> failed;
  std::set<Step> interrupted;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    FaultyNode node(seed);
    for (int round = 0; round < 200; ++round) node.do_something();
    node.recover();
    failed.merge(node.failed_steps);
    interrupted.merge(node.interrupted_steps);
  }
  // Nobody waits for kCloseDisk. kAnnounceLeave and kAwaitUnmounts cannot fail.
  constexpr size_t kSteps = static_cast<size_t>(Step::kAwaitUnmounts) + 1;
  CHECK(interrupted.size() == kSteps - 1);
  CHECK(failed.size() == kSteps - 3);
}

}  // namespace
}  // namespace es::membership
