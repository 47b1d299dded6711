#include "core/node/leader/certificate_issuer.h"

#include <algorithm>
#include <utility>

#include "core/model/floating_address.h"
#include "core/node/leader/manager_reconciler.h"
#include "core/node/leader/versions.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/node_names.h"
#include "core/state/bounds.h"

namespace es::node {

void CertificateIssuer::join(Step& step, NodeId via, wire::JoinRequest request) {
  const auto cluster = replica_.tables().cluster();
  const auto role = gate_.decide(step.now, request, cluster->join_secrets);
  JoinTicket ticket;
  ticket.via = via;
  ticket.request = std::move(request);
  if (!role.ok() || signing_.size() >= kMaxPendingSignatures) {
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
  const uint32_t level =
      actual_feature_level(ticket.request.feature_level, ticket.request.description.engine_version);
  if (*role == NodeRole::kManager && level < replica_.tables().feature_level())
    return reply_to_join(step, ticket, kTooOldToJoin);
  ticket.node.id = NodeId::draw(step.prng);
  const bool is_candidate = *role == NodeRole::kManager && joins_as_candidate(replica_.tables());
  if (is_candidate) ticket.node.spec.labels[kManagerCandidateLabel] = "true";
  ticket.node.spec.role = is_candidate ? NodeRole::kWorker : *role;
  ticket.node.spec.availability = ticket.request.availability;
  ticket.node.certificate_role = ticket.node.spec.role;
  ticket.node.description = ticket.request.description;
  ticket.node.feature_level = ticket.request.feature_level;
  ticket.node.incarnation = ticket.request.incarnation;
  ticket.node.is_joining = true;
  ticket.node.address = ticket.request.address;
  if (ticket.node.address.ip.empty()) ticket.node.address.ip = ticket.request.remote_ip;
  if (floating_address_in(cluster->spec.labels).starts_with(ticket.node.address.ip + "/")) {
    return reply_to_join(step, ticket,
                         "the address of this node is the floating address of the cluster; give "
                         "the node another one");
  }
  const Result<size_t> size = orchestrator::checked_size(ticket.node);
  if (!size.ok()) return reply_to_join(step, ticket, size.error().message);
  const PeerIdentity subject{cluster->id, ticket.node.id, ticket.node.spec.role};
  const std::string signing_request = ticket.request.signing_request;
  request_signature(step, signing_request, subject, std::move(ticket));
}

CertificateIssuer::JoinTicket* CertificateIssuer::find_join(const std::string& signing_request) {
  const auto matching = [&](Ticket& of) {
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
  for (JoinTicket& ticket : proposed_joins_) {
    if (ticket.request.signing_request == signing_request) return &ticket;
  }
  return nullptr;
}

void CertificateIssuer::renew(Step& step, NodeId from, const wire::CertificateRequest& request) {
  const auto node = replica_.tables().node(from);
  // The agent asks again
  if (!node || signing_.size() >= kMaxPendingSignatures ||
      !certificate_limiter_.allow(step.now, from))
    return;
  const NodeRole role = node->manager ? NodeRole::kManager : NodeRole::kWorker;
  const PeerIdentity subject{replica_.tables().cluster()->id, from, role};
  request_signature(step, request.signing_request, subject, CertificateTicket{from, role, {}});
}

void CertificateIssuer::request_signature(Step& step, const std::string& signing_request,
                                          const PeerIdentity& subject, Ticket ticket) {
  const auto cluster = replica_.tables().cluster();
  SignCertificate sign;
  sign.request = ++last_ticket_;
  sign.signing_request = signing_request;
  sign.subject = subject;
  // If the leader's own clock starts in 1970, it uses the latest time that the cluster has seen
  // (CONTRIBUTING.md#principles). A certificate for a new role is newer than that, so that a node
  // that was away can tell it from the old certificate (PeerAuthorizer).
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

void CertificateIssuer::certificate_signed(Step& step, const CertificateSigned& outcome) {
  auto found = signing_.extract(outcome.request);
  if (found.empty()) return;  // from an earlier term
  Ticket& ticket = found.mapped();
  if (!outcome.certificate.ok()) {
    step.log("ca").warn("cannot sign a certificate", {{"error", outcome.certificate.error()}});
    if (const auto* join = std::get_if<JoinTicket>(&ticket)) {
      reply_to_join(step, *join, outcome.certificate.error().message);
    }
    return;
  }
  std::visit([&](auto& any) { any.certificate = *outcome.certificate; }, ticket);
  signed_.push_back(std::move(ticket));
}

// The tables may contain a certificate for the other role that never arrived, although the node
// should keep its role.
void CertificateIssuer::observe_role(NodeId from, NodeRole certificate) {
  const auto node = replica_.tables().node(from);
  if (node && node->certificate_role != certificate && node->spec.role == certificate)
    seen_roles_[from] = certificate;
}

void CertificateIssuer::process(Step& step, state::Draft& draft, Completions& completions) {
  for (Ticket& ticket : std::exchange(signed_, {}))
    std::visit([&](auto& any) { write(step, draft, completions, std::move(any)); }, ticket);
  for (const auto& [id, role] : std::exchange(seen_roles_, {})) {
    const auto known = draft.node(id);
    if (!known || known->spec.role != role || known->certificate_role == role) continue;
    Node node = *known;
    node.certificate_role = role;
    draft.put(std::move(node));
  }
}

// After a refusal, the board asks again by itself, so nothing is kept.
void CertificateIssuer::write(Step& step, state::Draft& draft, Completions& completions,
                              JoinTicket ticket) {
  if (state::is_full<Node>(draft))
    return reply_to_join(step, ticket, "the cluster has reached its maximum number of nodes");
  // Only the draft shows another board that joins under this name at the same moment.
  const Status is_free = orchestrator::check_name_is_free(draft, ticket.node);
  if (!is_free.ok() && ticket.request.needs_own_name)
    return reply_to_join(step, ticket, is_free.error().message);
  orchestrator::claim_name(draft, ticket.node);
  const bool has_manager_token =
      ticket.node.spec.role == NodeRole::kManager || is_manager_candidate(ticket.node.spec.labels);
  ticket.node.is_spare = has_manager_token && !ticket.node.description.wanted_name.empty() &&
                         draft.base().feature_level() >= kSuccessionLevel;
  draft.put(ticket.node);
  const auto proposed = proposed_joins_.insert(proposed_joins_.end(), std::move(ticket));
  const auto done = [this, proposed](Step& later, const Status& written) {
    reply_to_join(later, *proposed, written.ok() ? std::string() : written.error().message);
    proposed_joins_.erase(proposed);
  };
  completions.push_back({{object_id(proposed->node.id)}, done});
}

void CertificateIssuer::write(Step&, state::Draft& draft, Completions& completions,
                              CertificateTicket ticket) {
  const auto known = draft.node(ticket.node);
  if (!known) return;
  if (known->certificate_role != ticket.role) {
    Node node = *known;
    node.certificate_role = ticket.role;
    draft.put(std::move(node));
  }
  auto done = [this, kept = std::move(ticket)](Step& later, const Status& written) {
    if (written.ok())
      later.send(kept.node, {},
                 wire::CertificateReply{kept.role, kept.certificate, kept.ca_certificates});
    else
      signed_.push_back(kept);
  };
  completions.push_back({{object_id(known->id)}, std::move(done)});
}

void CertificateIssuer::reply_to_join(Step& step, const JoinTicket& ticket,
                                      const std::string& error) const {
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
    reply.membership.restored_at = cluster->restored_at;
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
