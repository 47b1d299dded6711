#include "platform/linux/transport/tls_context.h"

#include <mbedtls/ssl.h>

#include <optional>

#include "core/base/assert.h"
#include "platform/linux/crypto/mbedtls.h"

namespace es::transport {

namespace {

// Nodes use only P-256. The library knows more, for registries.
constexpr uint16_t kGroups[] = {MBEDTLS_SSL_IANA_TLS_GROUP_SECP256R1, 0};
constexpr uint16_t kSignatures[] = {MBEDTLS_TLS1_3_SIG_ECDSA_SECP256R1_SHA256, 0};
// ChaCha20 has vector code, and beats the AES-GCM of mbedTLS even with AES-NI
// (docs/internals/design/code.md#speed-and-size).
constexpr int kCipherSuites[] = {MBEDTLS_TLS1_3_CHACHA20_POLY1305_SHA256, 0};

}  // namespace

struct TlsContext::State {
  struct Config
      : crypto::Owned<mbedtls_ssl_config, mbedtls_ssl_config_init, mbedtls_ssl_config_free> {
    Status prepare(int endpoint) {
      const int code = mbedtls_ssl_config_defaults(&native, endpoint, MBEDTLS_SSL_TRANSPORT_STREAM,
                                                   MBEDTLS_SSL_PRESET_DEFAULT);
      if (code != 0) return crypto::mbedtls_failure(Errc::kIo, "TLS cannot be set up", code);
      mbedtls_ssl_conf_min_tls_version(&native, MBEDTLS_SSL_VERSION_TLS1_3);
      mbedtls_ssl_conf_max_tls_version(&native, MBEDTLS_SSL_VERSION_TLS1_3);
      crypto::set_random_source(native);
      mbedtls_ssl_conf_groups(&native, kGroups);
      mbedtls_ssl_conf_sig_algs(&native, kSignatures);
      mbedtls_ssl_conf_ciphersuites(&native, kCipherSuites);
      // A joiner has no certificate. TlsSession verifies every certificate that a peer shows.
      mbedtls_ssl_conf_authmode(&native, MBEDTLS_SSL_VERIFY_OPTIONAL);
      return {};
    }
  };

  std::optional<PeerIdentity> self;
  std::optional<crypto::PrivateKey> key;
  crypto::X509 own;  // the certificates of the node and of its CA
  crypto::X509 trusted;
  Config server;
  Config client;  // last: the configurations point to the members above

  Status use(const crypto::NodeIdentity& identity) {
    self = identity.self();
    key = identity.key().copy();
    ES_ASSERT(own.add_der(identity.certificate().der()) == 0 &&
              own.add_der(identity.issuer().der()) == 0);
    for (const auto& ca : identity.ca_certificates()) ES_ASSERT(trusted.add_der(ca.der()) == 0);
    for (Config* config : {&server, &client}) {
      mbedtls_ssl_conf_ca_chain(&config->native, &trusted.native, nullptr);
      const int code = mbedtls_ssl_conf_own_cert(&config->native, &own.native, key->native());
      if (code != 0)
        return crypto::mbedtls_failure(Errc::kIo, "TLS cannot use the node's certificate", code);
    }
    return {};
  }
};

TlsContext::TlsContext(std::unique_ptr<State> state) : state_(std::move(state)) {}
TlsContext::~TlsContext() = default;

Result<std::shared_ptr<const TlsContext>> TlsContext::joiner() {
  const crypto::PsaGuard psa;
  auto state = std::make_unique<State>();
  ES_CHECK(state->client.prepare(MBEDTLS_SSL_IS_CLIENT));
  return std::shared_ptr<const TlsContext>(new TlsContext(std::move(state)));
}

Result<std::shared_ptr<const TlsContext>> TlsContext::member(const crypto::NodeIdentity& identity) {
  const crypto::PsaGuard psa;
  auto state = std::make_unique<State>();
  ES_CHECK(state->client.prepare(MBEDTLS_SSL_IS_CLIENT));
  ES_CHECK(state->server.prepare(MBEDTLS_SSL_IS_SERVER));
  ES_CHECK(state->use(identity));
  return std::shared_ptr<const TlsContext>(new TlsContext(std::move(state)));
}

const std::optional<PeerIdentity>& TlsContext::self() const { return state_->self; }

const mbedtls_ssl_config* TlsContext::server() const {
  ES_ASSERT(state_->self.has_value());
  return &state_->server.native;
}

const mbedtls_ssl_config* TlsContext::client() const { return &state_->client.native; }

}  // namespace es::transport
