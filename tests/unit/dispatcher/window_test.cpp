// How many bytes are in flight to one agent, and what happens to the rest.

#include <algorithm>

#include "tests/unit/dispatcher/fixture.h"

namespace es::dispatcher {

namespace {

// An agent behind a link. It applies what arrives, and keeps its own copy of the complete set.
struct Link {
  explicit Link(Fixture& fixture) : f(fixture) {}

  void open() {
    session = f.open();
    in_flight.clear();
    assigned.clear();
    is_complete = false;
    arrived = 0;
    pump();
  }
  void pump() {
    for (wire::Assignments& one : f.sent()) {
      bytes += bytes_of(one);
      in_flight.push_back(std::move(one));
    }
    max_in_flight = std::max(max_in_flight, bytes);
  }
  static size_t bytes_of(const wire::Assignments& one) {
    size_t bytes = 0;
    for (const Task& task : one.put) bytes += wire::encode(task).size();
    return bytes;
  }
  // Delivers the oldest message. Returns false if there is none.
  bool arrive(bool acknowledged = true) {
    if (in_flight.empty()) return false;
    const wire::Assignments one = std::move(in_flight.front());
    in_flight.pop_front();
    bytes -= bytes_of(one);
    CHECK(one.session == session);
    CHECK(one.sequence == ++arrived);
    CHECK(one.complete == !is_complete);
    for (const TaskId gone : one.removed) assigned.erase(gone);
    for (const Task& task : one.put) assigned[task.id] = task.desired_state;
    is_complete = is_complete || !one.more;
    if (acknowledged) f.dispatcher.acknowledged(f.now, f.board, arrived);
    return true;
  }
  void arrive_all() {
    while (arrive()) pump();
  }

