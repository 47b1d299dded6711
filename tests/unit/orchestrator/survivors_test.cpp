// What the leader of a restored cluster makes of the reports of surviving boards.

#include "core/orchestrator/survivors.h"

#include <doctest.h>

#include "core/allocator/address_pool.h"
#include "core/model/manager_policy.h"
#include "core/model/removed_nodes.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/restore.h"
#include "core/orchestrator/node_names.h"
#include "core/placement/volume_constraint.h"
#include "core/state/new_task.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/binding.h"
#include "core/volumes/inventory.h"
#include "core/volumes/restore_target.h"
#include "core/volumes/rivals.h"
#include "core/volumes/transitions.h"
#include "tests/sim/copy_invariants.h"
#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator {
namespace {

using namespace volumes;

// In the backup, slot 1 of `db` runs on `old`, with the volume `data`. `fresh` is the new manager.
struct RestoredTables {
  static constexpr NodeId kOld{{1, 1}}, kOther{{1, 2}}, kFresh{{1, 3}}, kNew{{1, 4}};
  static constexpr WallTime kCreated{100};

  explicit RestoredTables(bool has_volume, uint64_t replicas = 1) {
    Cluster cluster;
    cluster.id = ClusterId{{2, 1}};
    cluster.feature_level = kFeatureLevel;
    cluster.restored_at = WallTime{1'000};
    cluster.is_restoring = true;
    REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, {cluster}}).refused);
    ingress.id = NetworkId{{3, 1}};
    ingress.spec.name = kIngressName;
    ingress.spec.ingress = true;
    ingress.subnet = {10u << 24, 16};
    draft.put(ingress);
    for (const auto& [id, name] : {std::pair(kOld, "old"), {kOther, "other"}, {kFresh, "fresh"}}) {
      Node node;
      node.id = id;
      node.description.hostname = name;
      node.description.resources.cpu_nano = 1'000'000'000;
      if (id == kFresh) node.manager = ManagerInfo{7};
      add_unconfirmed_node(draft, node);
    }
    service.id = ServiceId{{4, 1}};
    service.spec = spec_of("db", replicas);
    if (has_volume) {
      Mount& mount = service.spec.task.own().container.mounts.emplace_back();
      mount.type = MountType::kVolume;
      mount.source = "data";
      mount.target = "/data";
    }
    draft.put(service);
    stale = task(1, 5);
    stale.node_id = kOld;
    draft.put(stale);
    if (!has_volume) return;
    volumes::bind_volumes(draft, service, stale);
    record_inventory(draft, kOld, {original()}, prng);
    VolumeCopy saved = *state::copy_on(draft, "data", kOld);
    saved.is_provisional = true;
    draft.put(saved);
  }

  // Returns the report of a volume `data` that this slot of `db` has opened.
  VolumeSummary copy(Lineage lineage, uint64_t slot = 1,
                     WallTime created_at = WallTime{200}) const {
    VolumeSummary volume{"data", created_at};
    volume.stamp = lineage.stamp;
    volume.record = {std::move(lineage), {copy_user_of(task(0, 0, slot))}};
    return volume;
  }
  VolumeSummary original(uint64_t stamp = 5) const {
    return copy({1, {10}, true, stamp}, 1, kCreated);
  }
  VolumeSummary descendant() const { return copy({1, {11, 10}, true}); }
  VolumeSummary stranger(uint64_t slot = 1) const { return copy({2, {20}, true}, slot); }
  static Lineage saved_lineage() { return {1, {10}, false, 5}; }
  bool is_set_aside(NodeId node) const {
    const auto row = state::copy_on(draft, "data", node);
    return row && row->state == CopyState::kAbandoned && row->set_aside->verdict;
  }

  Task task(uint64_t number, uint32_t host, uint64_t slot = 1) const {
    Task made = state::new_task_of(service, TaskId{{5, number}}, {});
    made.slot = slot;
    made.status.state = made.desired_state = TaskState::kRunning;
    made.addresses = {allocator::address_in(ingress, ingress.subnet.address + host)};
    return made;
  }
  void report(NodeId node, std::vector<Task> tasks, std::vector<VolumeSummary> volumes = {}) {
    record_survivor(draft, node, {std::move(tasks), {}, {std::move(volumes)}}, prng);
    CHECK(sim::check_copies(draft, "data").ok());
  }
  bool should_run(const Task& one) const {
    return draft.task(one.id) && draft.task(one.id)->desired_state == TaskState::kRunning;
  }
  // The hosts on which a new task of slot 1 may run, or why it waits.
  std::string placement() const {
    const auto constraint = placement::volume_constraint_of(draft, task(99, 99));
    std::string text = constraint.conflict.text;
    for (const auto& node : draft.nodes())
      text += constraint.allows(node->id) ? node->description.hostname : "";
    return text;
  }
  // The volume has 20 MB. A disk has 100 MB, of which `available_mb` are free; by default, all.
  Result<RestoreTarget> target(const std::map<NodeId, int64_t>& available_mb = {}) const {
    RestoreRequest request{"data", kOld, "old", kFresh, {{"data", 20'000'000}}};
    request.saved["data"] = saved_lineage();
    for (const auto& node : draft.nodes()) {
      const int64_t free_mb = available_mb.contains(node->id) ? available_mb.at(node->id) : 100;
      request.disks[node->id] = {100'000'000, free_mb * 1'000'000};
    }
    return restore_target(draft, request);
  }
  // A new board joins under the name of the lost one.
  void join_as_old(NodeId id) {
    Node node;
    node.id = id;
    node.meta.created_at = WallTime{2'000};
    node.description.hostname = "old";
    REQUIRE(check_name_is_free(draft, node).ok());
    claim_name(draft, node);
    draft.put(node);
  }
  void restore_data_to_fresh() {
    report(kFresh, {});
    REQUIRE((target().value_or({}).node == kFresh));
    size_t state_bytes = 0;
    const auto bind = [&] {
      return execute(RestoreVolume{"data", kOld, kFresh}, draft, {{}, {}, prng, state_bytes});
    };
    CHECK(bind().error().code == Errc::kNotFound);
    record_inventory(draft, kFresh, {copy(saved_lineage(), 1, WallTime{900})}, prng);
    REQUIRE(bind().ok());
    CHECK((target()->step == RestoreStep::kNone));
  }
  void release(const char* node) {
    size_t state_bytes = 0;
    REQUIRE(execute(AbandonVolume{"data", node}, draft, {{}, {}, prng, state_bytes}).ok());
  }

  state::Tables tables;
  state::Draft draft{tables};
  Prng prng{1};
  Network ingress;
  Service service;
  Task stale;
};
using RT = RestoredTables;

