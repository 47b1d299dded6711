#pragma once
// FakeCluster: three managers and two workers without a network. Tables, commands, control loop and
// scheduler are real; fake agents make every task run at the next tick. The API under test runs on
// the first manager.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/orchestrator/control_loop.h"
#include "core/scheduler/scheduler.h"
#include "core/state/liveness.h"
#include "tests/unit/api/fake_backends.h"

namespace es::daemon::api {

// Nothing has happened, and every receiver takes its messages.
class FakeMonitor : public MonitorBackend {
 public:
  const wire::ProblemHistory& problem_history() const override { return history; }
  void add_to_history(wire::ProblemRecord entry) override { added.push_back(std::move(entry)); }
  Status check_receiver(const AlertReceiver&) const override { return {}; }
  void test_receiver(const AlertReceiver&, Done<void> done) override { done({}); }
  void read_history(NodeId, Done<wire::ReadingsHistory> done) override {
    done(wire::ReadingsHistory());
  }

  wire::ProblemHistory history;
  std::vector<wire::ProblemRecord> added;
};

class FakeCluster : public ClusterBackend {
  state::Tables tables_;  // first: `tasks` refers to it

 public:
  FakeCluster();

  Backends backends() { return {system, host, tasks, *this, membership, storage, monitor}; }

  // One second passes: agents and the control loop work, and pending callbacks run.
  void tick();
  // Only runs the callbacks that are due.
  void deliver() { system.deliver(); }

  NodeId add_node(const std::string& hostname, NodeRole role);
  NodeId node_named(const std::string& hostname) const;
  const state::Tables& replica() const { return tables_; }

  // Writes an object to the tables, without a round of the control loop.
  template <class T>
  void put(T object) {
    state::Draft draft(tables_);
    draft.put(std::move(object));
    propose(draft);
  }

  // Tests may change these.
  FakeSystem system;
  FakeHost host;
  FakeMembership membership{system};
  FakeTasks tasks{tables_, membership.local.node};
  FakeStorage storage{system};
  FakeMonitor monitor;
  bool has_quorum = true;
  std::set<NodeId> unreachable;
  state::Liveness alive;
  std::map<std::string, std::string> failing_images;  // image -> error
  // For each slot of any service. Followed logs get `log_tail` at the next tick and then end.
  std::vector<wire::LogRecord> log;
  std::vector<wire::LogRecord> log_tail;
  std::string log_error;
  std::vector<orchestrator::Command> commands;
  std::vector<wire::LogRequest> log_requests;
  void notify(const Notification& notification) { watchers_.notify(notification); }
  size_t log_streams() const { return streams_.size(); }

  const state::Tables* tables() const override {
    return membership.local.is_manager ? &tables_ : nullptr;
  }
  NodeState liveness(NodeId node) const override { return alive.of(node); }
  std::string liveness_message(NodeId) const override { return {}; }
  void begin_path_check() override {}
  std::optional<PathCheck> path_check() const override { return PathCheck(); }
  bool is_reachable(NodeId manager) const override { return unreachable.count(manager) == 0; }
  std::string join_token(NodeRole role) const override;
  TrustInfo trust() const override { return {"-----BEGIN CERTIFICATE-----\n", "subject", "key"}; }
  void barrier(Done<void> done) override;
  Duration time_without_leader() const override { return has_quorum ? Duration() : seconds(42); }
  void open_stream(NodeId, const wire::StreamTarget&,
                   std::function<os::FileHandle(const Status&)> on_answer) override {
    on_answer(unavailable("it did not answer"));
  }
  void submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) override;
  std::unique_ptr<Subscription> watch(
      std::function<void(const Notification&)> on_notification) override;
  std::unique_ptr<LogStream> fetch_logs(NodeId node, const wire::LogRequest& request,
                                        std::function<void(wire::LogBatch)> on_batch) override;
  // All nodes that are not down answer, but know no value.
  void collect_readings(bool, Duration, Done<wire::ReadingsByNode> done) override {
    wire::ReadingsByNode replies;
    for (const auto& [id, node] : tables_.rows<Node>()) {
      if (liveness(id) != NodeState::kDown) replies[id] = {};
    }
    done(std::move(replies));
  }
  void set_clocks(const wire::SetClock&) override {}

 private:
  struct Stream;

  void propose(state::Draft& draft);
  void run_control_loop();
  void step_agents();

  Prng prng_{11};
  uint64_t index_ = 0;
  orchestrator::ControlLoop loop_{5};
  scheduler::Scheduler scheduler_;
  Watchers<Notification> watchers_;
  std::map<uint64_t, std::function<void(wire::LogBatch)>> streams_;
  uint64_t last_number_ = 0;
};

}  // namespace es::daemon::api