  Fixture& f;
  uint64_t session = 0;
  std::deque<wire::Assignments> in_flight;
  size_t bytes = 0;
  size_t max_in_flight = 0;
  uint64_t arrived = 0;
  std::map<TaskId, TaskState> assigned;
  bool is_complete = false;
};

std::vector<state::Action> large_tasks(Fixture& f, size_t count, size_t bytes) {
  std::vector<state::Action> actions;
  for (size_t i = 0; i < count; ++i) {
    Task task = f.assigned_task(f.board);
    TaskSpec spec;
    spec.container.env = {"X=" + std::string(bytes, 'x')};
    task.spec = spec;
    actions.emplace_back(std::move(task));
  }
  return actions;
}

TaskId id_of(const state::Action& action) { return std::get<Task>(action).id; }
state::Removal removal(TaskId task) { return {state::kKind<Task>, state::ObjectId{task.bits}, {}}; }

}  // namespace

TEST_CASE("nothing is sent before the agent acknowledges its session") {
  Fixture f;
  f.apply({f.assigned_task(f.board)});
  f.dispatcher.open(f.board);
  CHECK(f.sent().empty());
  f.dispatcher.acknowledged(f.now, f.board, 0);
  CHECK(f.sent().size() == 1);
}

TEST_CASE("a set that is larger than the window continues with each acknowledgement") {
  Fixture f;
  f.apply(large_tasks(f, 60, 50'000));
  Link link(f);
  link.open();
  CHECK(link.max_in_flight > kWindowBytes / 2);
  CHECK(f.dispatcher.blocked_sessions() == 1);
  CHECK(f.sent().empty());
  link.arrive_all();
  CHECK(link.max_in_flight <= kWindowBytes);
  CHECK(link.is_complete);
  CHECK(link.assigned.size() == 60);
  CHECK(f.dispatcher.blocked_sessions() == 0);
}

TEST_CASE("a task that is larger than a message or the window is sent alone") {
  for (const size_t bytes : {kMaxBytesPerMessage + 1, kWindowBytes * 2}) {
    CAPTURE(bytes);
    Fixture f;
    f.apply(large_tasks(f, 3, bytes));
    Link link(f);
    link.open();
    REQUIRE(link.in_flight.size() == 2);
    CHECK(link.in_flight.front().put.empty());  // the node's settings for images and devices
    CHECK(link.in_flight.back().put.size() == 1);
    link.arrive_all();
    CHECK(link.arrived == 4);
    CHECK(link.is_complete);
    CHECK(link.assigned.size() == 3);
  }
}

TEST_CASE("changes while a set is being sent are included in it") {
  Fixture f;
  std::vector<state::Action> tasks = large_tasks(f, 40, 20'000);
  std::sort(tasks.begin(), tasks.end(),
            [](const auto& a, const auto& b) { return id_of(a) < id_of(b); });
  f.apply(tasks);
  Link link(f);
  link.open();
  REQUIRE(link.arrive());
  REQUIRE_FALSE(link.is_complete);
  // Remove and stop a task that was sent, and one that was not.
  f.apply({removal(id_of(tasks[0])), removal(id_of(tasks[38]))});
  f.apply({state::TaskUpdate{id_of(tasks[1]), std::nullopt, std::nullopt, TaskState::kShutdown}});
  f.apply({state::TaskUpdate{id_of(tasks[39]), std::nullopt, std::nullopt, TaskState::kShutdown}});
  const Task another = f.assigned_task(f.board);
  f.apply({another});
  link.pump();
  link.arrive_all();
  CHECK(link.is_complete);
  CHECK(link.assigned.size() == 39);
  CHECK_FALSE(link.assigned.contains(id_of(tasks[0])));
  CHECK(link.assigned.at(id_of(tasks[1])) == TaskState::kShutdown);
  CHECK(link.assigned.at(id_of(tasks[39])) == TaskState::kShutdown);
  CHECK(link.assigned.contains(another.id));
  CHECK(f.sent().empty());
}

TEST_CASE("a set has a last message, even if its remaining tasks were removed") {
  Fixture f;
  std::vector<state::Action> tasks = large_tasks(f, 20, 50'000);
  f.apply(tasks);
  Link link(f);
  link.open();
  std::vector<state::Action> removals;
  for (const state::Action& task : tasks) removals.emplace_back(removal(id_of(task)));
  f.apply(removals);
  link.arrive_all();
  CHECK(link.is_complete);
  CHECK(link.assigned.empty());
}

TEST_CASE(
    "on a slow link the session state names only what has arrived, for as long as the link "
    "may need") {
  Fixture f;
  f.apply(large_tasks(f, 20, 50'000));
  Link link(f);
  link.open();
  f.now = f.now + seconds(5);
  CHECK(f.state().assignment_sequence == 0);
  link.arrive();
  link.pump();
  f.now = f.now + kAckTimeout + seconds(5);
  CHECK(f.state().assignment_sequence == 1);
  f.now = f.now + seconds(static_cast<int64_t>(kWindowBytes / kMinLinkBytesPerSecond));
  CHECK(f.state().assignment_sequence == link.arrived + link.in_flight.size());
  link.arrive_all();
  f.now = f.now + hours(1);
  CHECK(f.state().assignment_sequence == link.arrived);
}

TEST_CASE(
    "after a loss nothing is sent, and the session state names everything sent, until it has "
    "arrived after all") {
  Fixture f;
  f.apply(large_tasks(f, 20, 50'000));
  Link link(f);
  CHECK_FALSE(f.dispatcher.on_connection_lost(f.board));
  link.open();
  const size_t sent = link.in_flight.size();
  REQUIRE(sent >= 2);
  CHECK(f.dispatcher.on_connection_lost(f.board));
  CHECK_FALSE(f.dispatcher.on_connection_lost(f.board));  // reported only once
  CHECK(f.state().assignment_sequence == sent);
  f.apply({f.assigned_task(f.board)});
  CHECK(f.sent().empty());
  link.arrive();
  link.pump();
  CHECK(link.in_flight.size() == sent - 1);
  CHECK(f.state().assignment_sequence == sent);
  link.arrive_all();
  CHECK(link.is_complete);
  CHECK(link.assigned.size() == 21);
  CHECK(f.state().assignment_sequence == link.arrived);
  CHECK_FALSE(f.dispatcher.on_connection_lost(f.board));  // nothing was in flight
  CHECK(f.state().assignment_sequence == link.arrived);
}

TEST_CASE("a new session begins with an empty window") {
  Fixture f;
  f.apply(large_tasks(f, 20, 50'000));
  Link link(f);
  link.open();
  CHECK(f.dispatcher.on_connection_lost(f.board));
  link.open();
  CHECK(link.in_flight.size() >= 2);
  link.arrive_all();
  CHECK(link.is_complete);
  CHECK(link.assigned.size() == 20);
}

TEST_CASE("duplicate acknowledgements, and those of messages never sent, are ignored") {
  Fixture f;
  f.apply(large_tasks(f, 20, 50'000));
  Link link(f);
  link.open();
  const size_t sent = link.in_flight.size();
  f.dispatcher.acknowledged(f.now, f.board, sent + 1);
  f.dispatcher.acknowledged(f.now, f.board, ~uint64_t{0});
  CHECK(f.sent().empty());
  link.arrive();
  f.dispatcher.acknowledged(f.now, f.board, 1);
  f.dispatcher.acknowledged(f.now, f.board, 0);
  link.pump();
  link.arrive_all();
  CHECK(link.max_in_flight <= kWindowBytes);
  CHECK(link.assigned.size() == 20);
}

TEST_CASE("an ended task is sent without its large fields, but with its reservations") {
  Fixture f;
  std::vector<state::Action> actions = large_tasks(f, 1, 50'000);
  Task& ended = std::get<Task>(actions[0]);
  TaskSpec spec;
  spec.container.env = {"X=" + std::string(50'000, 'x')};
  spec.resources.reservations.memory_bytes = 7;
  ended.spec = spec;
  ended.status.state = TaskState::kComplete;
  ended.desired_state = TaskState::kComplete;  // as for a job
  f.apply(actions);
  f.open();
  const auto sent = f.sent();
  REQUIRE(sent.size() == 1);
  REQUIRE(sent[0].put.size() == 1);
  CHECK(wire::encode(sent[0].put[0]).size() < 300);
  CHECK(sent[0].put[0].status == ended.status);
  CHECK(sent[0].put[0].desired_state == ended.desired_state);
  CHECK(sent[0].put[0].spec->resources.reservations.memory_bytes == 7);
}

}  // namespace es::dispatcher
