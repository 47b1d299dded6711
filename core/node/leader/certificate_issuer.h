#pragma once
// CertificateIssuer: admits joining boards and renews certificates (SwarmKit: ca.Server). A request
// becomes a ticket, which waits first for its signature and then for the log. A certificate is sent
// only when the tables contain its node and its role.

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "core/base/rate_limiter.h"
#include "core/identity/join_gate.h"
#include "core/node/event.h"
#include "core/node/leader/completion.h"
#include "core/node/manager/replica.h"
#include "core/state/draft.h"

namespace es::node {

// Limit for pending signatures. Senders retry.
constexpr size_t kMaxPendingSignatures = 256;

// The burst and the interval for the signatures of one node, which block the loop for a moment. An
// honest node stays far below (docs/internals/design/security.md#authorization).
constexpr int kCertificateBurst = 6;
constexpr Duration kCertificateInterval = seconds(5);

class CertificateIssuer {
 public:
  // `replica` outlives the issuer.
  explicit CertificateIssuer(const Replica& replica) : replica_(replica) {}

  // Requests a signature, or sends the refusal at once. `via`: the manager that the board asked.
  void join(Step& step, NodeId via, wire::JoinRequest request);
  // Requests a signature for the role that the node must have, unless it asks too often.
  void renew(Step& step, NodeId from, const wire::CertificateRequest& request);
  void certificate_signed(Step& step, const CertificateSigned& outcome);
  // The node uses a certificate with this role.
  void observe_role(NodeId from, NodeRole certificate);
  // The node was removed from the tables.
  void forget(NodeId node) { certificate_limiter_.forget(node); }
  // The time of the last certificate with a new role. The change that announces a certificate must
  // not be older than the certificate.
  WallTime last_issued() const { return last_issued_; }

  bool has_work() const { return !signed_.empty() || !seen_roles_.empty(); }
  // Writes new nodes and the roles of certificates. The completions send the certificates.
  void process(Step& step, state::Draft& draft, Completions& completions);

 private:
  struct JoinTicket {
    NodeId via;
    wire::JoinRequest request;
    Node node;                                 // to be put into the tables
    std::string certificate;                   // empty until signed
    std::vector<std::string> ca_certificates;  // at that moment
  };
  struct CertificateTicket {
    NodeId node;
    NodeRole role;
    std::string certificate;
    std::vector<std::string> ca_certificates = {};
  };
  using Ticket = std::variant<JoinTicket, CertificateTicket>;

  void request_signature(Step& step, const std::string& signing_request,
                         const PeerIdentity& subject, Ticket ticket);
  // Returns a pending join; null: there is none.
  JoinTicket* find_join(const std::string& signing_request);
  void write(Step& step, state::Draft& draft, Completions& completions, JoinTicket ticket);
  void write(Step& step, state::Draft& draft, Completions& completions, CertificateTicket ticket);
  void reply_to_join(Step& step, const JoinTicket& ticket, const std::string& error) const;

  const Replica& replica_;
  identity::JoinGate gate_;
  RateLimiter<NodeId> certificate_limiter_{kCertificateBurst, kCertificateInterval};
  std::map<uint64_t, Ticket> signing_;  // key: number of the SignCertificate effect
  std::vector<Ticket> signed_;
  std::list<JoinTicket> proposed_joins_;   // in the batch that is in flight
  std::map<NodeId, NodeRole> seen_roles_;  // roles in certificates that differ from the tables
  uint64_t last_ticket_ = 0;
  WallTime last_issued_;
};

}  // namespace es::node
