#pragma once
// CertificateRenewer: requests and installs a new certificate when the present one gets old, has
// another role than the leader wants, or comes with a stale trust bundle (compare SwarmKit's
// TLSRenewer). In a promotion and in a demotion, the certificate comes first, because it decides
// what a node may do.

#include <optional>

#include "core/node/step.h"

namespace es::node {

// Interval at which a certificate request without a reply is repeated. Must not be below
// kCertificateInterval, or retries would exhaust the leader's rate limit.
constexpr Duration kCertificateRetryInterval = seconds(5);

class CertificateRenewer {
 public:
  struct RoleChange {
    NodeRole role;
    uint64_t raft_id;  // 0 for a worker
  };

  // `membership` and `description` are this node's, and must outlive the renewer. After a power
  // failure, `certificate_role` may differ from the membership's role.
  CertificateRenewer(const wire::Membership& membership, const NodeDescription& description,
                     NodeRole certificate_role)
      : membership_(membership), description_(description), certificate_role_(certificate_role) {}

  // Starts a renewal if the leader wants another role or trust bundle.
  void update(Step& step, const wire::SessionInfo& info);
  // Starts a renewal at the next tick().
  void renew(Instant now) { retry_at_ = now; }
  void cancel() { retry_at_ = kNever; }
  // Sends the result of MakeSigningRequest to the leader.
  void send_request(Step& step, const wire::ManagerAddress& leader, std::string signing_request);
  // Installs the leader's certificate, but only if this node requested one.
  void receive(Step& step, const wire::CertificateReply& reply);
  // The result of InstallCertificate. Returns the role that the node must take now, if any. A
  // certificate that cannot be installed changes nothing, and is requested again.
  std::optional<RoleChange> installed(Step& step, const Status& status);

  void tick(Step& step);
  Instant next_deadline() const { return retry_at_; }
  // Returns true if the cluster has other CA certificates than this node.
  bool has_stale_trust_bundle() const {
    return wanted_trust_ != 0 && wanted_trust_ != description_.trust_bundle_hash;
  }

 private:
  void request(Step& step);

  const wire::Membership& membership_;
  const NodeDescription& description_;
  NodeRole certificate_role_;    // in the certificate in use
  bool role_wanted_ = false;     // the leader wants another role than the certificate's
  uint64_t wanted_raft_id_ = 0;  // while a certificate for the other role is requested
  uint64_t wanted_trust_ = 0;    // as in SessionInfo
  // These three are independent: a request is repeated even while a certificate is installed.
  Instant retry_at_ = kNever;           // kNever: no renewal is in progress
  bool awaits_reply_ = false;           // a request was sent
  std::optional<NodeRole> installing_;  // the role of the certificate that is being installed
};

}  // namespace es::node
