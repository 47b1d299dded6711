#pragma once
// TimeRole: whom a board asks for the time, and whom it tells
// (docs/internals/design/operation.md#time). These functions do no I/O.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/wire/clock.h"

namespace es::daemon {

// The strata at which managers offer their own clocks. A manager ignores sources at and above its
// own, so the first must exceed the 10 that is customary for a server without a source. The second
// leaves room for two steps below a chip, and for one before 16, which means unsynchronized.
constexpr uint32_t kClockChipStratum = 11;
constexpr uint32_t kLeaderStratum = 14;

// What a node knows about its cluster. All addresses are IP addresses as inet_ntop(3) writes them.
struct TimePeers {
  bool is_manager = false;
  bool leads = false;                 // or was the last to lead
  std::string leader;                 // the last known; empty: none, or this node
  std::vector<std::string> managers;  // without this node
  std::vector<std::string> nodes;     // without this node; only managers know them
};

struct TimeRole {
  std::vector<std::string> sources;  // managers to follow, unless the board has a source of its own
  std::vector<std::string> clients;  // who may ask
  uint32_t local_stratum = 0;        // 0: it does not offer its own clock

  static constexpr auto kFields =
      field_list(field(1, "Sources", &TimeRole::sources), field(2, "Clients", &TimeRole::clients),
                 field(3, "LocalStratum", &TimeRole::local_stratum));
  bool operator==(const TimeRole&) const = default;
};

TimeRole time_role(const TimePeers& peers, bool has_clock_chip);

// What chronyd reports.
struct ChronyState {
  struct Source {
    std::string address;
    bool is_reference_clock = false;
    bool is_usable = false;  // it answers, and passes the tests that need no other source
    bool is_selected = false;
    bool has_jumped = false;  // its samples contradict each other
  };

  bool is_synchronized = false;  // to a source, which may have gone since
  uint32_t stratum = 0;
  std::vector<Source> sources;

  // `text`: the output of `chronyc -c -n -m tracking sources`. Skips lines that it does not know.
  static ChronyState parse(std::string_view text);

  // `applied`: what the daemon has configured; all other sources are the board's own. Never kRtc.
  wire::TimeSource source(const TimeRole& applied) const;
  // True if the time comes from a server, GPS or a clock chip, and not from a leader's saved time.
  bool has_real_time() const { return is_synchronized && stratum <= kLeaderStratum; }
};

struct ChronyChange {
  std::vector<std::string> commands;  // for chronyc, in this order
  TimeRole applied;                   // after them
};

// Returns what takes chronyd from `applied` to `wanted`. It removes only what the daemon has added.
ChronyChange change_role(const ChronyState& state, const TimeRole& applied, const TimeRole& wanted);

}  // namespace es::daemon
