// Which assignments each agent gets.

#include "tests/unit/dispatcher/fixture.h"

namespace es::dispatcher {

TEST_CASE("a session begins with the complete set, and then sends only changes") {
  Fixture f;
  const Task first = f.assigned_task(f.board);
  f.apply({first, f.assigned_task(NodeId::draw(f.prng))});
  const uint64_t session = f.open();
  std::vector<wire::Assignments> sent = f.sent();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].session == session);
  CHECK(sent[0].sequence == 1);
  CHECK(sent[0].complete);
  REQUIRE(sent[0].put.size() == 1);
  CHECK(sent[0].put[0].id == first.id);
  CHECK(f.sent().empty());

  const Task second = f.assigned_task(f.board);
  f.apply({second});
  sent = f.sent();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].sequence == 2);
  CHECK_FALSE(sent[0].complete);
  REQUIRE(sent[0].put.size() == 1);
  CHECK(sent[0].put[0].id == second.id);
}

TEST_CASE("a task is sent with the service's labels if placeholders need them, but not stored") {
  Fixture f;
  Service service;
  service.id = ServiceId::draw(f.prng);
  service.spec.name = "web";
  service.spec.labels = {{"rack", "r7"}};
  Task plain = f.assigned_task(f.board);
  plain.service_id = service.id;
  Task reading = plain;
  reading.id = TaskId::draw(f.prng);
  reading.spec.own().container.env = {"RACK={{.Service.Labels.rack}}"};
  f.apply({service, plain, reading});
  f.open();
  const std::vector<wire::Assignments> sent = f.sent();
  REQUIRE((sent.size() == 1 && sent[0].put.size() == 2));
  for (const Task& received : sent[0].put)
    CHECK(received.service_labels == (received.id == reading.id ? service.spec.labels : Labels()));
  CHECK(f.tables.task(reading.id)->service_labels.empty());
}

TEST_CASE("a removed task is reported once") {
  Fixture f;
  const Task task = f.assigned_task(f.board);
  f.apply({task});
  f.open();
  CHECK(f.sent().size() == 1);
  f.apply({state::Removal{state::kKind<Task>, state::ObjectId{task.id.bits}, {}}});
  const std::vector<wire::Assignments> sent = f.sent();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].removed == std::vector{task.id});
  CHECK(f.sent().empty());
}

TEST_CASE("the agent's own reports are not sent back to it, but new desired states are") {
  Fixture f;
  const Task task = f.assigned_task(f.board);
  f.apply({task});
  f.open();
  CHECK(f.sent().size() == 1);
  TaskStatus running;
  running.state = TaskState::kRunning;
  f.apply({state::TaskUpdate{task.id, std::nullopt, running, std::nullopt}});
  CHECK(f.sent().empty());
  f.apply({state::TaskUpdate{task.id, std::nullopt, std::nullopt, TaskState::kShutdown}});
  const std::vector<wire::Assignments> sent = f.sent();
  REQUIRE(sent.size() == 1);
  REQUIRE(sent[0].put.size() == 1);
  CHECK(sent[0].put[0].desired_state == TaskState::kShutdown);
}

TEST_CASE("only a node's newest session is current, and session numbers are unique") {
  Fixture f;
  const uint64_t first = f.dispatcher.open(f.board);
  CHECK((first >> 32) == 3);  // the leader's term
  CHECK(f.dispatcher.is_current(f.board, first));
  const uint64_t second = f.dispatcher.open(f.board);
  CHECK(second != first);
  CHECK(f.dispatcher.is_current(f.board, second));
  CHECK_FALSE(f.dispatcher.is_current(f.board, first));
  CHECK_FALSE(f.dispatcher.is_current(NodeId::draw(f.prng), second));
  f.dispatcher.close(f.board);
  CHECK_FALSE(f.dispatcher.is_current(f.board, second));
}

}  // namespace es::dispatcher
