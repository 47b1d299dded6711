#pragma once
// Signer: keys and certificates. core/identity decides who gets a certificate, and for how long.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/model/peer_identity.h"

namespace es::ports {

struct CertificateValidity {
  WallTime not_before;
  WallTime not_after;
};

class Signer {
 public:
  virtual ~Signer() = default;

  // Issues a certificate for the key of `signing_request`, signed by the cluster's CA. Errors:
  // kInvalid, kCorrupt.
  virtual Result<std::string> sign(const std::string& signing_request, const PeerIdentity& subject,
                                   const CertificateValidity& validity, const RootCa& root_ca) = 0;

  // Returns a certificate request for this node with a new key, so that a leaked old key becomes
  // useless. Uses the same key until a certificate for it is in use.
  virtual std::string make_request() = 0;
  // Returns a certificate request for this node with its current key, to change only the CA. A new
  // key would interrupt encrypted networks.
  virtual std::string make_request_with_current_key() { return make_request(); }
  // Installs the certificate that was issued for the last request. The node uses it from the moment
  // when `done` is called: at once, or in a later turn after the certificate is on disk. Only one
  // call at a time. Errors: kInvalid (for another node, cluster, role or key), kCorrupt, kIo; then
  // the old one stays in use. `ca_certificates`: as in wire::CertificateReply.
  virtual void install(const std::string& certificate, NodeRole role,
                       const std::vector<std::string>& ca_certificates,
                       std::function<void(Status)> done) = 0;

  // Returns secret random bytes from the operating system. Empty: there is no source for them.
  virtual std::string draw_secret(size_t) { return {}; }

  // The dates and the role of the certificate in use. The role is empty if it is unknown.
  virtual CertificateValidity validity() const = 0;
  virtual std::optional<NodeRole> role() const { return std::nullopt; }
};

}  // namespace es::ports