TEST_CASE("a task from after the backup is adopted if it fits its service") {
  const struct {
    const char* name;
    std::function<void(RT&, Task&)> change;
    bool is_adopted;
  } cases[] = {
      {"the same specification", [](RT&, Task&) {}, true},
      {"the address of a task that has ended since",
       [](RT& restored, Task& task) { task.addresses = restored.stale.addresses; }, true},
      {"a later service", [](RT&, Task& task) { task.service_id = ServiceId{{4, 2}}; }, false},
      {"no slot", [](RT&, Task& task) { task.slot = 0; }, false},
      {"an address outside the network", [](RT&, Task& task) { task.addresses[0].address = 1; },
       false},
      {"another network", [](RT&, Task& task) { task.addresses[0].network = NetworkId{{3, 2}}; },
       false},
      {"the address of a node",
       [](RT& restored, Task& task) {
         task.addresses = {restored.draft.node(RT::kFresh)->network_address};
       },
       false},
      {"the address of a task that still runs",
       [](RT& restored, Task& task) {
         restored.report(RT::kOld, {restored.stale});
         task.addresses = restored.stale.addresses;
       },
       false},
      {"a second report", [](RT& restored, Task&) { restored.report(RT::kOther, {}); }, false}};
  for (const auto& one : cases) {
    CAPTURE(one.name);
    RT restored(false);
    Task later = restored.task(2, 6);
    one.change(restored, later);
    restored.report(RT::kOther, {later});
    CHECK_FALSE(restored.draft.node(RT::kOther)->is_unconfirmed);
    CHECK(restored.should_run(later) == one.is_adopted);
    CHECK(restored.should_run(restored.stale) != one.is_adopted);
  }
}

