#include "core/node/membership/certificate_renewer.h"

#include <utility>

namespace es::node {

void CertificateRenewer::update(Step& step, const wire::SessionInfo& info) {
  // The leader has not replaced the ID yet. With it, this node could vote twice in a term.
  if (info.raft_id != 0 && info.raft_id <= membership_.lost_raft_id) return;
  wanted_raft_id_ = info.role == membership_.role ? 0 : info.raft_id;
  wanted_trust_ = info.trust_bundle_hash;
  const bool was_wanted =
      std::exchange(role_wanted_, info.role != membership_.role || info.role != certificate_role_);
  if (was_wanted && !role_wanted_) cancel();  // a renewal for another reason continues
  if (role_wanted_ || has_stale_trust_bundle()) request(step);
}

void CertificateRenewer::request(Step& step) {
  if (retry_at_ != kNever) return;
  renew(step.now);
  tick(step);
}

void CertificateRenewer::tick(Step& step) {
  if (step.now < retry_at_) return;
  retry_at_ = step.now + kCertificateRetryInterval;
  step.out.add(MakeSigningRequest{});
}

void CertificateRenewer::send_request(Step& step, const wire::ManagerAddress& leader,
                                      std::string signing_request) {
  awaits_reply_ = true;
  step.send(leader, wire::CertificateRequest{std::move(signing_request)});
}

void CertificateRenewer::receive(Step& step, const wire::CertificateReply& reply) {
  if (!awaits_reply_ || installing_ || reply.role > NodeRole::kManager) return;
  awaits_reply_ = false;
  installing_ = reply.role;
  step.out.add(InstallCertificate{reply.role, reply.certificate, reply.ca_certificates});
}

std::optional<CertificateRenewer::RoleChange> CertificateRenewer::installed(Step& step,
                                                                            const Status& status) {
  if (!installing_) return std::nullopt;
  const NodeRole role = *std::exchange(installing_, std::nullopt);
  if (!status.ok()) {
    step.log("certificate").warn("cannot install the new certificate", {{"error", status.error()}});
    if (retry_at_ == kNever) retry_at_ = step.now + kCertificateRetryInterval;
    return std::nullopt;
  }
  cancel();
  role_wanted_ = false;
  certificate_role_ = role;
  if (has_stale_trust_bundle()) request(step);
  if (role == membership_.role) return std::nullopt;
  if (role == NodeRole::kWorker) return RoleChange{role, 0};
  if (wanted_raft_id_ == 0) return std::nullopt;  // promotion revoked; a SessionInfo follows
  return RoleChange{role, std::exchange(wanted_raft_id_, 0)};
}

}  // namespace es::node
