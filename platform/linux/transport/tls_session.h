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
#include "platform/linux/transport/tls_context.h"

namespace es::transport {

class TlsSession {
 public:
  enum class Side { kServer, kClient };

  struct ExpectedPeer {
    std::optional<NodeId> node;  // the peer must be this node
    // From the join token: the only CA that a joiner trusts.
    std::optional<crypto::Digest> ca_digest;
  };

  // Errors: kIo.
  static Result<TlsSession> make(std::shared_ptr<const TlsContext> context, Side side,
                                 ExpectedPeer expected);
  ~TlsSession();
  TlsSession(TlsSession&&) noexcept;
  TlsSession& operator=(TlsSession&&) noexcept;

  // Takes ciphertext from the peer. It must stay valid until the next handshake() or read() that
  // asks for more.
  void feed(std::string_view ciphertext);

  // Returns true when the handshake is complete, false if it needs more data from the peer. Errors,
  // final: kUnauthorized (one side refuses the other), kCorrupt (not TLS 1.3).
  Result<bool> handshake();
  bool complete() const;
  // Empty if the peer has no certificate. Pre: complete().
  const std::optional<PeerIdentity>& peer() const;

  // Returns the number of bytes written to `to`; 0: needs more data from the peer. Errors, final:
  // kUnavailable (the peer sent close_notify), kUnauthorized (the peer refuses us), kCorrupt. Pre:
  // complete().
  Result<size_t> read(char* to, size_t size);

  // Pre: complete(). Errors, final: kIo.
  Status write(std::string_view plain);
  // Appends the alert that ends the session (RFC 8446 §6.1) to output().
  void send_close_notify();

  // Ciphertext for the peer. The caller sends it, clears it, and limits its size.
  std::string& output();

 private:
  struct State;
  explicit TlsSession(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace es::transport