TEST_CASE("a task with a later specification is held, and the tables keep that of the backup") {
  RT restored(true);
  Task later = restored.task(2, 6);
  later.spec.own().container.image = "other";
  later.status.container.container_id = "2";
  SUBCASE("its slot is free") {
    restored.report(RT::kOld, {later}, {restored.original()});
    REQUIRE(restored.should_run(later));
    CHECK(restored.draft.task(later.id)->is_held);
    CHECK((*restored.draft.task(later.id)->spec == *restored.stale.spec));
    CHECK(restored.placement().find("another image has opened volume data") != std::string::npos);
  }
  SUBCASE("another board runs its slot") {
    restored.report(RT::kOld, {restored.stale}, {restored.original()});
    restored.report(RT::kOther, {later});
    CHECK_FALSE(restored.should_run(later));
    CHECK(restored.should_run(restored.stale));
  }
}

TEST_CASE("a task of the backup has ended if a surviving task has its host port") {
  RestoredTables rig(false, 2);
  rig.service.spec.endpoint.emplace().ports = {{"", PortProtocol::kTcp, 80, 0, PublishMode::kHost}};
  rig.draft.put(rig.service);
  Task newer = rig.task(2, 6, 2);
  newer.host_ports.at(0).published = 32'768;
  rig.stale.host_ports = newer.host_ports;
  rig.draft.put(rig.stale);
  record_survivor(rig.draft, rig.kOld, {{newer}, {rig.stale.id}, {}}, rig.prng);
  CHECK(rig.should_run(newer));
  CHECK_FALSE(rig.draft.task(rig.stale.id));
}

TEST_CASE("a task of the backup stays only if its node still has it") {
  for (const bool has_it : {true, false}) {
    RT restored(false);
    restored.report(RT::kOld, has_it ? std::vector{restored.stale} : std::vector<Task>());
    CHECK(restored.should_run(restored.stale) == has_it);
  }
}

TEST_CASE("a volume that is where the backup has it keeps its task, and is not restored") {
  RT restored(true);
  const Task later = restored.task(2, 6);
  restored.report(RT::kOld, {later}, {restored.original()});
  CHECK(restored.should_run(later));
  CHECK(restored.placement() == "old");
  CHECK(restored.target().error().message == "that board still has it");
}

TEST_CASE("the records decide between the copy of the backup and that of another board") {
  enum class Old : uint8_t { kLost, kHasNone, kHasOne, kRunsIt };
  const struct {
    const char* name;
    std::function<VolumeSummary(const RT&)> other;
    std::array<const char*, 4> placements;  // by Old; empty: the user must choose
  } cases[] = {
      {"a descendant", &RT::descendant, {"other", "other", "other", "other"}},
      {"an ancestor",
       [](const RT& rig) { return rig.copy({1, {}, false}); },
       {"old", nullptr, "old", "old"}},
      {"a diverged copy",
       [](const RT& rig) { return rig.copy({1, {12}, true}); },
       {"", "", "", "old"}},
      {"new data for the slot", [](const RT& rig) { return rig.stranger(); }, {"", "", "", "old"}},
      {"a copy without a record",
       [](const RT&) { return VolumeSummary{"data", WallTime{200}}; },
       {"", "", "", "old"}}};
  for (const auto& one : cases) {
    for (const Old old : {Old::kLost, Old::kHasNone, Old::kHasOne, Old::kRunsIt}) {
      CAPTURE(one.name);
      CAPTURE(static_cast<int>(old));
      RT restored(true);
      if (old == Old::kHasNone) restored.report(RT::kOld, {});
      if (old == Old::kHasOne) restored.report(RT::kOld, {}, {restored.original()});
      if (old == Old::kRunsIt) restored.report(RT::kOld, {restored.stale}, {restored.original()});
      const Task later = restored.task(2, 6);
      restored.report(RT::kOther, {later}, {one.other(restored)});
      const char* const expected = one.placements.at(static_cast<size_t>(old));
      const std::string placement = restored.placement();
      CHECK(restored.should_run(later) == (placement == "other"));
      if (expected == nullptr) {
        CHECK(placement.find("no longer there") != std::string::npos);
      } else if (*expected != 0) {
        CHECK(placement == expected);
        CHECK(restored.is_set_aside(RT::kOther) == (placement == "old"));
        CHECK(restored.is_set_aside(RT::kOld) == (placement == "other" && old >= Old::kHasOne));
      } else {
        CHECK(placement.find("the copy on old, run `edgeswarm volume abandon data --node other`") !=
              std::string::npos);
        CHECK(placement.find("the copy on other, run `edgeswarm volume abandon data --node old`") !=
              std::string::npos);
        CHECK_FALSE(restored.should_run(restored.stale));
        CHECK_FALSE(restored.target().ok());
        restored.release("old");
        CHECK(restored.placement() == "other");
      }
    }
  }
}

