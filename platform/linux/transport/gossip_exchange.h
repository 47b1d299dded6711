#pragma once
// GossipExchange: one request and its reply over TCP, sealed with the gossip key. It carries the
// full membership state (push/pull in memberlist), which does not fit into a datagram. An attacker
// who replays a request cannot read the reply, and incarnation numbers make the stale state
// harmless.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/done.h"
#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/crypto/key_ring.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"

namespace es::transport {

class GossipExchange {
 public:
  // After sealing. Must hold the whole member list; a peer can make each stream buffer this much.
  static constexpr size_t kMaxMessageBytes = 256 * 1024;

  struct Limits {
    // Concurrent streams; further ones are rejected. With kMaxMessageBytes, the buffers of each
    // direction stay within 2 MiB.
    size_t max_inbound = 8;
    size_t max_outbound = 8;
    Duration timeout = seconds(5);  // for one stream, from connect to reply
  };
  struct Counters {
    uint64_t served = 0, rejected = 0;
  };
  // Called on the loop. They must not destroy the exchange.
  using Handler = std::function<std::string(const SocketAddress& from, std::string_view request)>;
  GossipExchange(loop::Loop& loop, Limits limits, crypto::KeyRing keys, Handler handler);
  ~GossipExchange();
  GossipExchange(const GossipExchange&) = delete;
  GossipExchange& operator=(const GossipExchange&) = delete;

  // Port 0 selects a free port. Errors: kInvalid, kIo.
  Result<SocketAddress> listen(const SocketAddress& address);
  void set_keys(crypto::KeyRing keys) { keys_ = std::move(keys); }

  // Sends a request. Calls `done` once, with the reply, in a later iteration of the loop. Its
  // errors: kInvalid (not an IP address), kLimit (too many calls at once, or the request is too
  // large), kUnavailable, kTimeout, kCorrupt (another key).
  void call(const SocketAddress& to, std::string_view request, Done<std::string> done);

  const Counters& counters() const { return counters_; }

 private:
  class Stream;

  void on_connection(int status);
  Stream& add_stream(Done<std::string> done);
  size_t count_streams(bool outbound) const;
  void end(Stream& stream, Result<std::string> result);
  void reap();

  loop::Loop& loop_;
  Limits limits_;
  crypto::KeyRing keys_;
  Handler handler_;
  Counters counters_;
  std::vector<std::unique_ptr<Stream>> streams_;
  std::vector<std::pair<Done<std::string>, Result<std::string>>> results_;  // reap() delivers them
  loop::Timer reaper_;
  loop::Handle<uv_tcp_t> listening_;
};

}  // namespace es::transport
