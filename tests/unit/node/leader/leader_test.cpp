// A single leader with its replica. The test writes to the log before the leader does, so parts of
// the leader's batches are refused, which normally never happens.

#include "core/node/leader/leader.h"

#include <doctest.h>

#include <memory>
#include <string>

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

namespace {

struct LoneLeader : LoneReplica {
  std::unique_ptr<Leader> leader;

  LoneLeader() {
    in_step([&](Step& step) { leader = std::make_unique<Leader>(step, *replica, liveness, 7946); });
    on_output = [this](Step& step, const ReplicaOutput& output) {
      leader->applied(step, output);
      leader->advance(step);
    };
    complete_writes();
  }

  void submit(uint64_t request, orchestrator::Command command) {
    in_step([&](Step& step) { leader->command(step, kSelf, {request, std::move(command)}); });
  }
};

orchestrator::UpdateNode labelled(const LoneLeader& alone, const std::string& label) {
  const auto node = alone.replica->tables().node(kWorker);
  NodeSpec spec = node->spec;
  spec.labels[label] = "1";
  return {kWorker, node->meta.version, spec};
}

}  // namespace

TEST_CASE("a command in a refused part gets an error and has no effect") {
  LoneLeader alone;
  alone.write_before_it("first");
  alone.submit(1, labelled(alone, "second"));
  // This error comes from a draft that is then refused
  alone.submit(2, orchestrator::RemoveService{ServiceId{{8, 8}}});
  alone.complete_writes();
  const auto replies = alone.take<CommandReply>();
  REQUIRE(replies.size() == 2);
  CHECK(static_cast<Errc>(replies[0].error_code - 1) == Errc::kOutOfSequence);
  CHECK(static_cast<Errc>(replies[1].error_code - 1) == Errc::kUnavailable);
  CHECK_FALSE(alone.replica->tables().node(kWorker)->spec.labels.contains("second"));
  alone.submit(3, labelled(alone, "third"));
  alone.pass(kRefusalDelay);
  const auto later = alone.take<CommandReply>();
  REQUIRE(later.size() == 1);
  CHECK(later[0].error_code == 0);
}

TEST_CASE(
    "reports and registrations are kept if their part is refused, because no node would repeat "
    "them") {
  LoneLeader alone;
  wire::Register registration;
  registration.feature_level = kFeatureLevel;
  registration.description.hostname = "renamed";
  alone.in_step([&](Step& step) { alone.leader->register_node(step, kWorker, registration); });
  const auto infos = alone.take<wire::SessionInfo>();
  REQUIRE(infos.size() <= 1);
  alone.write_before_it("first");
  alone.complete_writes();
  // its change was refused
  CHECK(alone.replica->tables().node(kWorker)->description.hostname == "w");
  alone.pass(kRefusalDelay);
  CHECK(alone.replica->tables().node(kWorker)->description.hostname == "renamed");
  alone.complete_writes();

  const auto sessions = alone.take<wire::SessionInfo>();
  const uint64_t session = infos.empty() ? sessions.front().session : infos.front().session;
  wire::StatusReport report{session, 1, {{kTask, {}}}};
  report.observations[0].status.state = TaskState::kRunning;
  report.observations[0].status.message = std::string(1'000'000, 'm');
  alone.in_step([&](Step& step) { alone.leader->report(step, kWorker, report); });
  // It is in one batch with a command whose part is refused.
  alone.write_before_it("second");
  alone.submit(1, labelled(alone, "third"));
  alone.complete_writes();
  CHECK(alone.take<wire::StatusAck>().empty());
  // A second report of the same task arrives. The last one counts, and both are acknowledged.
  report.sequence = 2;
  report.observations[0].status.message = "started";
  alone.in_step([&](Step& step) { alone.leader->report(step, kWorker, report); });
  alone.pass(kRefusalDelay);
  const auto acknowledged = alone.take<wire::StatusAck>();
  REQUIRE(acknowledged.size() == 1);
  CHECK(acknowledged[0].sequence == 2);
  const auto task = alone.replica->tables().task(kTask);
  CHECK(task->status.state == TaskState::kRunning);
  CHECK(task->status.message.size() <= kMaxObservedTextBytes);
}

TEST_CASE("a report after a missing one is ignored, because its acknowledgement would cover both") {
  LoneLeader alone;
  alone.in_step([&](Step& step) {
    alone.leader->register_node(step, kWorker,
                                {.description = {}, .address = {}, .feature_level = kFeatureLevel});
  });
  alone.complete_writes();
  const auto sessions = alone.take<wire::SessionInfo>();
  REQUIRE(!sessions.empty());
  wire::StatusReport report{sessions.back().session, 2, {{kTask, {}}}};
  report.observations[0].status.state = TaskState::kRunning;
  alone.in_step([&](Step& step) { alone.leader->report(step, kWorker, report); });
  alone.complete_writes();
  CHECK(alone.take<wire::StatusAck>().empty());
  CHECK(alone.replica->tables().task(kTask)->status.state < TaskState::kRunning);
  // The agent learns this at once and opens a new session.
  const auto states = alone.take<wire::SessionState>();
  REQUIRE(states.size() == 1);
  CHECK(states[0].reports_missing);
}