TEST_CASE("the old owner is set aside if it reports after its descendant") {
  RT restored(true);
  restored.report(RT::kOther, {}, {restored.descendant()});
  restored.report(RT::kOld, {restored.stale}, {restored.original(9)});
  CHECK(restored.placement() == "other");
  CHECK(restored.is_set_aside(RT::kOld));
  CHECK_FALSE(restored.should_run(restored.stale));
}

TEST_CASE("a descendant does not win on a board that the constraints exclude") {
  RT restored(true);
  restored.service.spec.task.own().placement.constraints = {"node.hostname!=other"};
  restored.draft.put(restored.service);
  restored.report(RT::kOld, {}, {restored.original()});
  restored.report(RT::kOther, {}, {restored.descendant()});
  CHECK(restored.placement().find("has two copies since the restore") != std::string::npos);
}

TEST_CASE("the backup replaces a volume whose card has gone back in time") {
  RT restored(true);
  restored.report(RT::kOld, {}, {restored.original(4)});
  CHECK((restored.target()->step == RestoreStep::kReplace && restored.target()->node == RT::kOld));
}

TEST_CASE("a volume that its owner no longer has is not created empty") {
  RT restored(true);
  restored.report(RT::kOld, {});
  record_inventory(restored.draft, RT::kOld, {}, restored.prng);
  CHECK(restored.placement().find("is no longer there") != std::string::npos);
  CHECK(finish_restore(restored.draft)->warnings.size() == 1);
}

TEST_CASE("a mirror on a surviving board goes before the backup only if it is newer") {
  const struct {
    bool is_complete;
    Lineage lineage;
    const char* outcome;
  } cases[] = {
      {true, {1, {10}, false, 6}, "promote"}, {true, {1, {11, 10}, false, 1}, "promote"},
      {true, {1, {10}, false, 5}, "import"},  {true, {1, {10}, false, 4}, "import"},
      {false, {1, {10}, false, 6}, "import"}, {true, {}, "other has a mirror that may be newer"}};
  for (const auto& one : cases) {
    RT restored(true);
    restored.report(RT::kFresh, {});
    wire::VolumeInventory inventory{
        {}, {{VolumeMirrorId{{6, 1}}, "data", one.is_complete}}, {}, true};
    inventory.mirrors[0].record.lineage = one.lineage;
    record_survivor(restored.draft, RT::kOther, {{}, {}, inventory}, restored.prng);
    const auto target = restored.target();
    const std::string outcome = !target.ok()                            ? target.error().message
                                : target->step == RestoreStep::kPromote ? "promote"
                                                                        : "import";
    CHECK_MESSAGE(outcome.starts_with(one.outcome), outcome, one.lineage.stamp);
  }
}

// Seed 4014724.
TEST_CASE("a restore promotes the mirror that it has chosen") {
  for (const uint64_t blocked_stamp : {6, 7}) {
    CAPTURE(blocked_stamp);
    RT restored(true);
    for (const NodeId node : {RT::kFresh, RT::kOther}) {
      wire::VolumeInventory inventory{{}, {{VolumeMirrorId{node.bits}, "data", true}}, {}, true};
      inventory.mirrors[0].record.lineage = {
          1, {10}, false, node == RT::kOther ? blocked_stamp : 6};
      if (node == RT::kOther) inventory.volumes = {restored.stranger(2)};
      record_survivor(restored.draft, node, {{}, {}, inventory}, restored.prng);
    }
    const auto target = restored.target();
    if (blocked_stamp == 7) {
      CHECK(target.error().message.starts_with("other has a mirror that may be newer"));
      continue;
    }
    REQUIRE((target->step == RestoreStep::kPromote));
    state::Liveness liveness;
    for (const NodeId node : {RT::kFresh, RT::kOther}) liveness.set(node, NodeState::kReady);
    size_t state_bytes = 0;
    const auto promoted = execute(PromoteVolume{"data", "old"}, restored.draft,
                                  {liveness, {}, restored.prng, state_bytes});
    CHECK(promoted.value().id == target->node.to_string());
  }
}

