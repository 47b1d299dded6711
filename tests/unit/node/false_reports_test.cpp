// Whatever a worker puts into any field of its registration or its report, it changes only what the
// cluster knows about that worker (docs/internals/design/security.md#authorization). The fields
// come from the field lists, so a new one is tested without a change here.

#include <doctest.h>

#include <cstring>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "core/wire/codec.h"
#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

// One field of a message, at any depth.
struct Leaf {
  std::string path;  // the numbers of the fields that lead to it
  const wire::Layout* type;
  std::function<void*(void*)> find;  // in a message; fills empty lists and optionals on its way
};

void add_leaves(const Leaf& at, std::vector<Leaf>& all) {
  const auto descend = [&](const std::string& step, const wire::Layout* type, auto child) {
    const auto find = [parent = at.find, child](void* message) {
      return const_cast<void*>(child(parent(message)));
    };
    add_leaves({at.path + step, type, find}, all);
  };
  const auto& form = at.type->form;
  if (const auto* object = std::get_if<wire::StructLayout>(&form)) {
    for (const wire::FieldLayout& one : std::span(object->fields, object->field_count))
      descend("." + std::to_string(one.number), one.type, one.in);
  } else if (const auto* optional = std::get_if<wire::OptionalLayout>(&form)) {
    descend("", optional->type, [optional](void* value) -> const void* {
      return optional->get(value) != nullptr ? optional->get(value) : optional->emplace(value);
    });
  } else if (const auto* shared = std::get_if<wire::SharedLayout>(&form)) {
    descend("", shared->type, shared->own);
  } else if (const auto* list = std::get_if<wire::ListLayout>(&form)) {
    descend("[]", list->type, [list](void* value) -> const void* {
      return list->elements(value).second > 0 ? list->elements(value).first : list->add(value);
    });
  } else if (const auto* map = std::get_if<wire::MapLayout>(&form)) {
    descend("{}", map->value, [map](void* value) {
      const void* last = nullptr;
      map->each(
          value,
          [](void* to, const void*, const void* one) { *static_cast<const void**>(to) = one; },
          &last);
      REQUIRE_MESSAGE(last != nullptr, "give this map an entry in the message of Site");
      return last;
    });
  } else {
    all.push_back(at);
  }
}

// The honest worker runs a database on a volume. The liar has a task of its own, and names the
// database's volume and image in all its lists.
struct Site {
  Site() {
    form(cluster, 1, 1);
    ServiceSpec database = service("db");
    database.task.own().placement.constraints = {"node.role==worker"};
    database.task.own().container.mounts = {{MountType::kVolume, "data", "/data"}};
    database_task = start(std::move(database));
    cluster.add("liar", board_description(), NodeRole::kWorker);
    ServiceSpec own = service("own");
    own.task.own().placement.constraints = {"node.hostname==liar"};
    const TaskId own_task = start(std::move(own));
    cluster.run(seconds(2));

    liar_node = liar().id();
    const auto node = tables().node(liar_node);
    registration = {node->description, node->address, node->incarnation, 1, node->feature_level};
    registration.description.engine_labels = {{"site", "a"}};
    registration.description.resources.generic = {{"radio", 1}};
    report.observations = {{own_task, tables().task(own_task)->status}};
    report.inventory = {.volumes = {{"data", WallTime{1}}},
                        .mirrors = {{VolumeMirrorId{{1, 1}}, "data", true}},
                        .moves = {{VolumeMoveId{{1, 1}}, "data"}},
                        .has_mirrors = true,
                        .leases = {{"data", 1}}};
    report.images = {
        {{"steady:latest", "sha256:" + std::string(64, 'a'), node->description.platform}}};
    report.devices = {{{"/dev/ttyUSB0"}}, {}};
    cluster.kill_daemon(liar());  // which would tell the truth
  }

  const state::Tables& tables() { return *cluster.tables(); }
  Board& honest() { return cluster.board(1); }
  Board& liar() { return cluster.board(2); }

  TaskId start(ServiceSpec spec) {
    const std::string name = spec.name;
    spec.mode.replicated = ReplicatedMode{1};
    REQUIRE(cluster.command(orchestrator::CreateService{std::move(spec)}).ok());
    TaskId found;
    REQUIRE(cluster.run_until(seconds(20), [&] {
      for (const auto& [id, task] : tables().rows<Task>()) {
        if (task->service_name == name && task->status.state == TaskState::kRunning) found = id;
      }
      return !found.empty();
    }));
    return found;
  }

