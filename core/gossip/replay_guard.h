#pragma once
// ReplayGuard: makes sure that a message is accepted only once. Every sender numbers its messages
// and its starts. Both numbers only increase, so no clock is needed. A number is accepted once, and
// not at all if it is older than what a network may reorder (the window of RFC 4303 §3.4.3).
// Messages from an earlier start of the sender are rejected.
//
// The name of a sender proves nothing: everyone who has the key can forge messages. A forged number
// far ahead would make all messages of the real sender look old. Therefore, a number alone is
// trusted only until the sender replies to a challenge by this node. The reply repeats a random
// number from the challenge, so it cannot be a replay. The guard then continues from the number in
// the reply, whether it is higher or lower than expected (lower after an SD card was restored).

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/gossip/message.h"

namespace es::gossip {

class ReplayGuard {
 public:
  // In messages: the default of RFC 4303 §3.4.3. At most 64, the bits of Sender::seen.
  static constexpr uint64_t kWindow = 64;
  static constexpr size_t kMaxSenders = kMaxMembers;  // above it, the longest silent is dropped

  // Returns the number for this node's next message.
  uint64_t next_number() { return ++last_sent_; }
  // Returns true if the message is new. Number 0 means that the sender does not number its
  // messages. The guard accepts it until it sees a number from this sender.
  bool accept(Instant now, NodeId sender, uint64_t start, uint64_t number);
  // Continues from the numbers in the sender's reply to a challenge. Numbers in the window around
  // it that were accepted before stay used.
  void resynchronize(Instant now, NodeId sender, uint64_t start, uint64_t number);
  // For a rejected message: whether it is newer than the sender's last reply. If so, it may be a
  // replay, or a genuine message that looks old because of a forged one.
  bool may_be_genuine(NodeId sender, uint64_t start, uint64_t number) const;
  void forget(NodeId sender) { senders_.erase(sender); }

 private:
  struct Sender {
    uint64_t start = 0;
    uint64_t highest = 0;
    uint64_t seen = 0;  // bit i: highest - i
    Instant last;
    std::pair<uint64_t, uint64_t> last_reply;  // start and number of the last reply
  };
  void evict_if_full();

  std::map<NodeId, Sender> senders_;
  uint64_t last_sent_ = 0;
};

}  // namespace es::gossip
