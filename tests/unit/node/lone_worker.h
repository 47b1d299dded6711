#pragma once
// Worker: a worker without a driver, and the manager that it talks to. The test does everything
// else.

#include <doctest.h>

#include <memory>
#include <set>
#include <vector>

#include "core/node/local_node.h"

namespace es::node {

struct Worker {
  Worker() {
    Prng prng(5);
    membership.cluster = ClusterId::draw(prng);
    membership.node = NodeId::draw(prng);
    manager = {NodeId::draw(prng), 1, {"10.0.0.1", 2377}};
    membership.address = {"10.0.0.2", 2377};
    membership.managers = {manager};
    membership.gossip_keys = {std::string(16, 'k')};
    start(membership);
  }

  // Starts the node with this membership on its disk, and completes its first writes.
  void start(const wire::Membership& known) {
    ports::Loaded loaded;
    for (const auto& [name, value] : LocalNode::joined(known).records)
      loaded.records[name] = *value;
    LocalNodeOptions options;
    options.address = membership.address;
    options.seed = 9;
    auto started = LocalNode::start(options, now, WallTime{1}, loaded, {});
    REQUIRE(started.ok());
    node = std::move(started).value();
    step(Tick{});
    complete_writes();
  }

  // Completes all pending writes.
  void complete_writes() {
    while (!writes.empty()) {
      const uint64_t id = writes.front().id;
      writes.erase(writes.begin());
      step(Persisted{id, {}});
    }
  }

  void step(EventBody body) {
    Effects out;
    now = now + milliseconds(10);
    node->step({now, WallTime{1}, std::move(body)}, out);
    for (Effect& effect : out.list) {
      if (auto* sent = std::get_if<SendMessage>(&effect)) {
        registers += std::holds_alternative<wire::Register>(sent->message.body);
        ++messages;
        if (auto* report = std::get_if<wire::StatusReport>(&sent->message.body))
          reports.push_back(std::move(*report));
        if (const auto* ack = std::get_if<wire::AssignmentsAck>(&sent->message.body))
          acks.push_back(*ack);
      } else if (auto* persist = std::get_if<Persist>(&effect)) {
        writes.push_back(std::move(*persist));
      } else if (auto* datagram = std::get_if<SendDatagram>(&effect)) {
        gossiped_to.insert(datagram->to);
      } else if (std::holds_alternative<ReopenStore>(effect)) {
        ++reopens;
      } else if (auto* line = std::get_if<Log>(&effect)) {
        lines.push_back(format_log_record(line->record));
      }
    }
  }
  void receive(Body body, uint64_t incarnation = 0) {
    const PeerIdentity from{membership.cluster, manager.node, NodeRole::kManager};
    step(PeerMessage{from, manager.address, {std::move(body), incarnation}});
  }
  void open(uint64_t session, NodeRole role = NodeRole::kWorker) {
    wire::SessionInfo info;
    info.role = role;
    info.raft_id = role == NodeRole::kManager ? 5 : 0;
    info.session = session;
    info.managers = {manager};
    info.gossip_keys = membership.gossip_keys;
    receive(info);
  }
  // Makes the worker a manager, up to the pending write of its new role.
  void promote(uint64_t session) {
    open(session, NodeRole::kManager);
    complete_writes();
    step(SigningRequestMade{"request"});
    receive(wire::CertificateReply{NodeRole::kManager, "certificate"});
    step(CertificateInstalled{});
    REQUIRE(writes.size() == 1);
  }
  int registers_within(Duration time) {
    registers = 0;
    for (const Instant end = now + time; now < end;) step(Tick{});
    return registers;
  }

  wire::Membership membership;
  wire::ManagerAddress manager;
  std::unique_ptr<LocalNode> node;
  Instant now{0};
  int registers = 0;
  int messages = 0;
  std::vector<wire::StatusReport> reports;
  std::vector<wire::AssignmentsAck> acks;
  std::vector<Persist> writes;  // pending
  int reopens = 0;
  std::set<SocketAddress> gossiped_to;  // addresses that its gossip sent to
  std::vector<std::string> lines;
};

}  // namespace es::node