// Seed 4030444.
TEST_CASE("a restore does not wait for an import that a newer copy has displaced") {
  RT restored(true);
  restored.report(RT::kOld, {});
  VolumeSummary imported = restored.copy(RT::saved_lineage(), 1, WallTime{900});
  record_inventory(restored.draft, RT::kOld, {imported}, restored.prng);
  restored.report(RT::kOther, {}, {restored.descendant()});
  REQUIRE(restored.is_set_aside(RT::kOld));
  const auto row = state::copy_on(restored.draft, "data", RT::kOld);
  imported.name = set_aside_name(*row);
  imported.set_aside = row->set_aside;
  record_inventory(restored.draft, RT::kOld, {imported}, restored.prng);
  REQUIRE_FALSE(state::copy_on(restored.draft, "data", RT::kOld));
  size_t state_bytes = 0;
  const auto bound = execute(RestoreVolume{"data", RT::kOld, RT::kOld}, restored.draft,
                             {{}, {}, restored.prng, state_bytes});
  CHECK(bound.error().code == Errc::kConflict);
}

TEST_CASE("a mirror from after the backup is left to be set aside when the old owner returns") {
  RT restored(true);
  const wire::VolumeInventory inventory{{}, {{VolumeMirrorId{{6, 1}}, "data", true}}, {}, true};
  record_survivor(restored.draft, RT::kOther, {{}, {}, inventory}, restored.prng);
  REQUIRE(state::copy_on(restored.draft, "data", RT::kOld)->mirrors.size() == 1);
  restored.report(RT::kOld, {}, {restored.original()});
  CHECK(state::copy_on(restored.draft, "data", RT::kOld)->mirrors.empty());
}

TEST_CASE("a task on a copy that was abandoned after the restore is not adopted") {
  RT restored(true);
  restored.release("old");
  const Task late = restored.task(2, 6);
  restored.report(RT::kOld, {late}, {restored.original()});
  CHECK_FALSE(restored.should_run(late));
}

TEST_CASE("a restore that is interrupted after an import continues with that copy") {
  RT restored(true);
  restored.report(RT::kFresh, {});
  record_inventory(restored.draft, RT::kFresh, {{"data", WallTime{900}}}, restored.prng);
  CHECK((restored.target().value_or({}).node == RT::kFresh));
}

TEST_CASE("a volume goes to the board with its old name, to another with room, or waits") {
  RT restored(true);
  restored.report(RT::kFresh, {});
  CHECK((restored.target()->node == RT::kFresh));
  CHECK(restored.target({{RT::kFresh, 29}})->wait_reason == "fresh has no room for 20MB");
  REQUIRE(finish_restore(restored.draft).ok());
  restored.join_as_old(RT::kNew);
  CHECK((restored.target()->node == RT::kNew));
  // That board may be as full as the old one was.
  CHECK((restored.target({{RT::kNew, 29}})->node == RT::kNew));
  CHECK((restored.target({{RT::kNew, 21}})->node == RT::kFresh));
}

TEST_CASE("a volume waits for a board on which its service may run") {
  RT restored(true);
  restored.report(RT::kFresh, {});
  restored.service.spec.task.own().placement.constraints = {"node.labels.disk==ssd"};
  restored.draft.put(restored.service);
  CHECK(restored.target()->node.empty());
  CHECK(restored.target()->wait_reason == "fresh does not meet the constraints of service db");
}

TEST_CASE("a name brings the labels of a lost board, but not its place among the managers") {
  RT restored(true);
  const ReplaceLostNode command{
      RT::kOld, "old", {{"disk", "ssd"}, {kManagerCandidateLabel, "true"}}};
  CHECK(replace_lost_node(command, restored.draft).error().code == Errc::kNotFound);
  restored.join_as_old(RT::kNew);
  CHECK(restored.draft.node(RT::kNew)->description.hostname != "old");
  SUBCASE("one board has it") {
    REQUIRE(replace_lost_node(command, restored.draft).ok());
    const Node& node = *restored.draft.node(RT::kNew);
    CHECK(node.description.hostname == "old");
    CHECK((node.spec.labels == Labels{{"disk", "ssd"}}));
    CHECK((node.spec.role == NodeRole::kWorker));
    CHECK(restored.draft.node(RT::kOld)->description.hostname != "old");
  }
  SUBCASE("two boards claim it") {
    restored.join_as_old(NodeId{{1, 5}});
    CHECK_FALSE(replace_lost_node(command, restored.draft).ok());
  }
  SUBCASE("the old board has survived") {
    restored.report(RT::kOld, {});
    CHECK_FALSE(replace_lost_node(command, restored.draft).ok());
  }
}

