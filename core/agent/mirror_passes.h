#pragma once
// MirrorPasses: decides when this node copies its volumes to their mirrors, and when it hands one
// over (docs/internals/design/volumes.md#mirrors).

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <set>
#include "core/agent/effects.h"
#include "core/base/backoff.h"
#include "core/wire/readings.h"
#include "core/wire/session.h"

namespace es::agent {

// Besides that of one move. With two, a long first copy does not hold up all other mirrors.
constexpr size_t kMaxMirrorPasses = ports::kMaxPasses - 1;
// The first pass may reach the target before its assignment does.
constexpr Duration kMinPassBackoff = milliseconds(500);
constexpr Duration kMaxPassBackoff = minutes(1);
// A pass that is refused after this time has written much to the mirror's card, and the next one
// would write it again. So the delay then grows with each failure, beyond the age of the mirror.
constexpr Duration kMinLongPassTime = seconds(10);
constexpr Duration kMaxLongPassBackoff = hours(12);
// While its tasks still run. Together with the backoff, this outlasts a reboot of the target.
constexpr uint32_t kMaxMoveAttempts = 8;

// After this many failures in a row, the leader looks for another node for the mirror. Those for lack
// of a link do not count: a node that is down gets more time.
constexpr uint32_t kMaxMirrorFailures = 6;

using IsVolumeOpen = std::function<bool(const std::string& name)>;

class MirrorPasses {
 public:
  // Takes all mirrors of this node's volumes.
  void assign(const std::vector<wire::OutgoingMirror>& mirrors);
  // A pass has ended with `result`, or without one, has caught up.
  void changed(Instant now, VolumeMirrorId mirror, const std::optional<Status>& result);
  // `volumes`: all of this node. Returns when to call it again.
  Instant tick(Instant now, const std::vector<VolumeSummary>& volumes, const IsVolumeOpen& is_open,
               std::vector<Effect>& effects);

  // These mirrors get no pass, because they may be newer than their volumes.
  void set_unchecked(std::set<VolumeMirrorId> mirrors) { unchecked_ = std::move(mirrors); }
  bool is_unchecked(VolumeMirrorId mirror) const { return unchecked_.contains(mirror); }
  // These volumes get no pass, because a power cut may have torn them (node::MirrorHold).
  void set_held(std::set<std::string> volumes) { held_ = std::move(volumes); }
  // Returns true if the last pass to the mirror has failed with Reason::kMirrorIsSound.
  bool is_age_excused(VolumeMirrorId mirror) const { return excused_.contains(mirror); }

  // Says before each tick() whether the board shuts down and has no container left. From then on,
  // each mirror gets one pass at once.
  void set_shut_down(Instant now, bool is_shut_down);
  // Returns the nodes whose mirrors still wait for that pass; none after kLastPassTimeout.
  std::set<NodeId> awaited_nodes() const;

  bool has_move(VolumeMoveId move) const;
  // Returns true if no container may open the volume, because the last round of a move is due.
  bool is_handing_over(const std::string& volume) const;
  std::vector<wire::MoveReport> move_reports() const;
  // The mirrors with kMaxMirrorFailures.
  std::vector<VolumeMirrorId> failing() const;
  // The mirrors whose last pass has failed, or that have had none since the tasks were shut down.
  std::vector<wire::MirrorReadings> failures() const;

 private:
  enum class Stage : uint8_t { kCopying, kCaughtUp, kFinishing };
  struct Running {
    ports::MirrorPass pass;
    Instant started_at;
    bool is_interim = false;  // it updates the mirror while the move to its node waits for its turn
    Stage stage = Stage::kCopying;
    bool is_cancelled = false;
    bool is_last = false;  // it has begun after the tasks were shut down
  };
  struct Mirror {
    wire::OutgoingMirror assigned;  // with the strictest times of its group
    std::vector<wire::OutgoingMirror> companions = {};
    Instant due = {};
    Instant interim_due = {};
    Backoff backoff{kMinPassBackoff, kMaxPassBackoff};
    uint32_t failures = 0;   // in a row
    uint32_t refusals = 0;   // those of them that reached the node
    std::string error = {};  // of the last pass

    bool stops_tasks() const {
      return assigned.move && assigned.move->phase >= MovePhase::kStopping;
    }
    bool has_given_up() const { return assigned.move && failures >= kMaxMoveAttempts; }
    ports::MirrorPass pass(bool is_interim = false) const;
    bool needs(const Running& running) const;
  };

  struct Shutdown {
    Instant deadline;                     // kNever after it has passed
    std::set<VolumeMirrorId> ended = {};  // their last pass has succeeded or failed
    // The mirrors whose earlier pass was cancelled, and when to try next. Their nodes refuse a pass until
    // they have ended that one.
    std::map<VolumeMirrorId, Instant> retries = {};
  };

  bool lacks_last_pass(VolumeMirrorId id) const {
    return shutdown_ && !shutdown_->ended.contains(id);
  }
  // Makes the last passes due. Returns when to call it again.
  Instant advance_shutdown(Instant now, std::vector<Effect>& effects);
  bool may_start(const ports::MirrorPass& pass, const std::vector<VolumeSummary>& volumes) const;

  std::map<VolumeMirrorId, Mirror> mirrors_;  // only the first of each group or move
  std::set<VolumeMirrorId> unchecked_;
  std::set<std::string> held_;
  std::set<VolumeMirrorId> excused_;
  std::map<VolumeMirrorId, Running> running_;  // also those that are no longer assigned
  std::optional<Shutdown> shutdown_;
};

}  // namespace es::agent
