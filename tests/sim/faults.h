#pragma once
// FaultInjector: applies the faults of a simulation run. They are drawn as a list in advance, so
// that a failing seed can run again with only some of them, which is how it is shrunk.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "tests/sim/cluster.h"

namespace es::sim {

enum class FaultKind : uint8_t {
  kKill,  // the daemon; containers keep running
  kPowerOff,
  kDieAtWrite,   // the daemon, at write (amount + 1) / 2 from now; odd amount: the write is durable
  kRestartLoop,  // killed again and again, less than a second after each start
  kCutOff,       // from all other boards
  kCutOneWay,    // nothing from `board` reaches `other`
  kCutPair,      // nothing passes between `board` and `other`
  kSplit,        // separates boards with a set bit in `amount` from the rest
  kClog,         // `amount` bytes a second from the board to each other board
  kSlow,         // `amount` milliseconds more each way
  kBlackHole,    // drops the board's packets above `amount` bytes; odd amount: only those it sends
  kDiskStalls,
  kDiskRefuses,  // no space or EIO; odd amount: the operator restarts the daemon afterwards
  kWallJumps,    // by `amount` seconds minus 400 days
  kWallIn1970,   // reboots without a clock; the right time comes later
  kStartsHang,   // containers do not start
  kExitsLost,    // of containers, until the daemon restarts or the fault ends
  kMoves,        // reboots with a new address
  kCorruption,   // after a power cut, part of the log or the snapshot is unreadable
  // After a power cut the card is empty, as when its votes are unreadable and the operator starts
  // over
  kWiped,
  kShutdown,      // orderly; it is cancelled if it has not finished when the fault ends
  kUnplugged,     // cut off, and the board knows it
  kSitePowerOff,  // all boards; they come back in the order of their indexes from `board` on
};
constexpr size_t kFaultKinds = static_cast<size_t>(FaultKind::kSitePowerOff) + 1;

struct Fault {
  Duration at;  // since begin()
  Duration lasts;
  FaultKind kind = FaultKind::kKill;
  size_t board = 0;
  size_t other = 0;
  uint64_t amount = 0;
};

std::string to_string(const Fault& fault, Cluster& cluster);

// Draws `count` faults within `span`, sorted by time. At most one of them is corruption or a wiped
// card: if two of three managers lost their data, acknowledged writes could be lost. `may_wipe`:
// set it only if no roles change; else the only other manager could be demoted while this one loses
// its card.
std::vector<Fault> draw_faults(Prng& prng, size_t boards, Duration span, size_t count,
                               bool may_wipe);

// The same, but no fault loses data, and one board is enough. So there may be fewer than `count`.
std::vector<Fault> draw_transient_faults(Prng& prng, size_t boards, Duration span, size_t count);

class FaultInjector {
 public:
  // Must outlive all actions in the cluster's schedule. The cluster must outlive this object.
  FaultInjector(Cluster& cluster, std::vector<Fault> list)
      : cluster_(cluster), list_(std::move(list)) {}

  // Schedules all faults, counted from now.
  void begin();
  // Repairs everything, cancels the faults that are left and starts every board that is down.
  void end();

  const std::vector<Fault>& list() const { return list_; }

 private:
  void inject(const Fault& fault);
  void inject_network(const Fault& fault);
  void inject_board(const Fault& fault);
  void repair(const Fault& fault);
  static void corrupt_disk(Board& board, uint64_t position);
  size_t count_managers();
  void loop_restarts(Board& board, Instant until);
  void crash(Board& board, uint64_t kept);
  template <class Act>
  void for_each_other(size_t board, Act act);

  Cluster& cluster_;
  std::vector<Fault> list_;
  uint64_t moves_ = 0;
  // Enough managers were left when the last board with corruption or a wiped card lost its power
  bool may_lose_data_ = false;
  bool ended_ = false;
};

}  // namespace es::sim
