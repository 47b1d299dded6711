#include "core/node/membership/certificate_renewer.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a role changes only when its certificate is installed") {
  NodeParts parts;
  CertificateRenewer renewer(parts.membership.record(), parts.options.description,
                             NodeRole::kWorker);
  const wire::CertificateReply reply{NodeRole::kManager, "certificate"};
  renewer.receive(parts.step, reply);
  CHECK(parts.take<InstallCertificate>().empty());  // not requested

  wire::SessionInfo promotion = NodeParts::session_info();
  promotion.role = NodeRole::kManager;
  promotion.raft_id = 5;
  renewer.update(parts.step, promotion);
  renewer.update(parts.step, promotion);
  CHECK(parts.take<MakeSigningRequest>().size() == 1);
  renewer.send_request(parts.step, NodeParts::first_manager(), "request");
  renewer.receive(parts.step, reply);
  CHECK(parts.take<InstallCertificate>().size() == 1);

  SUBCASE("it is installed") {
    CHECK(renewer.installed(parts.step, {}).value().raft_id == 5);
    CHECK(renewer.next_deadline() == kNever);
  }
  SUBCASE("it cannot be installed, and is requested again") {
    CHECK_FALSE(renewer.installed(parts.step, invalid("unreadable")).has_value());
    parts.wait(kCertificateRetryInterval);
    renewer.tick(parts.step);
    CHECK(parts.take<MakeSigningRequest>().size() == 1);
  }
  SUBCASE("the promotion is revoked meanwhile") {
    renewer.update(parts.step, NodeParts::session_info());
    CHECK_FALSE(renewer.installed(parts.step, {}).has_value());
  }
}

TEST_CASE("a node does not become a manager with the Raft ID whose state it has lost") {
  NodeParts parts;
  wire::Membership record = parts.membership.record();
  record.lost_raft_id = 5;
  CertificateRenewer renewer(record, parts.options.description, NodeRole::kManager);
  wire::SessionInfo info = NodeParts::session_info();
  info.role = NodeRole::kManager;
  for (const uint64_t raft_id : {4U, 5U, 6U}) {
    info.raft_id = raft_id;
    renewer.update(parts.step, info);
    CHECK(parts.take<MakeSigningRequest>().size() == (raft_id == 6 ? 1 : 0));
  }
}

TEST_CASE("a stale trust bundle starts a renewal") {
  NodeParts parts;
  CertificateRenewer renewer(parts.membership.record(), parts.options.description,
                             NodeRole::kWorker);
  wire::SessionInfo info = NodeParts::session_info();
  renewer.update(parts.step, info);
  CHECK(renewer.next_deadline() == kNever);
  info.trust_bundle_hash = 7;
  renewer.update(parts.step, info);
  CHECK(parts.take<MakeSigningRequest>().size() == 1);
  parts.options.description.trust_bundle_hash = 7;
  CHECK_FALSE(renewer.has_stale_trust_bundle());
}

}  // namespace es::node