TEST_CASE("the copy of another replica is no rival") {
  RT restored(true, 2);
  const Task second = restored.task(2, 6, 2);
  restored.report(RT::kOther, {second}, {restored.stranger(2)});
  CHECK(restored.should_run(second));
  CHECK(restored.placement() == "old");
}

TEST_CASE("a slot that has moved to the bound copy of another replica waits for a decision") {
  RT restored(true, 2);
  Task second = restored.task(2, 6, 2);
  second.node_id = RT::kOther;
  volumes::bind_volumes(restored.draft, restored.service, second);
  record_inventory(restored.draft, RT::kOther, {restored.stranger(2)}, restored.prng);
  const Task first = restored.task(3, 7);
  restored.report(RT::kOther, {first}, {restored.stranger(1)});
  CHECK_FALSE(restored.should_run(first));
  CHECK(restored.placement().find("has two copies since the restore") != std::string::npos);
  restored.release("old");
  CHECK(restored.placement() == "other");
}

TEST_CASE("a task that is not adopted binds no copy on a node where its service may not run") {
  RT restored(true, 2);
  restored.service.spec.task.own().placement.constraints = {"node.hostname!=other"};
  restored.draft.put(restored.service);
  restored.report(RT::kOther, {restored.task(2, 6, 2)}, {restored.stranger(2)});
  CHECK((state::copy_on(restored.draft, "data", RT::kOther)->state == CopyState::kUnbound));
}

TEST_CASE("the original displaces restored data only until a task has opened that") {
  for (const bool is_opened : {false, true}) {
    for (const bool has_joined_again : {false, true}) {
      CAPTURE(is_opened);
      CAPTURE(has_joined_again);
      RT restored(true);
      restored.restore_data_to_fresh();
      CHECK(restored.placement() == "fresh");
      CHECK(finish_restore(restored.draft)->warnings.empty());
      Task running = restored.task(2, 6);
      running.node_id = RT::kFresh;
      if (!is_opened) running.status.state = TaskState::kPreparing;
      restored.draft.put(running);
      confirm_if_in_use(restored.draft, *state::copy_on(restored.draft, "data", RT::kFresh));

      restored.report(RT::kOther, {});
      if (has_joined_again)
        record_inventory(restored.draft, RT::kOther, {restored.original()}, restored.prng);
      else
        restored.report(RT::kOld, {restored.stale}, {restored.original()});
      CHECK(restored.should_run(running) == is_opened);
      CHECK(restored.placement() == (is_opened ? "fresh" : has_joined_again ? "other" : "old"));
      CHECK(restored.is_set_aside(!is_opened         ? RT::kFresh
                                  : has_joined_again ? RT::kOther
                                                     : RT::kOld));
    }
  }
}

// Seed 2029092.
TEST_CASE("a volume that has moved since displaces a backup from before its first pass") {
  for (const uint64_t stamp : {0, 5}) {
    CAPTURE(stamp);
    RT restored(true);
    restored.restore_data_to_fresh();
    VolumeCopy imported = *state::copy_on(restored.draft, "data", RT::kFresh);
    imported.lineage.stamp = 0;
    restored.draft.put(imported);
    restored.report(RT::kOther, {}, {restored.copy({1, {10}, false, stamp})});
    CHECK(restored.placement() == (stamp == 0 ? "fresh" : "other"));
    CHECK(restored.is_set_aside(stamp == 0 ? RT::kOther : RT::kFresh));
  }
}

TEST_CASE("a restore on the board that had a volume uses that volume") {
  RT restored(true);
  restored.report(RT::kFresh, {}, {restored.original()});
  CHECK(restored.placement() == "fresh");
  CHECK_FALSE(restored.target().ok());
}

TEST_CASE("only a restored cluster admits an unknown node, and never a removed one") {
  Cluster cluster;
  CHECK_FALSE(may_have_joined_after_backup(cluster, RT::kOld));
  cluster.restored_at = WallTime{1};
  cluster.removed_nodes = {RT::kOther};
  CHECK(may_have_joined_after_backup(cluster, RT::kOld));
  CHECK_FALSE(may_have_joined_after_backup(cluster, RT::kOther));
  cluster.removed_nodes.resize(kMaxRemovedNodes);
  CHECK_FALSE(may_have_joined_after_backup(cluster, RT::kOld));
}

}  // namespace
}  // namespace es::orchestrator
