#include "core/state/tables.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/base/prng.h"
#include "core/state/bounds.h"
#include "core/state/draft.h"
#include "core/wire/codec.h"
#include "doctest.h"

namespace es::state {

namespace {

struct Fixture {
  Tables tables;
  Prng prng{1};
  uint64_t index = 0;

  Applied apply(std::vector<Action> actions, int64_t at_ns = 5) {
    return tables.apply(++index, Change{{}, WallTime{at_ns}, std::move(actions)});
  }
  Service service(const std::string& name) {
    Service made;
    made.id = ServiceId::draw(prng);
    made.spec.name = name;
    made.spec.task.own().container.image = "v1";
    made.spec.mode.replicated.emplace();
    return made;
  }
  Task task_of(const Service& owner, uint64_t slot) {
    Task made;
    made.id = TaskId::draw(prng);
    made.service_id = owner.id;
    made.slot = slot;
    made.spec = owner.spec.task;
    made.spec_version = owner.spec_version;
    made.status.state = TaskState::kPending;
    made.desired_state = TaskState::kRunning;
    return made;
  }
  Node node(const std::string& name) {
    Node made;
    made.id = NodeId::draw(prng);
    made.spec.name = name;
    return made;
  }
};

TaskUpdate status_update(TaskId id, TaskState state) {
  return {id, std::nullopt,
          TaskStatus{.timestamp = {}, .state = state, .message = {}, .err = {}, .container = {}},
          std::nullopt};
}

}  // namespace

TEST_CASE("apply sets versions and times, keeps those of the creation, and returns the changes") {
  Fixture f;
  const Service web = f.service("web");
  const Applied made = f.apply({web}, 100);
  REQUIRE_FALSE(made.refused);
  REQUIRE(made.events.size() == 1);
  CHECK(std::get<Altered<Service>>(made.events[0]).created());
  Service changed = *f.tables.service(web.id);
  CHECK(changed.meta.version.index == 1);
  CHECK(changed.meta.created_index == 1);
  changed.spec.labels["a"] = "b";
  const Applied updated = f.apply({changed}, 50);
  const auto& event = std::get<Altered<Service>>(updated.events.at(0));
  CHECK(event.before->spec.labels.empty());
  CHECK(event.after->meta == Meta{{2}, WallTime{100}, WallTime{50}, 1});
}

TEST_CASE("a change is applied as a whole or not at all") {
  Fixture f;
  const Service web = f.service("web");
  const Service db = f.service("db");
  f.apply({web});
  const std::string before = f.tables.snapshot();
  struct Case {
    const char* name;
    Errc code;
    Action second;
  };
  Service stale = web;
  stale.meta.version.index = 7;
  Service same_id = web;
  same_id.spec.name = "other";
  const Case cases[] = {
      {"stale version", Errc::kOutOfSequence, stale},
      {"the id exists", Errc::kConflict, same_id},
      {"the name is taken", Errc::kConflict, f.service("web")},
      {"the name is taken by the same change", Errc::kConflict, f.service("db")},
      {"stale removal", Errc::kOutOfSequence, Removal{kKind<Service>, ObjectId{web.id.bits}, {9}}},
      {"a task of no service", Errc::kOutOfSequence, TaskOfService{f.task_of(f.service("x"), 1)}},
      {"removal of the cluster", Errc::kUnsupported, Removal{kKind<Cluster>, ObjectId{{1, 1}}, {}}},
      {"removal of an unknown kind", Errc::kUnsupported, Removal{99, {}, {}}},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const Applied applied = f.apply({db, one.second});
    REQUIRE(applied.refused);
    CHECK(applied.refused->code == one.code);
    CHECK(applied.events.empty());
    CHECK(f.tables.service_by_name("db") == nullptr);
  }
  Tables expected;
  REQUIRE(expected.restore(before).ok());
  CHECK(f.tables.rows<Service>().size() == expected.rows<Service>().size());
  CHECK(f.tables.index() == f.index);
}

TEST_CASE("too many actions are refused") {
  Fixture f;
  std::vector<Action> actions;
  for (size_t i = 0; i <= kMaxChangeActions; ++i) actions.emplace_back(f.node(""));
  CHECK(f.apply(actions).refused->code == Errc::kLimit);
  actions.pop_back();
  CHECK_FALSE(f.apply(actions).refused);
}

TEST_CASE("a name passes from a removed service to a new one in one change") {
  Fixture f;
  for (int i = 0; i < 20; ++i) {  // covers both orders of the two ids
    const Service old_web = f.service("web");
    f.apply({old_web});
    const Service new_web = f.service("web");
    Draft draft(f.tables);
    draft.remove(old_web.id);
    draft.put(new_web);
    REQUIRE_FALSE(f.apply(draft.take_actions()).refused);
    REQUIRE(f.tables.service_by_name("web"));
    CHECK(f.tables.service_by_name("web")->id == new_web.id);
    f.apply({Removal{kKind<Service>, ObjectId{new_web.id.bits}, {}}});
  }
}

TEST_CASE("node names are unique, and a node may have none") {
  Fixture f;
  CHECK_FALSE(f.apply({f.node("front"), f.node(""), f.node("")}).refused);
  CHECK(f.apply({f.node("front")}).refused->code == Errc::kConflict);
}

TEST_CASE("a name passes from one node to another in one change, in whichever order") {
  for (const bool other_order : {false, true}) {
    Fixture f;
    Node first = f.node("x");
    Node second = f.node("");
    REQUIRE_FALSE(f.apply({first, second}).refused);
    first = *f.tables.node(first.id);
    second = *f.tables.node(second.id);
    first.spec.name = "z";
    second.spec.name = "x";
    std::vector<Action> actions{first, second};
    if (other_order) std::swap(actions[0], actions[1]);
    CHECK_FALSE(f.apply(actions).refused);
    CHECK(f.tables.node(second.id)->spec.name == "x");
  }
}

TEST_CASE("a task's observed and desired state never go back, and its node is set once") {
  Fixture f;
  const Service web = f.service("web");
  const Task task = f.task_of(web, 1);
  const NodeId node = NodeId::draw(f.prng);
  f.apply({web, task});
  f.apply({TaskUpdate{task.id, node, std::nullopt, TaskState::kShutdown},
           status_update(task.id, TaskState::kRunning)});
  const std::string before = wire::encode(*f.tables.task(task.id));
  const Applied nothing = f.apply({
      status_update(task.id, TaskState::kAssigned),
      TaskUpdate{task.id, NodeId::draw(f.prng), std::nullopt, TaskState::kRunning},
      status_update(TaskId::draw(f.prng), TaskState::kRunning),
  });
  CHECK_FALSE(nothing.refused);
  CHECK(nothing.events.empty());
  CHECK(wire::encode(*f.tables.task(task.id)) == before);
  // This also holds for a full put.
  Task back = *f.tables.task(task.id);
  back.status.state = TaskState::kPending;
  back.desired_state = TaskState::kRunning;
  back.attempt = 3;
  CHECK_FALSE(f.apply({back}).refused);
  CHECK(f.tables.task(task.id)->attempt == 3);
  CHECK(f.tables.task(task.id)->status.state == TaskState::kRunning);
  CHECK(f.tables.task(task.id)->desired_state == TaskState::kShutdown);
}

TEST_CASE("the numbers of waiting tasks and used resources match a full count") {
  Fixture f;
  Service web = f.service("web");
  web.spec.task.own().resources.reservations.memory_bytes = 3;
  web.spec.task.own().resources.reservations.generic["gpu"] = 1;
  f.apply({web});
  const std::vector<NodeId> nodes = {NodeId::draw(f.prng), NodeId::draw(f.prng)};
  for (int round = 0; round < 400; ++round) {
    const auto tasks = f.tables.tasks_of_service(web.id);
    if (tasks.size() < 10 || f.prng.below(4) == 0) {
      Task made = f.task_of(*f.tables.service(web.id), f.prng.below(5));
      if (f.prng.below(2) == 0) made.node_id = nodes[f.prng.below(2)];
      f.apply({made});
    } else if (const Ref<Task>& task = tasks[f.prng.below(tasks.size())]; f.prng.below(3) == 0) {
      f.apply({Removal{kKind<Task>, ObjectId{task->id.bits}, {}}});
    } else {
      Task changed = *task;
      changed.status.state = f.prng.below(2) == 0 ? TaskState::kRunning : TaskState::kFailed;
      changed.desired_state = f.prng.below(3) == 0 ? TaskState::kShutdown : changed.desired_state;
      if (changed.node_id.empty()) changed.node_id = nodes[f.prng.below(2)];
      f.apply({changed});
    }

    WaitingTasks waiting;
    std::map<NodeId, NodeUsage> uses;
    for (const auto& [id, task] : f.tables.rows<Task>()) {
      if (needs_node(*task)) waiting[group_of(*task)].insert(id);
      uses[task->node_id].add(*task);
    }
    REQUIRE(f.tables.waiting_tasks() == waiting);
    for (const NodeId node : nodes) {
      REQUIRE(f.tables.usage_of(node).held_count == uses[node].held_count);
      REQUIRE(f.tables.usage_of(node).task_count == uses[node].task_count);
      REQUIRE(f.tables.usage_of(node).service_counts == uses[node].service_counts);
      REQUIRE(f.tables.usage_of(node).reserved == uses[node].reserved);
    }
  }
}

TEST_CASE("the indexes follow every change") {
  Fixture f;
  const Service web = f.service("web");
  const Task one = f.task_of(web, 2);
  const Task two = f.task_of(web, 1);
  const NodeId node = NodeId::draw(f.prng);
  f.apply({web, TaskOfService{one}, TaskOfService{two}});
  const auto of_service = f.tables.tasks_of_service(web.id);
  REQUIRE(of_service.size() == 2);
  CHECK(of_service[0]->id == two.id);
  CHECK(of_service[0]->spec == web.spec.task);
  CHECK(f.tables.tasks_of_node(node).empty());
  f.apply({TaskUpdate{one.id, node, std::nullopt, std::nullopt}});
  CHECK(f.tables.tasks_of_node(node).at(0)->id == one.id);
  f.apply({Removal{kKind<Task>, ObjectId{one.id.bits}, {}}});
  CHECK(f.tables.tasks_of_node(node).empty());
  CHECK(f.tables.tasks_of_service(web.id).size() == 1);
}

TEST_CASE("a new task must have the spec that its service has when the change is applied") {
  Fixture f;
  const Service web = f.service("web");
  f.apply({web});
  Task task = f.task_of(web, 1);
  task.spec_version.index = 1;
  CHECK(f.apply({TaskOfService{task}}).refused->code == Errc::kOutOfSequence);
}

TEST_CASE("the same state gives the same snapshot, however it came about") {
  Fixture f;
  Cluster cluster;
  cluster.id = ClusterId::draw(f.prng);
  const Service web = f.service("web");
  Task odd = f.task_of(web, 3);
  odd.spec.own().container.image = "v0";  // from an earlier spec
  const Task even = f.task_of(web, 1);
  f.apply({cluster, f.node("n1"), web, odd, TaskOfService{even}});
  f.apply({status_update(even.id, TaskState::kFailed)});
  const std::string bytes = f.tables.snapshot();
  Tables restored;
  REQUIRE(restored.restore(bytes).ok());
  CHECK(restored.snapshot() == bytes);
  CHECK(restored.index() == f.index);
  CHECK(restored.tasks_of_service(web.id).size() == 2);
  CHECK(restored.task(odd.id)->spec->container.image == "v0");
  CHECK(restored.service_by_name("web")->id == web.id);
  const Change next{{}, WallTime{9}, {status_update(odd.id, TaskState::kRunning)}};
  f.tables.apply(10, next);
  restored.apply(10, next);
  CHECK(restored.snapshot() == f.tables.snapshot());
}

TEST_CASE(
    "a snapshot has each specification once, whichever version of the service its tasks have") {
  Fixture f;
  Service web = f.service("web");
  web.spec.task.own().container.labels["large"] = std::string(10'000, 'x');
  f.apply({web});
  const auto add_tasks = [&] {
    const auto service = f.tables.service(web.id);
    for (uint64_t slot = 1; slot <= 50; ++slot)
      REQUIRE_FALSE(f.apply({TaskOfService{f.task_of(*service, slot)}}).refused);
  };
  add_tasks();
  for (const char* image : {"v2", "v3"}) {
    Service next = *f.tables.service(web.id);
    next.spec_version = next.meta.version;
    next.spec.task.own().container.image = image;
    f.apply({next});
    add_tasks();
  }
  CHECK(f.tables.snapshot().size() < 3 * 10'500 + 150 * 150);
  const auto check_restored = [&] {
    const std::string bytes = f.tables.snapshot();
    Tables restored;
    REQUIRE(restored.restore(bytes).ok());
    CHECK(restored.snapshot() == bytes);
    for (const auto& [id, task] : f.tables.rows<Task>()) CHECK(*restored.task(id) == *task);
  };
  check_restored();
  // Tasks of a removed service also share their specs.
  f.apply({Removal{kKind<Service>, ObjectId{web.id.bits}, {}}});
  CHECK(f.tables.snapshot().size() < 3 * 10'500 + 150 * 150);
  check_restored();
}

TEST_CASE("memory has each specification once, however often it arrived") {
  Fixture f;
  // As on a manager: each change is decoded from its own bytes.
  const auto apply = [&](std::vector<Action> actions) {
    const Change made{{}, WallTime{5}, std::move(actions)};
    const auto change = wire::decode<Change>(wire::encode(made));
    REQUIRE(change.ok());
    REQUIRE_FALSE(f.tables.apply(++f.index, *change).refused);
  };
  const auto count_specs = [](const Tables& tables) {
    std::set<const TaskSpec*> specs;
    for (const auto& [id, service] : tables.rows<Service>()) {
      specs.insert(&*service->spec.task);
      if (service->previous_spec) specs.insert(&*service->previous_spec->task);
    }
    for (const auto& [id, task] : tables.rows<Task>()) specs.insert(&*task->spec);
    return specs.size();
  };
  const Service web = f.service("web");
  apply({web});
  const auto next_version = [&] {
    Service next = *f.tables.service(web.id);
    next.spec_version = next.meta.version;
    next.previous_spec = next.spec;
    return next;
  };
  for (uint64_t slot = 1; slot <= 20; ++slot) {
    Service scaled = next_version();
    scaled.spec.mode.replicated->replicas = slot;
    apply({scaled});
    apply({TaskOfService{f.task_of(*f.tables.service(web.id), slot)}});
    TaskUpdate assigned =
        status_update(f.tables.tasks_of_service(web.id).back()->id, TaskState::kAssigned);
    apply({assigned});
  }
  CHECK(count_specs(f.tables) == 1);
  Service updated = next_version();
  updated.spec.task.own().container.image = "v2";
  apply({updated});
  CHECK(count_specs(f.tables) == 2);
  Tables restored;
  REQUIRE(restored.restore(f.tables.snapshot()).ok());
  CHECK(count_specs(restored) <= 3);  // the previous spec, and that of the tasks
}

TEST_CASE(
    "a snapshot has a specification once although scaling gives each task another version of it") {
  Fixture f;
  Service web = f.service("web");
  web.spec.task.own().container.labels["large"] = std::string(10'000, 'x');
  f.apply({web});
  for (uint64_t slot = 1; slot <= 50; ++slot) {
    Service scaled = *f.tables.service(web.id);
    scaled.spec_version = scaled.meta.version;
    scaled.spec.mode.replicated->replicas = slot;
    f.apply({scaled});
    REQUIRE_FALSE(f.apply({TaskOfService{f.task_of(*f.tables.service(web.id), slot)}}).refused);
  }
  Service next = *f.tables.service(web.id);
  next.spec_version = next.meta.version;
  next.spec.task.own().container.image = "v2";
  f.apply({next});
  const std::string bytes = f.tables.snapshot();
  CHECK(bytes.size() < 3 * 10'500 + 50 * 150);
  Tables restored;
  REQUIRE(restored.restore(bytes).ok());
  CHECK(restored.snapshot() == bytes);
  for (const auto& [id, task] : f.tables.rows<Task>()) CHECK(*restored.task(id) == *task);
}

TEST_CASE("a snapshot from a newer version with unknown tables is refused") {
  Fixture f;
  f.apply({f.service("web")});
  Tables restored;
  for (const auto type : {wire::WireType::kBytes, wire::WireType::kVarint}) {
    wire::Writer out;
    out.raw(f.tables.snapshot());
    out.tag(99, type);
    out.varint(0);
    CHECK_FALSE(restored.restore(std::move(out).take()).ok());
  }
  CHECK(restored.rows<Service>().empty());
}

TEST_CASE("a snapshot that is damaged changes nothing") {
  Fixture f;
  const Service web = f.service("web");
  f.apply({web, TaskOfService{f.task_of(web, 1)}});
  const std::string bytes = f.tables.snapshot();
  for (size_t length = 0; length < bytes.size(); ++length) {
    Tables other;
    const Status status = other.restore(bytes.substr(0, length));
    if (!status.ok()) CHECK(other.rows<Service>().empty());
  }
  Prng noise(3);
  for (int i = 0; i < 2000; ++i) {
    std::string damaged = bytes;
    damaged[noise.below(damaged.size())] ^= static_cast<char>(1 << noise.below(8));
    Tables other;
    const Status status = other.restore(damaged);
    CHECK((status.ok() || status.error().code == Errc::kCorrupt ||
           status.error().code == Errc::kUnsupported));
  }
}

TEST_CASE("the time floor rises with leaders' timestamps and never falls") {
  Fixture f;
  Cluster cluster;
  cluster.id = ClusterId::draw(f.prng);
  f.apply({cluster}, 100);
  CHECK(f.tables.cluster()->time_floor == WallTime{100});
  f.apply({f.node("n1")}, 300);
  f.apply({f.node("n2")}, 200);
  CHECK(f.tables.cluster()->time_floor == WallTime{300});
  CHECK(f.tables.cluster()->meta.version.index == 1);
}

TEST_CASE("split keeps the order and both bounds") {
  Fixture f;
  std::vector<Action> actions;
  for (int i = 0; i < 7; ++i) actions.emplace_back(f.node(std::string(100, 'a')));
  const auto by_count = split(actions, 3, 1'000'000);
  REQUIRE(by_count.size() == 3);
  CHECK(by_count[2].size() == 1);
  std::vector<Action> joined;
  for (const auto& run : split(actions, 100, 300)) {
    CHECK(run.size() <= 2);
    joined.insert(joined.end(), run.begin(), run.end());
  }
  CHECK(joined == actions);
  CHECK(split(actions, 100, 1).size() == 7);
  CHECK(split({}).empty());
}

namespace {

// A change that creates tasks of one service, with slots from `first` on.
Change tasks_from(const Service& service, uint64_t first, size_t count) {
  Change change{{}, WallTime{5}, {}};
  for (uint64_t slot = first; slot < first + count; ++slot) {
    Task made;
    made.id = TaskId{{7, slot}};
    made.service_id = service.id;
    made.slot = slot;
    made.spec_version = service.spec_version;
    change.actions.emplace_back(TaskOfService{made});
  }
  return change;
}

// Has the encoding of a snapshot's last field.
struct MoreTasks {
  std::vector<TaskOfService> tasks;
  static constexpr auto kFields = field_list(field(6, "TasksOfServices", &MoreTasks::tasks));
};

// Fills the tables with `count` tasks of one service.
void fill(Tables& tables, size_t count) {
  Service service;
  service.id = ServiceId{{1, 1}};
  service.spec.name = "s";
  service.spec.task.own().container.image = "v1";
  service.spec.mode.replicated.emplace();
  REQUIRE_FALSE(tables.apply(1, Change{{}, WallTime{5}, {service}}).refused);
  const auto stored = tables.service(service.id);
  for (size_t made = 0; made < count; made += kMaxChangeActions) {
    const size_t more = std::min(kMaxChangeActions, count - made);
    REQUIRE_FALSE(tables.apply(tables.index() + 1, tasks_from(*stored, made + 1, more)).refused);
  }
}

}  // namespace

TEST_CASE("slow: tables can be filled up to their limit, and can then be restored") {
  Tables tables;
  fill(tables, kMaxRows - 100);
  const auto service = tables.service(ServiceId{{1, 1}});
  // A change with one task too many has no effect at all.
  const std::string before = tables.snapshot();
  const Applied refused = tables.apply(tables.index() + 1, tasks_from(*service, 100'001, 101));
  REQUIRE(refused.refused.has_value());
  CHECK(refused.refused->code == Errc::kLimit);
  CHECK(tables.rows<Task>().size() == kMaxRows - 100);
  CHECK_FALSE(tables.apply(tables.index() + 1, tasks_from(*service, 100'001, 100)).refused);
  CHECK(tables.rows<Task>().size() == kMaxRows);
  // A removal makes room for later actions in the same change.
  Change swap = tasks_from(*service, 200'001, 1);
  swap.actions.insert(swap.actions.begin(), Removal{kKind<Task>, ObjectId{{7, 1}}, {}});
  CHECK_FALSE(tables.apply(tables.index() + 1, swap).refused);
  Tables again;
  CHECK(again.restore(tables.snapshot()).ok());
  CHECK(again.snapshot() == tables.snapshot());
}

TEST_CASE("slow: a snapshot beyond the limit is loaded, and may only shrink") {
  Tables tables;
  fill(tables, kMaxRows);
  // No change can make such tables, so join two snapshots.
  MoreTasks more;
  for (const Action& action :
       tasks_from(*tables.service(ServiceId{{1, 1}}), 300'001, 150).actions) {
    more.tasks.push_back(std::get<TaskOfService>(action));
  }
  Tables over;
  REQUIRE(over.restore(tables.snapshot() + wire::encode(more)).ok());
  CHECK(over.rows<Task>().size() == kMaxRows + 150);
  const auto service = over.service(ServiceId{{1, 1}});
  CHECK(over.apply(over.index() + 1, tasks_from(*service, 400'001, 1)).refused.has_value());
  TaskUpdate update;
  update.id = TaskId{{7, 1}};
  update.desired_state = TaskState::kRunning;
  CHECK_FALSE(over.apply(over.index() + 1, Change{{}, {}, {update}}).refused);
  CHECK_FALSE(
      over.apply(over.index() + 1, Change{{}, {}, {Removal{kKind<Task>, ObjectId{{7, 1}}, {}}}})
          .refused);
  Tables again;
  CHECK(again.restore(over.snapshot()).ok());
}

}  // namespace es::state
