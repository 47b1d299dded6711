#pragma once
// TlsSession: TLS 1.3 between two byte streams, without a socket or a clock. feed() takes encrypted
// data, and output() returns it. A peer with a certificate is verified before the handshake ends;
// before that, no data is exchanged.

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/model/peer_identity.h"
#include "platform/linux/crypto/certificate.h"
#include "platform/linux/transport/tls_context.h"

namespace es::transport {

class TlsSession {
 public:
  enum class Side { kServer, kClient };

  struct Demands {
    std::optional<NodeId> node;               // the peer must be this node
    std::optional<crypto::Digest> authority;  // digest from the token: all that a newcomer trusts
  };

  // Errors: kIo.
  static Result<TlsSession> make(std::shared_ptr<const TlsContext> context, Side side,
                                 Demands demands);
  ~TlsSession();
  TlsSession(TlsSession&&) noexcept;
  TlsSession& operator=(TlsSession&&) noexcept;

  // Takes ciphertext from the peer. It must stay valid until the next shake_hands() or read() that
  // asks for more.
  void feed(std::string_view ciphertext);

  // Returns true when the handshake is complete, false if it needs more data from the peer. Errors,
  // final: kUnauthorized (one side refuses the other), kCorrupt (not TLS 1.3).
  Result<bool> shake_hands();
  bool complete() const;
  // Empty if the peer has no certificate. Pre: complete().
  const std::optional<PeerIdentity>& peer() const;

  // Returns the number of bytes written to `to`; 0: needs more data from the peer. Errors, final:
  // kUnavailable (the peer said goodbye), kUnauthorized (the peer refuses us), kCorrupt. Pre:
  // complete().
  Result<size_t> read(char* to, size_t size);

  // Pre: complete(). Errors, final: kIo.
  Status write(std::string_view plain);
  void say_goodbye();

  // Ciphertext for the peer. The caller sends it, clears it, and limits its size.
  std::string& output();

 private:
  struct State;
  explicit TlsSession(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace es::transport
