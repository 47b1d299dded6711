#pragma once
// NewcomerCall: sends one question to a manager and receives the answer, for a board that has only
// a join token. The board verifies the manager by the digest of the cluster's authority, and has no
// certificate itself.

#include <functional>
#include <string>

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/tls_transport.h"

namespace es::transport {

class NewcomerCall {
 public:
  // Called once, in a later iteration of the loop; it may destroy the NewcomerCall. Errors:
  // kUnauthorized (the manager's authority is not the token's), kUnavailable (no answer), kTimeout,
  // kCorrupt (the peer does not speak our protocol), kLimit (question too large).
  using Done = std::function<void(Result<std::string> answer)>;

  NewcomerCall(loop::Loop& loop, const SocketAddress& manager, const crypto::Digest& authority,
               std::string question, Duration patience, Done done);
  NewcomerCall(const NewcomerCall&) = delete;
  NewcomerCall& operator=(const NewcomerCall&) = delete;

 private:
  void end(Result<std::string> result);

  loop::Loop& loop_;
  SocketAddress manager_;
  Done done_;
  std::optional<Result<std::string>> result_;
  loop::Timer deadline_;
  loop::Timer report_;
  TlsTransport transport_;
};

}  // namespace es::transport
