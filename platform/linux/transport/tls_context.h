#pragma once
// TlsContext: this node's certificate and the CA certificates that it trusts, in the form that TLS
// sessions need. It never changes. A new identity creates a new context, and open sessions keep
// their old one.

#include <memory>

#include "core/base/result.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/node_identity.h"

struct mbedtls_ssl_config;

namespace es::transport {

class TlsContext {
 public:
  // For a member. Errors: kIo.
  static Result<std::shared_ptr<const TlsContext>> member(const crypto::NodeIdentity& identity);
  // For a joiner: it can only dial, presents no certificate, and trusts only the CA that a session
  // pins. Errors: kIo.
  static Result<std::shared_ptr<const TlsContext>> joiner();

  ~TlsContext();

  // Empty for a joiner.
  const std::optional<PeerIdentity>& self() const;

  const mbedtls_ssl_config* server() const;  // Pre: self()
  const mbedtls_ssl_config* client() const;

 private:
  struct State;
  explicit TlsContext(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace es::transport
