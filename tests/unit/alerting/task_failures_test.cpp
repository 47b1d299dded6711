#include "core/alerting/task_failures.h"

#include "core/alerting/problem_tracker.h"
#include "core/state/draft.h"
#include "doctest/doctest.h"

namespace es::alerting::task_failures_test {
namespace {

constexpr WallTime kNight{hours(500'000).ns};

wire::ProblemRecord failure(const std::string& service, Duration after) {
  return {0,
          wire::RecordLevel::kEvent,
          kTaskFailureKind,
          "service",
          service,
          age_text(after),
          "",
          {},
          kNight + after,
          kNight + after};
}

TEST_CASE("which changes of a task are failures") {
  using enum TaskState;
  Service service;
  service.id.bits = {1, 1};
  service.spec.name = "web";
  service.spec.mode.replicated.emplace();
  state::Tables tables;
  state::Draft draft(tables);
  draft.put(service);
  REQUIRE_FALSE(tables.apply(1, {{}, kNight, draft.take_actions()}).refused);
  const struct {
    const char* name;
    TaskState before, after;
    uint64_t count;
    Restarts restarts = {};
    TaskReason reason = TaskReason::kNone;
  } cases[] = {{"a crash", kRunning, kFailed, 1},
               {"a refusal to start", kAssigned, kRejected, 1},
               {"a later change of the row", kFailed, kFailed, 0},
               {"a success", kRunning, kComplete, 0},
               {"a stop", kRunning, kShutdown, 0},
               {"a reboot", kRunning, kFailed, 0, {}, TaskReason::kNodeShutdown},
               {"a lack of memory", kRunning, kFailed, 1, {}, TaskReason::kNodeMemory},
               {"local restarts", kRunning, kRunning, 3, {0, 3, "exit 1"}},
               {"local restarts after successes", kRunning, kRunning, 0, {0, 3, ""}}};
  for (const auto& one : cases) {
    CAPTURE(one.name);
    Task before;
    before.service_id = service.id;
    before.status.state = one.before;
    Task after = before;
    after.status.state = one.after;
    after.status.restarts = one.restarts;
    after.status.reason = one.reason;
    const auto event =
        failure_of({std::make_shared<Task>(before), std::make_shared<Task>(after), kNight}, tables);
    CHECK((event ? event->repeats + 1 : 0) == one.count);
  }
}

TEST_CASE("a crash loop is one record on each manager, and is neither posted nor saved") {
  ProblemTracker leader(1), follower(2);
  const uint64_t saved = leader.hash(true);
  for (int minute = 0; minute < 500; ++minute) {
    leader.add_failure(failure("web", minutes(minute)));
    REQUIRE(leader.hash() != follower.hash());
    leader.merge(follower.history(), {}, true);
    follower.merge(leader.history(), {}, false);
    REQUIRE(leader.history().records == follower.history().records);
  }
  REQUIRE(leader.history().records.size() == 1);
  CHECK(leader.history().records[0].repeats == 499);
  CHECK(leader.history().records[0].deliveries.empty());
  CHECK(leader.hash(true) == saved);
  leader.add_failure(failure("web", hours(10)));
  CHECK(leader.history().records.size() == 2);
}

TEST_CASE("many failures do not displace an older event") {
  ProblemTracker tracker(1);
  tracker.add_event({0, wire::RecordLevel::kEvent, "failover", "volume", "db", "", ""}, {}, kNight);
  for (int i = 1; i <= 300; ++i) tracker.add_failure(failure(std::to_string(i), minutes(i)));
  CHECK(tracker.history().records.size() == wire::kMaxProblemRecords);
  CHECK(tracker.history().records.front().kind == "failover");
  CHECK(tracker.history().records.back().name == "300");
}

}  // namespace
}  // namespace es::alerting::task_failures_test