TEST_CASE(
    "assignments wait until the agent knows its session, and it learns of their loss at once or "
    "with the next reply") {
  for (const bool unsent : {false, true}) {
    CAPTURE(unsent);
    LoneLeader alone;
    alone.in_step([&](Step& step) {
      alone.leader->register_node(
          step, kWorker, {.description = {}, .address = {}, .feature_level = kFeatureLevel});
    });
    alone.complete_writes();
    const auto sessions = alone.take<wire::SessionInfo>();
    REQUIRE_FALSE(sessions.empty());
    const uint64_t session = sessions.back().session;
    CHECK(alone.take<wire::Assignments>().empty());
    alone.in_step([&](Step& step) {
      CHECK_FALSE(alone.leader->assignments_acknowledged(step, kWorker, {session + 1, 0}));
    });
    alone.complete_writes();
    CHECK(alone.take<wire::Assignments>().empty());
    alone.in_step([&](Step& step) {
      CHECK(alone.leader->assignments_acknowledged(step, kWorker, {session, 0}));
    });
    alone.complete_writes();
    CHECK(alone.take<wire::Assignments>().size() == 1);

    const auto check_session = [&](uint64_t arrived) {
      alone.in_step([&](Step& step) {
        CHECK(alone.leader->session_check(step, kWorker, NodeRole::kWorker, {session, 0, arrived}));
      });
      alone.complete_writes();
      const auto states = alone.take<wire::SessionState>();
      REQUIRE(states.size() == 1);
      return states[0].assignment_sequence;
    };
    CHECK(check_session(0) == 0);  // still on its way
    if (unsent)
      alone.leader->assignments_unsent(kWorker);
    else
      alone.in_step([&](Step& step) { alone.leader->bulk_lost(step, kWorker); });
    alone.complete_writes();
    CHECK(alone.take<wire::SessionState>().size() == (unsent ? 0 : 1));
    CHECK(check_session(0) == 1);
    CHECK(check_session(1) == 1);  // it had arrived after all
    alone.in_step([&](Step& step) { alone.leader->bulk_lost(step, kWorker); });
    alone.complete_writes();
    CHECK(alone.take<wire::SessionState>().empty());
  }
}

TEST_CASE("commands queue up to a bound of bytes") {
  LoneLeader alone;
  alone.write_before_it("first");
  NodeSpec spec;
  spec.labels["large"] = std::string(1'300'000, 'x');
  const size_t fit = kMaxQueuedCommandBytes / 1'300'000;
  for (uint64_t i = 0; i < fit + 5; ++i)
    alone.submit(i, orchestrator::UpdateNode{kWorker, {}, spec});
  const auto replies = alone.take<CommandReply>();
  REQUIRE(replies.size() >= 5);
  CHECK(static_cast<Errc>(replies.back().error_code - 1) == Errc::kLimit);
}

TEST_CASE("new messages for the same state of a task are stored at a limited rate") {
  LoneLeader alone;
  alone.in_step([&](Step& step) {
    alone.leader->register_node(step, kWorker,
                                {.description = {}, .address = {}, .feature_level = kFeatureLevel});
  });
  alone.complete_writes();
  const auto sessions = alone.take<wire::SessionInfo>();
  REQUIRE_FALSE(sessions.empty());
  const TaskId id{{3, 1}};
  wire::StatusReport report{
      sessions.back().session, 0, {{id, alone.replica->tables().task(id)->status}}};
  const auto report_message = [&](const std::string& words) {
    ++report.sequence;
    report.observations[0].status.message = words;
    alone.in_step([&](Step& step) { REQUIRE(alone.leader->report(step, kWorker, report)); });
    alone.complete_writes();
    const bool is_written = alone.replica->tables().task(id)->status.message == words;
    CHECK(alone.take<wire::StatusAck>().size() == (is_written ? 1 : 0));
    return is_written;
  };
  int written = 0;
  for (int i = 0; i < 100; ++i) written += report_message("words " + std::to_string(i));
  CHECK(written > kNodeWriteBurst - 3);
  CHECK(written <= kNodeWriteBurst);
  alone.pass(kNodeWriteInterval + milliseconds(100));  // a description would go first
  CHECK(alone.replica->tables().task(id)->status.message ==
        "words 99");  // the latest is never lost
  CHECK(alone.take<wire::StatusAck>().size() == 1);
  CHECK_FALSE(report_message("at once"));
  report.observations[0].status.state = TaskState::kRunning;
  CHECK(report_message("another state"));
}

}  // namespace es::node::lone