  // Each registration opens a session, whose number the liar guesses.
  void send_messages() {
    constexpr uint64_t kMaxSessions = 10;
    Board& leader = cluster.board(0);
    const PeerIdentity from{tables().cluster()->id, liar_node, NodeRole::kWorker};
    leader.handle(
        node::PeerMessage{from, liar().address(), {registration, registration.incarnation}});
    report.sequence = 1;
    for (uint64_t number = 1; number <= kMaxSessions; ++number) {
      report.session = leader.node()->replica()->raft().term() << 32 | number;
      leader.handle(node::PeerMessage{from, liar().address(), {report, registration.incarnation}});
    }
  }

  // Returns the encoded rows that belong to the liar, or all the others.
  std::string rows(bool of_liar) {
    std::string all;
    const auto add = [&](NodeId owner, const auto& row) {
      if ((owner == liar_node) == of_liar) all += wire::encode(row);
    };
    for (const auto& [id, node] : tables().rows<Node>()) add(id, *node);
    for (const auto& [id, copy] : tables().rows<VolumeCopy>()) add(copy->node_id, *copy);
    for (const auto& [id, task] : tables().rows<Task>())
      add(task->service_name == "own" ? liar_node : NodeId(), *task);
    for (const auto& [id, one] : tables().rows<Service>()) add({}, one->spec);
    add({}, tables().cluster()->spec);
    add({}, tables().node(liar_node)->spec);
    return all;
  }

  Cluster cluster{{.seed = 5, .network = {}, .sync_time = milliseconds(1)}};
  NodeId liar_node;
  TaskId database_task;
  wire::Register registration;
  wire::StatusReport report;
};

// Writes the false value with this number into the field. Returns false if it has no such value.
bool falsify(Site& site, const wire::Layout& type, void* field, size_t number) {
  if (std::holds_alternative<wire::TextLayout>(type.form)) {
    const std::string texts[] = {"w2", site.honest().address().ip, "\x1b[2J",
                                 std::string(300'000, 'x')};
    if (number < std::size(texts)) *static_cast<std::string*>(field) = texts[number];
    return number < std::size(texts);
  }
  if (std::holds_alternative<wire::IdLayout>(type.form)) {
    const auto& copy = *site.tables().rows<VolumeCopy>().begin()->second;
    const decltype(NodeId::bits) ids[] = {site.honest().id().bits, site.database_task.bits,
                                          copy.id.bits};
    if (number < std::size(ids)) std::memcpy(field, &ids[number], sizeof ids[0]);
    return number < std::size(ids);
  }
  const auto& integer = std::get<wire::NumberLayout>(type.form);
  const uint64_t top_bit = uint64_t{1} << (8 * integer.bytes - 1);
  const uint64_t values[] = {0, 1, 2, top_bit - 1, top_bit, ~uint64_t{0}};
  const size_t count = integer.is_bool ? 2 : std::size(values);
  if (number < count) std::memcpy(field, &values[number], integer.bytes);  // little-endian
  return number < count;
}

template <class Message>
void check_each_field(Message Site::* message) {
  constexpr size_t kMaxLiarBytes = 8 << 10;
  std::vector<Leaf> leaves;
  add_leaves({"", &wire::LayoutOf<Message>::value, [](void* whole) { return whole; }}, leaves);
  for (const Leaf& leaf : leaves) {
    for (size_t number = 0;; ++number) {
      INFO("field ", leaf.path, ", value ", number);
      Site site;
      if (!falsify(site, *leaf.type, leaf.find(&(site.*message)), number)) break;
      const std::string before = site.rows(false);
      for (int i = 0; i < 3; ++i) {
        site.send_messages();
        site.cluster.run(seconds(3));
      }
      CHECK((site.rows(false) == before));
      CHECK(site.rows(true).size() < kMaxLiarBytes);
      for (const auto& [id, copy] : site.tables().rows<VolumeCopy>()) CHECK(copy->mirrors.empty());
    }
  }
}

}  // namespace

TEST_CASE("the leader records what the liar of the following tests says about itself") {
  Site site;
  site.send_messages();
  site.cluster.run(seconds(3));
  CHECK(site.tables().node(site.liar_node)->description == site.registration.description);
  CHECK(site.tables().rows<VolumeCopy>().size() == 2);
}

TEST_CASE("slow: no field of a worker's registration changes anything but that worker") {
  check_each_field(&Site::registration);
}

TEST_CASE("slow: no field of a worker's report changes anything but that worker") {
  check_each_field(&Site::report);
}

}  // namespace es::sim
