#include "services/daemon/member/certificate_signer.h"

#include <utility>

#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/random.h"

namespace es::daemon {

CertificateSigner::CertificateSigner(
    crypto::NodeIdentity identity, Save save, loop::Post post,
    std::function<Status(const crypto::NodeIdentity&)> on_new_identity)
    : identity_(std::move(identity)),
      save_(std::move(save)),
      on_new_identity_(std::move(on_new_identity)),
      saver_(std::move(post), 1) {}

Result<std::string> CertificateSigner::sign(const std::string& signing_request,
                                            const PeerIdentity& subject,
                                            const ports::CertificateValidity& dates,
                                            const RootCa& root_ca) {
  ES_TRY(auto certificate, crypto::Certificate::parse_der(root_ca.certificate));
  ES_TRY(auto key, crypto::PrivateKey::parse(root_ca.key));
  ES_TRY(const auto ca, crypto::Ca::load(std::move(certificate), std::move(key)));
  ES_TRY(const auto issued, ca.sign(signing_request, subject, {dates.not_before, dates.not_after}));
  return issued.der();
}

std::string CertificateSigner::make_request() {
  if (!next_key_) next_key_ = crypto::PrivateKey::generate();
  return next_key_->make_csr();
}

std::string CertificateSigner::make_request_with_current_key() {
  if (!next_key_) next_key_ = identity_.key().copy();
  return make_request();
}

Result<crypto::NodeIdentity> CertificateSigner::check(
    const std::string& der, NodeRole role, const std::vector<std::string>& ca_certificates) const {
  if (!next_key_) return invalid("this node did not request this certificate");
  ES_TRY(auto identity, crypto::NodeIdentity::parse(der, next_key_->copy(), ca_certificates));
  const PeerIdentity& own = identity_.self();
  if (identity.self() != PeerIdentity{own.cluster, own.node, role})
    return invalid("the certificate is for another node or role");
  return identity;
}

void CertificateSigner::install(const std::string& certificate, NodeRole role,
                                const std::vector<std::string>& ca_certificates,
                                std::function<void(Status)> done) {
  auto checked = check(certificate, role,
                       ca_certificates.empty() ? identity_.ca_certificates_der() : ca_certificates);
  if (!checked.ok()) return done(checked.error());
  const auto next = std::make_shared<crypto::NodeIdentity>(std::move(checked).value());
  saver_.start([this, next](const loop::Job&) { return save_(*next); },
               [this, next, done = std::move(done)](const Status& saved) {
                 if (!saved.ok()) return done(saved);
                 next_key_.reset();
                 identity_ = std::move(*next);
                 done(on_new_identity_(identity_));
               });
}

std::string CertificateSigner::draw_secret(size_t bytes) { return crypto::random_bytes(bytes); }

ports::CertificateValidity CertificateSigner::validity() const {
  const crypto::Validity validity = identity_.certificate().validity();
  return {validity.not_before, validity.not_after};
}

}  // namespace es::daemon
