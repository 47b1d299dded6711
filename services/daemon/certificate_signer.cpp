#include "services/daemon/certificate_signer.h"

#include <utility>

#include "platform/linux/crypto/authority.h"
#include "platform/linux/crypto/random.h"

namespace es::daemon {

CertificateSigner::CertificateSigner(crypto::NodeIdentity identity, Save save, Post post,
                                     std::function<Status(const crypto::NodeIdentity&)> on_new)
    : identity_(std::move(identity)),
      save_(std::move(save)),
      post_(std::move(post)),
      on_new_(std::move(on_new)) {}

CertificateSigner::~CertificateSigner() {
  if (saver_.joinable()) saver_.join();
}

Result<std::string> CertificateSigner::sign(const std::string& signing_request,
                                            const PeerIdentity& subject,
                                            const ports::CertificateSpan& span,
                                            const RootCa& root_ca) {
  ES_TRY(auto certificate, crypto::Certificate::parse_der(root_ca.certificate));
  ES_TRY(auto key, crypto::PrivateKey::parse(root_ca.key));
  ES_TRY(const auto authority, crypto::Authority::load(std::move(certificate), std::move(key)));
  ES_TRY(const auto issued,
         authority.sign(signing_request, subject, {span.not_before, span.not_after}));
  return issued.der();
}

std::string CertificateSigner::make_request() {
  if (!next_key_) next_key_ = crypto::PrivateKey::generate();
  return next_key_->make_request();
}

std::string CertificateSigner::repeat_request() {
  if (!next_key_) next_key_ = identity_.key().copy();
  return make_request();
}

Result<crypto::NodeIdentity> CertificateSigner::check(
    const std::string& der, NodeRole role, const std::vector<std::string>& authorities) const {
  if (!next_key_) return invalid("this node did not request this certificate");
  ES_TRY(auto identity, crypto::NodeIdentity::parse(der, next_key_->copy(), authorities));
  const PeerIdentity& own = identity_.self();
  if (identity.self() != PeerIdentity{own.cluster, own.node, role}) {
    return invalid("the certificate is for another node or role");
  }
  return identity;
}

void CertificateSigner::install(const std::string& certificate, NodeRole role,
                                const std::vector<std::string>& authorities,
                                std::function<void(Status)> done) {
  auto checked =
      check(certificate, role, authorities.empty() ? identity_.authorities_in_der() : authorities);
  if (!checked.ok()) return done(checked.error());
  const auto next = std::make_shared<crypto::NodeIdentity>(std::move(checked).value());
  if (saver_.joinable()) saver_.join();  // it has already posted its result
  saver_ = std::thread([this, next, done = std::move(done)] {
    post_([this, alive = std::weak_ptr<int>(alive_), next, done, saved = save_(*next)] {
      if (!alive.expired()) done(saved.ok() ? take(std::move(*next)) : saved);
    });
  });
}

Status CertificateSigner::take(crypto::NodeIdentity identity) {
  next_key_.reset();
  identity_ = std::move(identity);
  return on_new_(identity_);
}

std::string CertificateSigner::draw_secret(size_t bytes) { return crypto::random_bytes(bytes); }

ports::CertificateSpan CertificateSigner::span() const {
  const crypto::Validity validity = identity_.certificate().validity();
  return {validity.not_before, validity.not_after};
}

}  // namespace es::daemon
