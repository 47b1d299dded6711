// A single leader with its replica. The test writes to the log before the leader does, so parts of
// the leader's batches are refused, which normally never happens.

#include "core/node/leader/leader.h"

#include <doctest.h>

#include <memory>
#include <string>

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr NodeId kSelf{{1, 1}};
constexpr NodeId kWorker{{1, 2}};

ports::Loaded first_disk() {
  Cluster cluster;
  cluster.id = ClusterId{{9, 9}};
  cluster.next_raft_id = 2;
  es::Node self;
  self.id = kSelf;
  self.spec.role = NodeRole::kManager;
  self.certificate_role = NodeRole::kManager;
  self.manager = ManagerInfo{1};
  self.address = {"10.0.0.1", 2377};
  es::Node worker;
  worker.id = kWorker;
  worker.description.hostname = "w";
  Service service;
  service.id = ServiceId{{2, 1}};
  service.spec.name = "web";
  service.spec.mode.replicated = ReplicatedMode{1};
  Task task;
  task.id = TaskId{{3, 1}};
  task.service_id = service.id;
  task.slot = 1;
  task.node_id = kWorker;
  task.status.state = TaskState::kAssigned;
  task.desired_state = TaskState::kRunning;
  const ports::Batch batch = Replica::first_batch(
      1, state::Change{{kSelf, 1}, WallTime{1}, {cluster, self, worker, service, task}});
  ports::Loaded loaded;
  loaded.snapshot = batch.snapshot;
  loaded.hard_state = *batch.hard_state;
  return loaded;
}

struct LoneLeader {
  Instant now{0};
  Prng prng{5};
  Effects out;
  WriteQueue writes;
  std::deque<Message> sent;  // messages from the leader to its own node
  std::unique_ptr<Replica> replica;
  std::unique_ptr<Leader> leader;

  LoneLeader() {
    auto started = Replica::start(1, 7, first_disk());
    REQUIRE(started.ok());
    replica = std::move(started).value();
    complete_writes();
    REQUIRE(replica->leads());
    NodeLiveness liveness(kSelf);
    for (const NodeId node : {kSelf, kWorker}) liveness.admit(now, node);
    in_step([&](Step& step) {
      leader = std::make_unique<Leader>(step, *replica, std::move(liveness), 7946);
    });
    complete_writes();
  }

  template <class Action>
  void in_step(Action action) {
    Step step{now, WallTime{1}, kSelf, prng, out, {}};
    action(step);
    for (Message& message : step.to_self) sent.push_back(std::move(message));
  }
  void pump() {
    in_step([&](Step& step) {
      replica->tick(now);
      do {
        const ReplicaOutput output = replica->pump(step, writes);
        if (leader) leader->applied(step, output);
        if (leader) leader->advance(step);
      } while (replica->raft().has_output());
      writes.advance(step);
    });
  }
  // Completes all writes at once.
  void complete_writes() {
    for (bool again = true; again;) {
      pump();
      again = false;
      for (Effect& effect : std::exchange(out.list, {})) {
        if (auto* persist = std::get_if<Persist>(&effect)) {
          for (const WriteQueue::Completion& done : writes.done(now, persist->id, {})) {
            for (const uint64_t batch : done.raft_batches) replica->write_done(batch, done.status);
          }
          again = true;
        } else if (auto* send = std::get_if<SendMessage>(&effect)) {
          sent.push_back(std::move(send->message));
        }
      }
    }
  }
  void pass(Duration time) {
    now = now + time;
    complete_writes();
  }

  // Changes the worker in the log. The leader does not know this yet when it makes its next batch.
  void write_before_it(const std::string& label) {
    es::Node node = *replica->tables().node(kWorker);
    node.spec.labels[label] = "1";
    REQUIRE(replica->propose({{kSelf, 1}, WallTime{2}, {node}}).ok());
  }
  void submit(uint64_t request, orchestrator::Command command) {
    in_step([&](Step& step) { leader->command(step, kSelf, {request, std::move(command)}); });
  }
  template <class Kind>
  std::vector<Kind> take() {
    std::vector<Kind> found;
    std::erase_if(sent, [&](const Message& message) {
      const auto* one = std::get_if<Kind>(&message.body);
      if (one != nullptr) found.push_back(*one);
      return one != nullptr;
    });
    return found;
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
  wire::StatusReport report{session, 1, {{TaskId{{3, 1}}, {}}}};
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
  const auto task = alone.replica->tables().task(TaskId{{3, 1}});
  CHECK(task->status.state == TaskState::kRunning);
  CHECK(task->status.message.size() <= kMaxObservedTextBytes);
}

TEST_CASE("a report after a missing one is ignored, because its acknowledgement would cover both") {
  LoneLeader alone;
  alone.in_step([&](Step& step) { alone.leader->register_node(step, kWorker, {}); });
  alone.complete_writes();
  const auto sessions = alone.take<wire::SessionInfo>();
  REQUIRE(!sessions.empty());
  wire::StatusReport report{sessions.back().session, 2, {{TaskId{{3, 1}}, {}}}};
  report.observations[0].status.state = TaskState::kRunning;
  alone.in_step([&](Step& step) { alone.leader->report(step, kWorker, report); });
  alone.complete_writes();
  CHECK(alone.take<wire::StatusAck>().empty());
  CHECK(alone.replica->tables().task(TaskId{{3, 1}})->status.state < TaskState::kRunning);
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
    alone.in_step([&](Step& step) { alone.leader->register_node(step, kWorker, {}); });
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
  alone.in_step([&](Step& step) { alone.leader->register_node(step, kWorker, wire::Register{}); });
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
    const auto acks = alone.take<wire::StatusAck>();
    CHECK(acks.size() == 1);  // reports are acknowledged even if their new text is dropped
    return alone.replica->tables().task(id)->status.message == words;
  };
  int written = 0;
  for (int i = 0; i < kStatusMessageBurst + 100; ++i)
    written += report_message("words " + std::to_string(i));
  CHECK(written == kStatusMessageBurst);
  alone.pass(kStatusMessageInterval);
  CHECK(report_message("after a delay"));
  CHECK_FALSE(report_message("at once"));
  report.observations[0].status.state = TaskState::kRunning;
  CHECK(report_message("another state"));
}

}  // namespace es::node
