#pragma once
// CertificateSigner: manages this node's identity, and signs certificates for the cluster while
// this node leads.

#include <functional>
#include <optional>
#include <string>

#include "core/ports/signer.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/loop/jobs.h"

namespace es::daemon {

class CertificateSigner final : public ports::Signer {
 public:
  using Save = std::function<Status(const crypto::NodeIdentity&)>;  // called from another thread

  // `post` runs a function on this thread; it is called from another one. `on_new_identity` is
  // called with each new identity; install() reports its error.
  CertificateSigner(crypto::NodeIdentity identity, Save save, loop::Post post,
                    std::function<Status(const crypto::NodeIdentity&)> on_new_identity);

  Result<std::string> sign(const std::string& signing_request, const PeerIdentity& subject,
                           const ports::CertificateValidity& dates, const RootCa& root_ca) override;
  std::string make_request() override;
  std::string make_request_with_current_key() override;
  void install(const std::string& certificate, NodeRole role,
               const std::vector<std::string>& ca_certificates,
               std::function<void(Status)> done) override;
  std::string draw_secret(size_t bytes) override;
  ports::CertificateValidity validity() const override;
  std::optional<NodeRole> role() const override { return identity_.self().role; }

  const crypto::NodeIdentity& identity() const { return identity_; }

 private:
  Result<crypto::NodeIdentity> check(const std::string& certificate, NodeRole role,
                                     const std::vector<std::string>& ca_certificates) const;

  crypto::NodeIdentity identity_;
  Save save_;
  std::function<Status(const crypto::NodeIdentity&)> on_new_identity_;
  std::optional<crypto::PrivateKey> next_key_;  // for the requested certificate
  // Saves identities: an SD card may take seconds to sync, and a node that is silent for so long is
  // marked as down. Last, because its destructor waits for the save
  loop::Jobs saver_;
};

}  // namespace es::daemon
