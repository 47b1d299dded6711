#pragma once
// JoinCall: sends one request to a manager and receives the reply, for a joiner. The joiner has no
// certificate, and verifies the manager by the CA digest in its join token.

#include <string>

#include "core/base/done.h"
#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/tls_transport.h"

namespace es::transport {

class JoinCall {
 public:
  // `done` is called once, in a later iteration of the loop; it may destroy the JoinCall. Errors:
  // kUnauthorized (the peer is not a manager under the token's CA), kUnavailable (no connection, or
  // closed without a reply), kTimeout, kCorrupt (protocol error), kLimit (request too large).
  JoinCall(loop::Loop& loop, const SocketAddress& manager, const crypto::Digest& ca_digest,
           std::string request, Duration timeout, Done<std::string> done);
  JoinCall(const JoinCall&) = delete;
  JoinCall& operator=(const JoinCall&) = delete;

 private:
  void end(Result<std::string> result);

  loop::Loop& loop_;
  SocketAddress manager_;
  Done<std::string> done_;
  std::optional<Result<std::string>> result_;
  loop::Timer deadline_;
  loop::Timer report_;
  TlsTransport transport_;
};

}  // namespace es::transport
