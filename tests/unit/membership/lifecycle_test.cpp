// The steps of each request, and of each failure.

#include "core/membership/lifecycle.h"

#include <algorithm>

#include "doctest/doctest.h"

namespace es::membership {
namespace {

using enum Step;
using enum Outcome;

// Ends each step at once: with its outcome in `outcomes`, or else as on a healthy node.
struct ScriptedHost {
  void execute(const Action& action) {
    if (const auto* done = std::get_if<Complete>(&action))
      results.push_back(done->status.ok() ? "ok" : done->status.error().message);
    const auto* run = std::get_if<RunStep>(&action);
    if (run == nullptr) return;
    steps.push_back(run->step);
    if (run->step == holds) return;
    if (run->step == kAnnounceLeave) return lifecycle.handle(MemberEnded{"left"});
    if (run->step == kErase) is_member = false;
    Outcome outcome = run->step == kAdoptContainers && !is_member ? kNoMembership : kDone;
    for (const auto& [step, scripted] : outcomes) {
      if (step == run->step) outcome = scripted;
    }
    if (outcome == kTimedOut) CHECK(run->timeout.has_value());
    lifecycle.handle(StepEnded{run->step, outcome, {Errc::kIo, "broken"}});
  }
  void start(bool member, bool locked = false) {
    is_member = member;
    lifecycle.handle(StartRequested{1, false, locked});
    steps.clear();
    results.clear();
  }

  bool is_member = false;
  std::optional<Step> holds;  // this step does not end
  std::vector<std::pair<Step, Outcome>> outcomes;
  std::vector<Step> steps;
  std::vector<std::string> results;
  Lifecycle lifecycle{[this](const Action& action) { execute(action); }};
};

TEST_CASE("each request runs its steps and completes once") {
  enum From { kNone, kMember, kLocked };
  struct Case {
    const char* name;
    From from;
    Input input;
    std::vector<std::pair<Step, Outcome>> outcomes;
    std::vector<Step> steps;
    const char* result;  // its beginning
  };
  const InitRequested init{2, false};
  const InitRequested force{2, true};
  const JoinRequested join{2};
  const LeaveRequested leave{2, false, false};
  // clang-format off
  const std::vector<Case> cases{
      {"init", kNone, init, {}, {kCreateCluster, kSaveMembership, kStartMember, kAwaitLeader}, "ok"},
      {"init with a slow leader", kNone, force, {{kAwaitLeader, kTimedOut}},
       {kCreateCluster, kSaveMembership, kStartMember, kAwaitLeader}, "ok"},
      {"init with bad options", kNone, init, {{kCreateCluster, kRefused}}, {kCreateCluster}, "broken"},
      {"init that cannot save", kNone, init, {{kSaveMembership, kFailed}},
       {kCreateCluster, kSaveMembership, kErase, kOpenStore, kAdoptContainers, kStopContainers}, "broken"},
      {"init on a member", kMember, init, {}, {}, "This node is already part"},
      {"join", kNone, join, {}, {kRequestAdmission, kSaveMembership, kStartMember}, "ok"},
      {"join that cannot start", kNone, join, {{kStartMember, kFailed}},
       {kRequestAdmission, kSaveMembership, kStartMember, kErase, kOpenStore, kAdoptContainers,
        kRollBackJoin, kStopContainers}, "broken"},
      {"join whose rollback fails", kNone, join, {{kSaveMembership, kRefused}, {kRollBackJoin, kFailed}},
       {kRequestAdmission, kSaveMembership, kRollBackJoin, kStopContainers}, "broken; broken"},
      {"join that cannot erase", kNone, join, {{kSaveMembership, kFailed}, {kErase, kFailed}},
       {kRequestAdmission, kSaveMembership, kErase, kRollBackJoin}, "broken"},
      {"join while locked", kLocked, join, {}, {}, "Swarm is encrypted"},
      {"force", kMember, force, {}, {kCheckForce, kForceNewCluster, kAdoptContainers, kStartMember}, "ok"},
      {"force with bad options", kMember, force, {{kCheckForce, kRefused}}, {kCheckForce}, "broken"},
      {"force that resumes the old cluster", kMember, force, {{kForceNewCluster, kRefused}},
       {kCheckForce, kForceNewCluster, kAdoptContainers, kStartMember}, "broken"},
      {"force never erases", kMember, force, {{kForceNewCluster, kFailed}},
       {kCheckForce, kForceNewCluster}, "broken"},
      {"leave with stubborn containers", kMember, leave,
       {{kFlush, kTimedOut}, {kStopContainers, kTimedOut}, {kKillContainers, kTimedOut}},
       {kAnnounceLeave, kFlush, kErase, kOpenStore, kAdoptContainers, kStopContainers,
        kKillContainers, kAwaitUnmounts}, "ok"},
      {"leave that cannot erase", kMember, leave, {{kErase, kFailed}}, {kAnnounceLeave, kFlush, kErase}, "broken"},
      {"leave of a manager", kMember, LeaveRequested{2, false, true}, {}, {}, "You are attempting"},
      {"leave without a cluster", kNone, leave, {}, {}, "This node is not part"},
      {"forced leave while locked", kLocked, LeaveRequested{2, true, false}, {},
       {kErase, kOpenStore, kAdoptContainers, kStopContainers, kAwaitUnmounts}, "ok"},
      {"unlock", kLocked, UnlockRequested{2}, {}, {kUnlock, kOpenStore, kAdoptContainers, kStartMember}, "ok"},
      {"unlock that cannot start", kLocked, UnlockRequested{2}, {{kStartMember, kFailed}},
       {kUnlock, kOpenStore, kAdoptContainers, kStartMember, kCloseDisk}, "broken"},
      {"unlock without a lock", kMember, UnlockRequested{2}, {}, {}, "swarm is not locked"},
  };
  // clang-format on
  for (const Case& one : cases) {
    INFO(std::string(one.name));
    ScriptedHost host;
    host.start(one.from != kNone, one.from == kLocked);
    host.outcomes = one.outcomes;
    host.lifecycle.handle(one.input);
    CHECK(host.steps == one.steps);
    REQUIRE(host.results.size() == 1);
    CHECK(host.results[0].starts_with(one.result));
    CHECK_FALSE(host.lifecycle.step().has_value());
  }
}

TEST_CASE("a start finishes an interrupted leave, even on a locked disk") {
  ScriptedHost host;
  host.is_member = true;
  host.lifecycle.handle(StartRequested{1, true, true});
  CHECK(host.steps == std::vector{kErase, kAwaitStore, kAdoptContainers, kStopContainers});
  CHECK(host.results == std::vector<std::string>{"ok"});
}

TEST_CASE("a removed node keeps the reason until the next leave") {
  ScriptedHost host;
  host.start(true);
  host.lifecycle.handle(MemberEnded{"removed"});
  CHECK(host.lifecycle.error() == "removed");
  host.lifecycle.handle(LeaveRequested{2, false, false});
  CHECK(host.results == std::vector<std::string>{"ok"});
  CHECK(host.lifecycle.error().empty());
}

TEST_CASE("a member can end during its start") {
  ScriptedHost host;
  host.start(false);
  host.holds = kStartMember;
  host.lifecycle.handle(JoinRequested{2});
  host.lifecycle.handle(MemberEnded{"removed"});
  host.lifecycle.handle(StepEnded{kStartMember});
  CHECK(host.results == std::vector<std::string>{"ok"});
  CHECK(std::ranges::count(host.steps, kErase) == 1);
  CHECK(host.lifecycle.error() == "removed");
}

}  // namespace
}  // namespace es::membership
