#pragma once
// Situation: the facts and the memory of one decision, with the questions that all rules ask of them.

#include <optional>
#include <string>

#include "core/updater/memory.h"

namespace es::updater {

// The usual pause of edgeswarm-update.timer.
constexpr Duration kTimerInterval = minutes(15);
// These take less than a day even if each lasts until TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kRunsPerPoll = 8;
// After this many runs, which take at least three hours, a channel that fails is a problem, and a claim
// that has not moved is abandoned. The time must stay above that TimeoutStartSec.
constexpr uint64_t kMaxFruitlessRuns = 12;

inline int64_t day_of(WallTime time) { return time.ns / hours(24).ns; }

struct Situation {
  const Facts& facts;
  Notes& notes;
  Run& run;
  // A new one if the cluster has none, or if it cannot be read.
  const Channel row =
      facts.channels.ok() ? channel_named(*facts.channels, facts.name) : Channel{facts.name};
  std::string output = {};  // for the Decision
  std::string warnings = {};

  bool is_timer() const { return facts.trigger == Trigger::kTimer; }
  bool is_first_boot() const { return facts.trigger == Trigger::kFirstBoot; }
  // Returns true if the run acts for the whole cluster.
  bool is_for_cluster() const { return facts.standing == Standing::kManager && !facts.is_local; }
  // Returns true if the run is about a channel, and so takes turns with the other managers. Nothing
  // repeats the work on a file.
  bool takes_turns() const;
  bool has_claim() const { return row.claim && row.claim->node == facts.self; }

  bool has_source(SourceKind kind) const;
  // Returns null if it is gone.
  const Source* source(const std::string& id) const;
  bool has_answered(const Source& source) const;
  // Returns false for a URL of the cards that a bundle has replaced.
  bool is_in_use(const Source& source) const;
  bool is_poll_due(const Source& source) const;

  // Both return whether the timer may begin an update now. Errors: the clock is not set, or the
  // window of the cards cannot be read.
  Result<bool> is_channel_window_open() const;
  // A bundle's own window counts in the place of the channel's. Pre: `source` has a bundle.
  Result<bool> is_window_open(const Source& source) const;

  // Returns the command that records this manager's problem, or ends it if `cause` is empty. Returns
  // nothing if the row says so already.
  std::optional<ChangeChannel> problem_report(BundleFault fault, const std::string& cause) const;
  // Returns the command that records that `source` has served its bundle, and changes `settings` as
  // the leader will. Returns nothing if that changes nothing.
  std::optional<ChangeChannel> confirmation(const Source& source, ChannelSettings& settings) const;
  // "shop (sequence 3)"
  std::string title_of(const BundleId& bundle) const;
};

}  // namespace es::updater
