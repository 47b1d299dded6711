#pragma once
// ReleaseWorkload: during the faults of a run, a client that never waits submits good and bad edits of
// a drawn stack, and rolls it back. Afterwards it waits for each release, and checks the promises of
// docs/guide/run/deploy.md#how-a-release-works. Boards lose their power in each phase.

#include <set>
#include <utility>

#include "tests/sim/cluster.h"
#include "tests/sim/drawn_stack.h"

namespace es::sim {

// Returns the image of each container of the service that serves now, as the boards know it.
std::vector<std::string> serving_images(Cluster& cluster, const std::string& service);

class ReleaseWorkload {
 public:
  ReleaseWorkload(Cluster& cluster, uint64_t seed)
      : cluster_(cluster), prng_(seed), stack_(cluster.world().script, prng_.next()) {}

  // Call this before the faults. Runs until the first release has succeeded.
  void start();
  // Call this once a second during the faults.
  void step();
  // Returns true while a release is under way, and does not say what it waits for.
  bool is_busy();
  // Returns true if the release awaits the next crash of a task that has a long restart delay by now.
  bool awaits_backoff();
  // Call this before the operator gives up lost data. A service that has waited for its data until its
  // trial was over could not fail that trial.
  void note_untried_services();
  // Call this when the cluster has converged. Checks the outcome, and then `count` more releases, the last
  // of which loses its leader or the whole site, and one that cannot be placed. Returns what is wrong;
  // empty: nothing.
  std::string finish(int count);

 private:
  struct Container {
    const ScriptedRuntime* board = nullptr;
    TaskId task;
    std::string slot;  // "app3.1"
    std::string program;
    uint64_t version = 0;
    std::string volume;
    bool has_written = true;
  };

  orchestrator::Command draw_command();
  void on_start(const ScriptedRuntime& board, const ports::ContainerConfig& config);
  void cut_power();
  state::Ref<StackRelease> newest();
  bool waits_for_data(const Service& service);
  bool is_broken(const std::string& name);
  std::string describe();
  // These return what is wrong.
  std::string settle();
  std::string check_services();
  std::string check_verdicts();
  std::string check_waiting_release();
  std::string check_outcome(const state::Tables& before);
  std::string check_starts(const state::Tables& before, size_t first_container);

  Cluster& cluster_;
  Prng prng_;
  DrawnStack stack_;
  uint64_t request_count_ = 0;
  // The owner may have asked to go back from the versions up to this one.
  uint64_t rolled_back_until_ = 0;
  std::vector<Container> containers_;                   // All that the stack has started, in order.
  std::set<std::pair<uint64_t, std::string>> untried_;  // numbers of releases, and their services
  std::string violation_;
};

}  // namespace es::sim
