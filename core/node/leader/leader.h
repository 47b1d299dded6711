#pragma once
// Leader: the work that only the leading manager does. It is created when all entries of earlier
// terms have been applied, and destroyed when the term ends. Everything it knows that is not in the
// tables is lost then.
//
// Only the leader proposes entries, one batch at a time. While a batch is being written, requests
// and reports queue up for the next one (group commit). Each batch uses one Draft, and works in a
// fixed order: observations, joins, commands, then the control loop and the scheduler. So a
// `service create`, its tasks and their nodes need only one entry and one sync, and proposals can
// never have conflicting versions.
//
// This class only routes requests to its components, and calls them in that order.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/node/leader/announcer.h"
#include "core/node/leader/certificate_issuer.h"
#include "core/node/leader/command_queue.h"
#include "core/node/leader/decision_log.h"
#include "core/node/leader/gossip_keys.h"
#include "core/node/leader/manager_reconciler.h"
#include "core/node/leader/node_liveness.h"
#include "core/node/leader/node_registrar.h"
#include "core/node/leader/proposer.h"
#include "core/node/leader/reboot_controller.h"
#include "core/node/leader/reconciler.h"
#include "core/node/leader/role_manager.h"
#include "core/node/leader/session_server.h"
#include "core/node/leader/succession.h"
#include "core/node/leader/upgrade_controller.h"

namespace es::node {

class Leader {
 public:
  // `liveness` knows the nodes in the tables, and what gossip says about them.
  Leader(Step& step, Replica& replica, NodeLiveness liveness, uint16_t gossip_port);
  // The components refer to each other.
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  // Each of these accepts a request. The reply follows once it is in the log.
  void command(Step& step, NodeId from, CommandRequest request) {
    commands_.push(step, from, std::move(request));
  }
  void join(Step& step, NodeId via, wire::JoinRequest request) {
    certificates_.join(step, via, std::move(request));
  }
  void certificate_request(Step& step, NodeId from, const wire::CertificateRequest& request) {
    certificates_.renew(step, from, request);
  }
  void register_node(Step& step, NodeId from, const wire::Register& registration);
  void survivor_report(NodeId from, wire::SurvivorReport report) {
    registrar_.survivor_report(from, std::move(report));
  }

  // Messages on a session; see SessionServer. Each returns true if the message belongs to the open
  // session with the node. `certificate`: the role in the sender's certificate.
  bool report(Step& step, NodeId from, const wire::StatusReport& report) {
    return sessions_.report(step, from, report);
  }
  bool assignments_acknowledged(Step& step, NodeId from, const wire::AssignmentsAck& ack) {
    return sessions_.acknowledged(step.now, from, ack);
  }
  bool session_check(Step& step, NodeId from, NodeRole certificate,
                     const wire::SessionCheck& check);

  void bulk_lost(Step& step, NodeId node) { sessions_.bulk_lost(step, node); }
  void peer_stalled(NodeId node) { liveness_.record_stall(node); }
  void assignments_unsent(NodeId node) { sessions_.assignments_unsent(node); }
  void certificate_signed(Step& step, const CertificateSigned& outcome) {
    certificates_.certificate_signed(step, outcome);
  }
  void leaving(NodeId from, const Leaving& message);
  void secret_drawn(Instant now, std::string secret) {
    gossip_keys_.secret_drawn(now, std::move(secret));
  }
  // Probes the session of a node that gossip begins to report dead.
  void set_gossip_state(Step& step, NodeId node, GossipState state);
  void set_link(const LinkState& link) { liveness_.set_link(link); }
  void set_extra_timeout(NodeId node, Duration extra) { liveness_.set_extra_timeout(node, extra); }
  // See RoleManager::hand_over().
  void hand_over(Step& step, const char* reason, raft::Index min_match = 0) {
    roles_.hand_over(step, reason, min_match);
  }

  uint64_t term() const { return term_; }
  bool has_disk_error(NodeId node) const { return liveness_.info_of(node).has_disk_error; }
  // Returns true if this member of Raft has replied within kPeerActivityTimeout.
  bool is_active(Instant now, raft::PeerId peer) const { return roles_.is_active(now, peer); }
  // Number of sessions that have more assignments than fit into their window.
  size_t waiting_sessions() const { return sessions_.blocked_sessions(); }
  const state::Liveness& liveness() const { return liveness_.states(); }
  const std::vector<wire::NodeStatus>& node_statuses() const { return liveness_.node_statuses(); }

  // The tables have changed.
  void applied(Step& step, const ReplicaOutput& output);
  // Proposes the collected work, unless a batch is in flight.
  void advance(Step& step);
  Instant next_deadline() const;

 private:
  void nodes_changed();
  void update_liveness(Step& step);
  bool has_work(Instant now) const;
  void begin_batch(Step& step);

  Replica& replica_;
  uint64_t term_;
  NodeLiveness liveness_;
  GossipKeys gossip_keys_;
  Reconciler reconciler_;
  DecisionLog decisions_;
  ManagerReconciler managers_;
  Succession succession_;
  UpgradeController upgrades_;
  RoleManager roles_{replica_};
  RebootController reboots_{replica_, liveness_, roles_};
  CommandQueue commands_{replica_, liveness_.states(), roles_};
  WriteLimit write_limit_;
  SessionServer sessions_{replica_, liveness_, write_limit_};
  NodeRegistrar registrar_{replica_, write_limit_};
  CertificateIssuer certificates_{replica_};
  Announcer announcer_{replica_, liveness_.states()};
  Proposer proposer_{replica_};
};

}  // namespace es::node
