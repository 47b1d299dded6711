// A stop-first update to a pinned image keeps the old task until the new one has that image.

#include "doctest.h"
#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator {

namespace {

// Each of two nodes runs one task, and the update of the first one waits for its image.
struct SlowUpdate {
  const std::string image = "app:2@sha256:" + std::string(64, '2');
  SmallCluster cluster;

  explicit SlowUpdate(bool is_global, FailureAction action = FailureAction::kPause,
                      int64_t memory_bytes = 0) {
    for (const char* name : {"n1", "n2"}) cluster.add_node(name);
    ServiceSpec spec = spec_of("web", 2);
    if (is_global) {
      spec.mode.replicated.reset();
      spec.mode.global.emplace();
    }
    spec.update.emplace().parallelism = 1;
    spec.update->failure_action = action;
    spec.task.own().resources.reservations.memory_bytes = memory_bytes;
    cluster.create(spec);
    cluster.run(seconds(1));
    cluster.never_arrives[image] = true;
    cluster.update("web", [&](ServiceSpec& next) { next.task.own().container.image = image; });
    run(seconds(10));
  }

  std::vector<Task> tasks_of(const std::string& wanted, TaskState state) const {
    std::vector<Task> all = cluster.tasks("web");
    std::erase_if(all, [&](const Task& task) {
      return task.spec->container.image != wanted || task.status.state != state;
    });
    return all;
  }
  size_t running(const std::string& wanted) const {
    return tasks_of(wanted, TaskState::kRunning).size();
  }
  Task successor() const { return tasks_of(image, TaskState::kAssigned).at(0); }
  UpdateState state() const { return cluster.service("web").update_status->state; }

  void run(Duration time) {
    for (const Instant end = cluster.now() + time; cluster.now() < end;) {
      cluster.run(milliseconds(50));
      REQUIRE(running("v1") + running(image) <= 2);
    }
  }
  void expect_completion() {
    cluster.never_arrives.clear();
    run(seconds(20));
    CHECK(running(image) == 2);
    CHECK(cluster.running_on("web", "n1") == 1);
    CHECK(state() == UpdateState::kCompleted);
  }
};

}  // namespace

TEST_CASE("prefetch: the old task runs until the image is there, also under a new leader") {
  for (const bool is_global : {false, true}) {
    CAPTURE(is_global);
    SlowUpdate update(is_global);
    update.cluster.change_leader();
    update.run(seconds(70));
    CHECK(update.running("v1") == 2);
    update.cluster.stop_time = seconds(1);
    update.expect_completion();
  }
}

TEST_CASE("prefetch: an image that cannot be fetched stops no task") {
  for (const bool is_global : {false, true}) {
    for (const FailureAction action : {FailureAction::kPause, FailureAction::kRollback}) {
      CAPTURE(is_global);
      SlowUpdate update(is_global, action);
      update.cluster.observe(update.successor().id, TaskState::kRejected);
      update.run(seconds(20));
      CHECK(update.running("v1") == 2);
      CHECK(update.cluster.tasks("web").size() == 3);
      CHECK(update.state() == (action == FailureAction::kPause ? UpdateState::kPaused
                                                               : UpdateState::kRollbackCompleted));
    }
  }
}

TEST_CASE("prefetch: an old task that ends gets no second successor") {
  for (const bool is_global : {false, true}) {
    CAPTURE(is_global);
    SlowUpdate update(is_global);
    for (const Task& old : update.tasks_of("v1", TaskState::kRunning)) {
      // The spread does not count the old task, so its successor is on its node.
      if (old.node_id == update.successor().node_id) {
        CHECK(old.slot == update.successor().slot);
        update.cluster.observe(old.id, TaskState::kFailed);
      }
    }
    CHECK(update.cluster.tasks("web").size() == 3);
    update.expect_completion();
  }
}

TEST_CASE("prefetch: the old task stops if the failure is tolerated") {
  SlowUpdate update(false, FailureAction::kContinue);
  update.cluster.observe(update.successor().id, TaskState::kRejected);
  update.run(seconds(1));
  CHECK(update.running("v1") == 1);
  update.expect_completion();
}

TEST_CASE("prefetch: the old task stops at once if the new one needs its memory") {
  SlowUpdate update(false, FailureAction::kPause, 600 * kMiB);
  CHECK(update.running("v1") == 1);
  update.expect_completion();
}

}  // namespace es::orchestrator
