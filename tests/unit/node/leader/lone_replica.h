#pragma once
// LoneReplica: the replica of an only manager, for tests of the leader and its components. Its
// tables have one worker with one task. The test acts as the disk and the clock.

#include <doctest.h>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/node/leader/completion.h"
#include "core/node/leader/node_liveness.h"
#include "core/node/leader/write_limit.h"
#include "core/node/manager/replica.h"

namespace es::node::lone {

constexpr NodeId kSelf{{1, 1}};
constexpr NodeId kWorker{{1, 2}};
constexpr TaskId kTask{{3, 1}};

inline ports::Loaded first_disk() {
  Cluster cluster;
  cluster.feature_level = kFeatureLevel;
  cluster.id = ClusterId{{9, 9}};
  cluster.next_raft_id = 2;
  cluster.join_secrets = {std::string(16, 'w'), std::string(16, 'm')};
  es::Node self;
  self.id = kSelf;
  self.spec.role = NodeRole::kManager;
  self.certificate_role = NodeRole::kManager;
  self.manager = ManagerInfo{1};
  self.address = {"10.0.0.1", 2377};
  es::Node worker;
  worker.id = kWorker;
  worker.description.hostname = "w";
  Service service;
  service.id = ServiceId{{2, 1}};
  service.spec.name = "web";
  service.spec.mode.replicated = ReplicatedMode{1};
  Task task;
  task.id = kTask;
  task.service_id = service.id;
  task.slot = 1;
  task.node_id = kWorker;
  task.status.state = TaskState::kAssigned;
  task.desired_state = TaskState::kRunning;
  const ports::Batch batch = Replica::first_batch(
      1, state::Change{{kSelf, 1}, WallTime{1}, {cluster, self, worker, service, task}});
  ports::Loaded loaded;
  loaded.snapshot = batch.snapshot;
  loaded.hard_state = *batch.hard_state;
  return loaded;
}

struct LoneReplica {
  Instant now{0};
  Prng prng{5};
  Effects out;
  WriteQueue writes;
  Completions completions;
  std::deque<Message> sent;  // to any node
  std::unique_ptr<Replica> replica;
  NodeLiveness liveness{kSelf};
  WriteLimit write_limit;
  std::function<void(Step&, const ReplicaOutput&)> on_output;  // the code under test

  LoneReplica() {
    auto started = Replica::start(1, 7, first_disk());
    REQUIRE(started.ok());
    replica = std::move(started).value();
    complete_writes();
    REQUIRE(replica->leads());
    for (const NodeId node : {kSelf, kWorker}) liveness.admit(now, node);
  }

  template <class Action>
  void in_step(Action action) {
    Step step{now, WallTime{1}, kSelf, prng, out, {}};
    action(step);
    for (Message& message : step.to_self) sent.push_back(std::move(message));
    std::erase_if(out.list, [&](const Effect& effect) {
      const auto* send = std::get_if<SendMessage>(&effect);
      if (send != nullptr) sent.push_back(send->message);
      return send != nullptr;
    });
  }
  void pump() {
    in_step([&](Step& step) {
      replica->tick(now);
      do {
        const ReplicaOutput output = replica->pump(step, writes);
        if (on_output) on_output(step, output);
      } while (replica->raft().has_output());
      writes.advance(step);
    });
  }
  // Completes all writes at once.
  void complete_writes() {
    for (bool again = true; again;) {
      pump();
      again = false;
      for (Effect& effect : std::exchange(out.list, {})) {
        if (auto* persist = std::get_if<Persist>(&effect)) {
          for (const WriteQueue::Completion& done : writes.done(now, persist->id, {})) {
            for (const uint64_t batch : done.raft_batches) replica->write_done(batch, done.status);
          }
          again = true;
        }
      }
    }
  }
  void pass(Duration time) {
    now = now + time;
    complete_writes();
  }

  // Changes the worker in the log. The leader does not know this yet when it makes its next batch.
  void write_before_it(const std::string& label) {
    es::Node node = *replica->tables().node(kWorker);
    node.spec.labels[label] = "1";
    REQUIRE(replica->propose({{kSelf, 1}, WallTime{2}, {node}}).ok());
  }
  // Lets a component add its work to a new draft, and returns that. complete() ends the batch.
  template <class Component>
  state::Draft process(Component& component) {
    state::Draft draft(replica->tables());
    in_step([&](Step& step) { component.process(step, draft, completions); });
    return draft;
  }
  void complete(const Status& outcome = {}) {
    in_step([&](Step& step) {
      for (const Completion& one : std::exchange(completions, {})) one.done(step, outcome);
    });
  }
  void commit(state::Draft& draft) {
    REQUIRE(replica->propose({{kSelf, 1}, WallTime{2}, draft.take_actions()}).ok());
    complete_writes();
  }
  // Removes the messages of one kind from `sent`, and returns them.
  template <class Kind>
  std::vector<Kind> take() {
    std::vector<Kind> found;
    std::erase_if(sent, [&](const Message& message) {
      const auto* one = std::get_if<Kind>(&message.body);
      if (one != nullptr) found.push_back(*one);
      return one != nullptr;
    });
    return found;
  }
};

}  // namespace es::node::lone
