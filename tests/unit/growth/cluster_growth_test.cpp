// The leader's work for each change. An update of one service costs the same with a thousand tasks
// as with eight thousand. The control loop once looked at all tasks, which took 79 ms on a PC.

#include "core/orchestrator/control_loop.h"
#include "core/scheduler/scheduler.h"
#include "core/state/tables.h"
#include "doctest/doctest.h"
#include "tests/unit/growth/cost.h"

namespace es::growth {
namespace {

constexpr size_t kTasksOfService = 50;

// The tables of a cluster, with control loop and scheduler. Tasks with a node run. Tasks of a
// service that fits on no node wait.
struct Swarm {
  state::Tables tables;
  state::Liveness liveness;
  orchestrator::ControlLoop loop{1};
  scheduler::Scheduler scheduler;
  Prng prng{7};
  Instant now{0};

  explicit Swarm(bool has_nodes, int manager_count = 0) {
    state::Draft draft(tables);
    Cluster cluster;
    cluster.id = ClusterId::draw(prng);
    draft.put(cluster);
    // A leader runs the control loop only when the tables have their cluster.
    REQUIRE_FALSE(tables.apply(1, state::Change{{}, {}, draft.take_actions()}).refused);
    for (int i = 0; has_nodes && i < 8; ++i) {
      Node node;
      node.id = NodeId::draw(prng);
      node.description.resources.cpu_nano = 4'000'000'000;
      if (i < manager_count) {
        node.spec.role = NodeRole::kManager;
        node.manager.emplace();
      }
      draft.put(node);
      liveness.set(node.id, NodeState::kReady);
      liveness.set_has_inventory(node.id);
    }
    run_until_idle(draft);
  }

  // Does what the leader does for a batch, and again after the batch is applied.
  void run_until_idle(state::Draft& draft) {
    for (bool changed = true; changed;) {
      loop.run(draft, liveness, now, {});
      scheduler.run(draft, liveness, now, {}, loop.successors());
      changed = false;
      for (auto& actions : state::split(draft.take_actions())) {
        changed = true;
        const state::Applied applied =
            tables.apply(tables.index() + 1, state::Change{{}, {}, std::move(actions)});
        REQUIRE_FALSE(applied.refused);
        for (const state::Event& event : applied.events) {
          loop.on_event(event);
          scheduler.on_event(event);
        }
      }
    }
  }

  void create(const std::string& name, uint64_t replicas) {
    state::Draft draft(tables);
    Service service;
    service.id = ServiceId::draw(prng);
    service.spec.name = name;
    service.spec.mode.replicated = ReplicatedMode{replicas};
    service.spec.task.own().container.image = "busybox";
    draft.put(service);
    run_until_idle(draft);
    state::Draft running(tables);
    for (const auto& task : tables.tasks_of_service(service.id)) {
      if (task->status.state != TaskState::kAssigned) continue;
      Task started = *task;
      started.status.state = TaskState::kRunning;
      running.put(std::move(started));
    }
    run_until_idle(running);
  }

  // The service has a failover for its five volumes, and each has a complete mirror.
  void create_with_mirrors(const std::string& name) {
    state::Draft draft(tables);
    Service service;
    service.id = ServiceId::draw(prng);
    service.spec.name = name;
    service.spec.labels = {{kFailoverLabel, "30s"}};
    service.spec.mode.replicated = ReplicatedMode{1};
    for (int i = 0; i < 5; ++i) {
      Mount& mount = service.spec.task.own().container.mounts.emplace_back();
      mount.type = MountType::kVolume;
      mount.source = name + "-" + std::to_string(i);
      mount.target = "/" + mount.source;
    }
    draft.put(service);
    run_until_idle(draft);
    for (const bool has_mirrors : {false, true}) {
      for (const auto& known : tables.copies_with_prefix(name + "-")) {
        VolumeCopy copy = *known;
        copy.presence = CopyPresence::kPresent;
        REQUIRE(copy.mirrors.size() == has_mirrors);
        if (has_mirrors) copy.mirrors.front().is_complete = true;
        draft.put(std::move(copy));
      }
      run_until_idle(draft);
    }
    REQUIRE(tables.copies_named(name + "-0").front()->failover.state == FailoverState::kArming);
  }

  void relabel(const std::string& name) {
    state::Draft draft(tables);
    Service service = *tables.service_by_name(name);
    service.spec.labels["at"] = std::to_string(tables.index());
    draft.put(std::move(service));
    run_until_idle(draft);
  }
};

Prepare update_among(bool has_nodes) {
  return [=](size_t tasks) {
    const auto swarm = std::make_shared<Swarm>(has_nodes);
    swarm->create("probe", 1);
    for (size_t i = 0; i * kTasksOfService < tasks; ++i)
      swarm->create("s" + std::to_string(i), kTasksOfService);
    return [swarm] {
      for (int i = 0; i < 100; ++i) swarm->relabel("probe");
    };
  };
}

TEST_CASE("slow: an update of one service among others") {
  check_constant("whose tasks wait", 1'000, 3, update_among(false));
  check_constant("whose tasks run", 1'000, 3, update_among(true));
}

TEST_CASE("slow: a label among mirrored volumes") {
  check_growth("with a failover", 40, 2, [](size_t volumes) {
    const auto swarm = std::make_shared<Swarm>(true, 3);
    for (size_t i = 0; 5 * i < volumes; ++i) swarm->create_with_mirrors("s" + std::to_string(i));
    return [swarm] {
      for (int i = 0; i < 3; ++i) swarm->relabel("s0");
    };
  });
}

}  // namespace
}  // namespace es::growth
