#pragma once
// NodeParts: the components that others refer to, without a LocalNode. The cluster has a manager
// and a worker; these are the parts of one of them. The test routes, and acts as disk and clock.

#include <doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/node/lan.h"

namespace es::node {

struct NodeParts {
  static constexpr uint64_t kIncarnation = 50;
  static constexpr uint64_t kFirstSession = uint64_t{3} << 32 | 1;  // of term 3

  static wire::ManagerAddress first_manager() { return {kManagerNode, 1, {"10.0.0.1", 2377}}; }
  static wire::Membership record_of(NodeRole role) {
    const bool is_manager = role == NodeRole::kManager;
    wire::Membership record;
    record.cluster = kCluster;
    record.node = is_manager ? kManagerNode : kWorkerNode;
    record.role = role;
    record.raft_id = is_manager ? 1 : 0;
    record.address = {is_manager ? "10.0.0.1" : "10.0.0.2", 2377};
    record.managers = {first_manager()};
    return record;
  }
  static gossip::Options gossip_of(const wire::Membership& record) {
    gossip::Options made;
    made.self = record.node;
    made.cluster = record.cluster;
    made.address = {record.address.ip, 7946};
    return made;
  }
  static ports::Loaded first_log() {
    es::Cluster cluster;
    cluster.feature_level = kFeatureLevel;
    cluster.id = kCluster;
    cluster.gossip_keys = {std::string(16, 'k')};
    cluster.next_raft_id = 2;
    es::Node first;
    first.id = kManagerNode;
    first.spec.role = first.certificate_role = NodeRole::kManager;
    first.manager = ManagerInfo{1};
    es::Node second;
    second.id = kWorkerNode;
    const ports::Batch batch =
        Replica::first_batch(1, {{kManagerNode, 1}, WallTime{1}, {cluster, first, second}});
    ports::Loaded loaded;
    loaded.snapshot = batch.snapshot;
    loaded.hard_state = *batch.hard_state;
    return loaded;
  }
  // What the manager sends to the worker.
  static wire::SessionInfo session_info() {
    wire::SessionInfo info;
    info.session = kFirstSession;
    info.managers = {first_manager()};
    return info;
  }

  // A manager leads afterwards.
  explicit NodeParts(NodeRole role = NodeRole::kWorker)
      : membership(record_of(role), {0, kIncarnation}, 1, writes) {
    REQUIRE(manager.start(first_log()).ok());
    run_manager();
  }

  void wait(Duration time) { step.now = step.now + time; }
  void open_session() {
    REQUIRE(session.receive(step, kManagerNode, session_info()) ==
            AgentSession::InfoResult::kOpened);
  }
  // Removes the effects of one kind, and returns them.
  template <class Kind>
  std::vector<Kind> take() {
    std::vector<Kind> found;
    for (const Effect& effect : out.list) {
      if (const auto* one = std::get_if<Kind>(&effect)) found.push_back(*one);
    }
    std::erase_if(out.list, [](const Effect& one) { return std::holds_alternative<Kind>(one); });
    return found;
  }
  // Removes all messages, and returns those of one kind.
  template <class Kind>
  std::vector<Kind> take_sent() {
    std::vector<Kind> found;
    for (const SendMessage& sent : take<SendMessage>()) {
      if (const auto* one = std::get_if<Kind>(&sent.message.body)) found.push_back(*one);
    }
    return found;
  }
  // Returns how many log records contain `words`.
  int logged(const std::string& words) const {
    return static_cast<int>(std::ranges::count_if(out.list, [&](const Effect& effect) {
      const auto* line = std::get_if<Log>(&effect);
      return line != nullptr && format_log_record(line->record).find(words) != std::string::npos;
    }));
  }
  // Finishes the writes that the store can take now, and returns them.
  std::vector<Persist> finish_writes(const Status& status = {}) {
    disk.advance(step);
    std::vector<Persist> finished = take<Persist>();
    for (const Persist& write : finished) {
      for (const WriteQueue::Completion& done : disk.write_done(step, write.id, status)) {
        for (const uint64_t batch : done.raft_batches)
          manager.replica()->write_done(batch, done.status);
      }
    }
    return finished;
  }
  // Runs the manager until it writes nothing more.
  void run_manager() {
    do {
      manager.advance(step, session.link());
    } while (!finish_writes().empty());
  }

  LocalNodeOptions options;
  Prng prng{1};
  WriteQueue writes;
  DiskMonitor disk{writes};
  LocalMembership membership;
  Effects out;
  Step step{
      Instant{} + seconds(1), WallTime{1}, membership.record().node, prng, out, {}, kIncarnation};
  gossip::Gossip members{gossip_of(membership.record()), step.now};
  agent::Agent tasks{options.description};
  AgentSession session{options, membership, writes, disk, tasks};
  Manager manager{options, prng, membership, writes, disk, members};
};

}  // namespace es::node
