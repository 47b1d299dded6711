#pragma once
// GossipExchange: a question and an answer over TCP, encrypted with the gossip key, for the full
// exchange of membership, which does not fit into datagrams. An attacker who replays a recorded
// question cannot read the answer. A question changes nothing that incarnation numbers do not
// protect.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/crypto/key_ring.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"

namespace es::transport {

class GossipExchange {
 public:
  static constexpr size_t kMaxMessage = 256 * 1024;  // encrypted

  struct Limits {
    size_t answering = 8;  // conversations at a time; further ones are turned away
    size_t asking = 8;
    Duration patience = seconds(5);  // for one conversation
  };
  struct Counters {
    uint64_t asked = 0, answered = 0, failed = 0, turned_away = 0;
  };
  // Called on the loop. They must not destroy the exchange.
  using Answer = std::function<std::string(const SocketAddress& from, std::string_view question)>;
  using Done = std::function<void(Result<std::string>)>;

  GossipExchange(loop::Loop& loop, Limits limits, crypto::KeyRing keys, Answer answer);
  ~GossipExchange();
  GossipExchange(const GossipExchange&) = delete;
  GossipExchange& operator=(const GossipExchange&) = delete;

  // Port 0 selects a free port. Errors: kInvalid, kIo.
  Result<SocketAddress> listen(const SocketAddress& address);
  void set_keys(crypto::KeyRing keys) { keys_ = std::move(keys); }

  // Calls `done` once, in a later iteration of the loop. Its errors: kInvalid (not an IP address),
  // kLimit (too many questions at once, or the question is too large), kUnavailable, kTimeout,
  // kCorrupt (another key).
  void ask(const SocketAddress& to, std::string_view question, Done done);

  const Counters& counters() const { return counters_; }

 private:
  class Conversation;

  void on_connection(int status);
  Conversation& begin(Done done);
  size_t count(bool asking) const;
  void end(Conversation& conversation, Result<std::string> result);
  void reap();

  loop::Loop& loop_;
  Limits limits_;
  crypto::KeyRing keys_;
  Answer answer_;
  Counters counters_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, std::unique_ptr<Conversation>> conversations_;
  std::vector<std::pair<Done, Result<std::string>>> results_;  // reap() delivers them
  loop::Timer reaper_;
  loop::Handle<uv_tcp_t> listening_;
};

}  // namespace es::transport
