#pragma once
// SmallCluster: the tables, the control loop and the scheduler in virtual time, with small fake
// agents instead of nodes. There is no Raft and no network: changes apply at once.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/control_loop.h"
#include "core/scheduler/scheduler.h"
#include "core/state/tables.h"

namespace es::orchestrator {

constexpr int64_t kGiB = int64_t{1} << 30;
constexpr int64_t kMiB = int64_t{1} << 20;

class SmallCluster {
 public:
  SmallCluster();

  // The node is ready at once.
  NodeId add_node(const std::string& name, int64_t memory_bytes = kGiB, Labels labels = {});
  Node node(const std::string& name) const;
  void set_state(const std::string& name, NodeState state);
  void set_availability(const std::string& name, NodeAvailability availability);
  void change_node(const std::string& name, const std::function<void(Node&)>& edit);
  void change_cluster(const std::function<void(Cluster&)>& edit);

  Result<CommandResult> execute(const Command& command);
  size_t state_bytes = 0;  // the size of the tables that the next command sees
  // These functions fail the test if the command is refused.
  void create(const ServiceSpec& spec);
  void update(const std::string& name, const std::function<void(ServiceSpec&)>& edit);
  void scale(const std::string& name, uint64_t replicas);
  Service service(const std::string& name) const;

  // Runs in steps of 50 ms. After every change it runs the control loop until it proposes nothing
  // more.
  void run(Duration time);
  // A new leader: the loop and the scheduler lose everything that they remembered.
  void change_leader();
  // Ends the running task of that slot.
  void end_task(const std::string& service, uint64_t slot, TaskState state = TaskState::kFailed);
  void observe(TaskId task, TaskState state);

  std::vector<Task> tasks(const std::string& service) const;    // all tasks, sorted by slot and age
  std::vector<Task> running(const std::string& service) const;  // those that run and should run
  size_t running_on(const std::string& service, const std::string& node) const;
  std::vector<uint64_t> slots(const std::string& service) const;
  Task newest(const std::string& service, uint64_t slot) const;

  // How and when the tasks of an image end by themselves.
  struct Ending {
    Duration after;
    TaskState state = TaskState::kFailed;
  };
  std::map<std::string, Ending> endings;
  std::map<std::string, bool> never_starts;
  std::map<std::string, bool> never_arrives;  // its tasks stay assigned
  Duration stop_time;                         // how long a task takes to stop

  const state::Tables& tables() const { return tables_; }
  Instant now() const { return now_; }
  uint64_t changes() const { return index_; }

 private:
  void run_until_idle();
  bool propose(state::Draft& draft);
  bool step_agents();
  state::Ref<Node> find_node(const std::string& name) const;

  state::Tables tables_;
  state::Liveness liveness_;
  Prng prng_{7};
  uint64_t index_ = 0;
  Instant now_{seconds(1000).ns};
  std::unique_ptr<ControlLoop> loop_;
  std::unique_ptr<scheduler::Scheduler> scheduler_;
  Instant wake_ = kNever;
  std::map<TaskId, Instant> since_;     // when the task last changed its state
  std::set<NodeId> shrunk_nodes_;       // nodes that lost resources since they were added
  std::map<TaskId, Instant> stopping_;  // when the agent began to stop the task
};

// A replicated service of one image.
ServiceSpec spec_of(const std::string& name, uint64_t replicas = 1);

}  // namespace es::orchestrator
