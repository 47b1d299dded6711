// Sessions with agents, joining boards and certificates.

#include <algorithm>
#include <utility>

#include "core/node/leader/leader.h"
#include "core/node/leader/versions.h"
#include "core/orchestrator/commands/size.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// A new time floor alone is not sent.
std::string comparable_bytes(wire::SessionInfo info) {
  info.time_floor = {};
  return wire::encode(info);
}

}  // namespace

// Sends a hello to all nodes when the term starts, then only to nodes without a session, with
// backoff. They may have missed the first hello, or know only old addresses of managers.
void Leader::send_hellos(Step& step) {
  if (step.now < next_hello_) return;
  next_hello_ = kNever;
  const auto self = replica_.address_of(replica_.raft().id());
  ES_ASSERT(self.has_value());
  for (const auto& [id, node] : replica_.tables().rows<Node>()) {
    if (id == step.self ? hello_sent_to_self_ : liveness_.states().of(id) == NodeState::kReady)
      continue;
    step.send(id, node->address, LeaderHello{term_, *self});
    if (id != step.self) next_hello_ = step.now + hello_backoff_;
  }
  hello_sent_to_self_ = true;
  hello_backoff_ = std::min(hello_backoff_ * 2, kMaxHelloBackoff);
}

// At most once a second, and only if there is something new to compare.
void Leader::send_state_hash(Step& step) {
  const state::Tables& tables = replica_.tables();
  if (state_hash_sent_index_ == tables.index() || step.now < next_state_hash_) return;
  state_hash_sent_index_ = tables.index();
  next_state_hash_ = step.now + kStateHashInterval;
  const raft::Configuration& config = replica_.raft().config();
  for (const auto* members : {&config.voters, &config.learners}) {
    for (const raft::PeerId peer : *members) {
      const auto manager = replica_.address_of(peer);
      if (manager && manager->node != step.self)
        step.send(*manager, StateHashCheck{term_, tables.index(), tables.state_hash()});
    }
  }
}

void Leader::register_node(Step& step, NodeId from, const wire::Register& registration) {
  const auto node = replica_.tables().node(from);
  if (!node) {
    if (unknown_.size() < kMaxQueuedJoins) unknown_.insert(from);
    return;
  }
  if (node->manager) state_hash_sent_index_ = 0;  // it may have missed the last check
  if (node->manager && !registration.address.empty()) {
    replica_.add_address({from, node->manager->raft_id, registration.address});
  }
  const auto held = held_registrations_.find(from);
  (held == held_registrations_.end() ? registrations_[from] : held->second) = registration;
  incarnations_[from] = registration.incarnation;
  liveness_.record_contact(step.now, from);
  if (!session_limiter_.allow(step.now, from)) return;  // it asks again
  const uint64_t session = dispatcher_.open(from);
  const wire::SessionInfo info = session_info(from, session);
  sent_infos_[from] = comparable_bytes(info);
  step.send(from, registration.address, info);
}

wire::SessionInfo Leader::session_info(NodeId node, uint64_t session) const {
  wire::SessionInfo info;
  info.session = session;
  if (const auto known = incarnations_.find(node); known != incarnations_.end())
    info.incarnation = known->second;
  info.managers = replica_.managers();
  const auto cluster = replica_.tables().cluster();
  info.gossip_keys = cluster->gossip_keys;
  info.time_floor = cluster->time_floor;
  info.removed_nodes = cluster->removed_nodes;
  if (cluster->is_rotating_ca || cluster->spec.force_rotate != 0)
    info.trust_bundle_hash = trust_bundle_hash(cluster->ca_certificates());
  if (const auto known = replica_.tables().node(node); known && known->manager) {
    // A demoted manager keeps its role until Raft has removed it, because its vote counts until
    // then.
    info.role = NodeRole::kManager;
    info.raft_id = known->manager->raft_id;
    info.node_statuses = liveness_.node_statuses();
  }
  return info;
}

// Tells agents with a session when the managers, the keys or their own role change.
void Leader::send_session_infos(Step& step) {
  const bool to_managers = std::exchange(statuses_dirty_, false);
  const bool to_all = std::exchange(infos_dirty_, false);
  if (!to_all && !to_managers) return;
  for (const auto& [node, session] : dispatcher_.sessions()) {
    if (!to_all && !replica_.tables().managers().contains(node)) continue;
    wire::SessionInfo info = session_info(node, session);
    std::string encoded = comparable_bytes(info);
    std::string& sent = sent_infos_[node];
    if (sent == encoded) continue;
    sent = std::move(encoded);
    step.send(node, {}, std::move(info));
  }
}

