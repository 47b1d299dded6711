#pragma once
// HandshakeWatch: tells which nodes have tried to begin a WireGuard session with this one.
//
// WireGuard silently drops a handshake whose time is not above the peer's last one (WireGuard paper,
// section 5.1). A board whose clock has gone back is therefore cut off until the receiver creates that
// peer anew. The kernel counts no such drops, so this watches the first message of each handshake.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "core/base/result.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

// This must be above the round trip of any working link, and below the 5 s after which the sender
// tries again.
constexpr Duration kHandshakeTimeout = seconds(3);

class HandshakeWatch {
 public:
  // `check` gets the sender's address kHandshakeTimeout after its message. That is not authenticated.
  HandshakeWatch(loop::Loop& loop, std::function<void(uint32_t ip)> check);

  // Does nothing if it runs already. Errors: kIo.
  Status start();
  void stop() { socket_.reset(); }

 private:
  void receive();
  void check_due();

  loop::Loop& loop_;
  const std::function<void(uint32_t)> check_;
  std::optional<loop::Readable> socket_;
  std::map<uint32_t, Instant> due_at_;  // by sender
  loop::Timer timer_;
};

}  // namespace es::dataplane