void Leader::join(Step& step, NodeId via, wire::JoinRequest request) {
  const auto cluster = replica_.tables().cluster();
  const auto role = gate_.decide(step.now, request, cluster->join_secrets);
  JoinTicket ticket;
  ticket.via = via;
  ticket.request = std::move(request);
  if (!role.ok() || signing_.size() >= kMaxQueuedJoins) {
    reply_to_join(step, ticket,
                  role.ok() ? "too many nodes are joining at once; try again in a moment"
                            : role.error().message);
    return;
  }
  // Admit a board only once, even if it asks again through another manager because disks are slow.
  if (JoinTicket* earlier = find_join(ticket.request.signing_request)) {
    earlier->via = via;
    earlier->request.request = ticket.request.request;
    return;
  }
  if (*role == NodeRole::kManager && ticket.request.feature_level < cluster->feature_level) {
    return reply_to_join(step, ticket, kTooOldToJoin);
  }
  // Its packets would never enter the tunnels of the others.
  if (cluster->network_plan != NetworkPlan() && ticket.request.feature_level < kNetworkPlanLevel) {
    return reply_to_join(
        step, ticket,
        "this node runs an older version of edgeswarm than the one that created the "
        "cluster; update it first");
  }
  if (cluster->is_rotating_ca && ticket.request.feature_level < kCaRotationLevel) {
    return reply_to_join(step, ticket,
                         "the cluster is rotating its CA, which this version of edgeswarm cannot "
                         "follow; update this node, or join later");
  }
  ticket.node.id = NodeId::draw(step.prng);
  ticket.node.spec.role = *role;
  ticket.node.spec.availability = ticket.request.availability;
  ticket.node.certificate_role = *role;
  ticket.node.description = ticket.request.description;
  ticket.node.feature_level = ticket.request.feature_level;
  ticket.node.incarnation = ticket.request.incarnation;
  ticket.node.address = ticket.request.address;
  if (ticket.node.address.ip.empty()) ticket.node.address.ip = ticket.request.remote_ip;
  const Result<size_t> size = orchestrator::checked_size(ticket.node);
  if (!size.ok()) return reply_to_join(step, ticket, size.error().message);
  const PeerIdentity subject{cluster->id, ticket.node.id, *role};
  const std::string signing_request = ticket.request.signing_request;
  request_signature(step, signing_request, subject, std::move(ticket));
}

Leader::JoinTicket* Leader::find_join(const std::string& signing_request) {
  const auto matching = [&](auto& of) {
    JoinTicket* ticket = std::get_if<JoinTicket>(&of);
    return ticket != nullptr && ticket->request.signing_request == signing_request ? ticket
                                                                                   : nullptr;
  };
  for (auto& [number, ticket] : signing_) {
    if (JoinTicket* found = matching(ticket)) return found;
  }
  for (Ticket& ticket : signed_) {
    if (JoinTicket* found = matching(ticket)) return found;
  }
  for (PendingReply& pending : pending_replies_) {
    if (JoinTicket* found = matching(pending.what)) return found;
  }
  return nullptr;
}

void Leader::certificate_request(Step& step, NodeId from, const wire::CertificateRequest& request) {
  const auto node = replica_.tables().node(from);
  // The agent asks again
  if (!node || signing_.size() >= kMaxQueuedJoins || !certificate_limiter_.allow(step.now, from))
    return;
  const NodeRole role = node->manager ? NodeRole::kManager : NodeRole::kWorker;
  const PeerIdentity subject{replica_.tables().cluster()->id, from, role};
  request_signature(step, request.signing_request, subject, CertificateTicket{from, role, {}});
}

void Leader::request_signature(Step& step, const std::string& signing_request,
                               const PeerIdentity& subject, Ticket ticket) {
  const auto cluster = replica_.tables().cluster();
  SignCertificate sign;
  sign.request = ++last_ticket_;
  sign.signing_request = signing_request;
  sign.subject = subject;
  // If the leader's own clock starts in 1970, it uses the latest time that the cluster has seen
  // (docs/principles.md). A certificate for a new role is newer than that, so that a node that was
  // away can tell it from the old certificate (LocalNode::has_new_certificate).
  const auto known = replica_.tables().node(subject.node);
  const bool is_new_role = known && known->certificate_role != subject.role;
  const WallTime issued =
      std::max(step.wall, cluster->time_floor + (is_new_role ? seconds(1) : Duration{}));
  if (is_new_role) last_issued_ = std::max(last_issued_, issued);
  sign.dates = identity::issue_dates(issued, cluster->spec.node_certificate_validity);
  sign.root_ca = cluster->root_ca;
  std::visit([&](auto& any) { any.ca_certificates = cluster->ca_certificates(); }, ticket);
  signing_.emplace(sign.request, std::move(ticket));
  step.out.add(std::move(sign));
}

void Leader::certificate_signed(Step& step, const CertificateSigned& outcome) {
  auto found = signing_.extract(outcome.request);
  if (found.empty()) return;  // from an earlier term
  Ticket& ticket = found.mapped();
  if (!outcome.certificate.ok()) {
    step.legacy_log("cannot sign a certificate: " + outcome.certificate.error().message);
    if (const auto* join = std::get_if<JoinTicket>(&ticket)) {
      reply_to_join(step, *join, outcome.certificate.error().message);
    }
    return;
  }
  std::visit([&](auto& any) { any.certificate = *outcome.certificate; }, ticket);
  signed_.push_back(std::move(ticket));
}

void Leader::reply_to_join(Step& step, const JoinTicket& ticket, const std::string& error) const {
  wire::JoinReply reply;
  reply.request = ticket.request.request;
  reply.error = error;
  if (error.empty()) {
    const auto cluster = replica_.tables().cluster();
    const auto node = replica_.tables().node(ticket.node.id);
    if (!node) return;  // removed in the same batch
    reply.membership.cluster = cluster->id;
    reply.membership.node = node->id;
    reply.membership.role = node->certificate_role;
    reply.membership.raft_id = node->manager ? node->manager->raft_id : 0;
    reply.membership.address = node->address;
    reply.membership.managers = replica_.managers();
    reply.membership.gossip_keys = cluster->gossip_keys;
    reply.membership.time_floor = cluster->time_floor;
    reply.membership.removed_nodes = cluster->removed_nodes;
    if (node->certificate_role == NodeRole::kManager) reply.unlock_key = cluster->unlock_key;
    reply.certificate = ticket.certificate;
    reply.ca_certificate = ticket.ca_certificates.front();
    reply.other_ca_certificates.assign(ticket.ca_certificates.begin() + 1,
                                       ticket.ca_certificates.end());
  }
  step.send(ticket.via, {}, std::move(reply));
}

}  // namespace es::node
