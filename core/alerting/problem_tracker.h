#pragma once
// ProblemTracker: turns what a manager observes into a history of problems, and decides what each
// receiver of alerts must be told (docs/internals/design/operation.md#alerts).
//
// Every manager has one. Only the sender observes: the leader or, without one, the manager with the
// lowest ID among those that reach each other. The others merge its history, so that they can go on.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/model/alert_settings.h"
#include "core/wire/problem_history.h"

namespace es::alerting {

// A problem ends when it has been absent for this long. Each earlier alert for the same problem within
// kFlapWindow makes the time four times as long, up to 43 minutes.
constexpr Duration kHoldDownTime = seconds(10);
constexpr Duration kFlapWindow = hours(6);
// A problem that has ended twice within this time before it begins keeps returning. Its delay counts
// from the first of these, and it ends only after twice its longest pause.
constexpr Duration kRecurrenceWindow = hours(3);
// Problems that begin within this time share a message. A node's tasks fail that much after the node.
constexpr Duration kGroupWindow = seconds(30);

struct Observation {
  Instant now;
  WallTime wall;
  std::vector<wire::ProblemRecord> problems;  // errors first; only their level and texts count
  // True for a problem that could not have been seen, such as the full disk of a node that is down.
  std::function<bool(const wire::ProblemRecord&)> is_hidden = {};
  bool has_quorum = true;  // without one, the tables cannot show that a problem has ended
};

class ProblemTracker {
 public:
  // `seed` must differ between managers, and between their starts.
  explicit ProblemTracker(uint64_t seed) : prng_(seed) {}

  // A problem enters the history when two observations in a row have it.
  void observe(const Observation& observation, const AlertSettings& settings);
  // Records something that has happened, and makes it due at once.
  void add_event(wire::ProblemRecord event, const AlertSettings& settings, WallTime wall);
  // Records a result of failure_of(), or an unclean start. It is never due.
  void add_failure(wire::ProblemRecord failure);
  // True while a problem is about to begin or to end, so that the next observation should come soon.
  bool is_changing() const;
  // Returns when a problem will have lasted long enough for a receiver; kNever if none waits.
  Instant next_deadline(const AlertSettings& settings, Instant now) const;

  // Returns what the receiver must be told now, the oldest first.
  std::vector<wire::ProblemRecord> pending(const AlertReceiver& receiver) const;
  // The receiver has taken `told`, which is a result of pending().
  void confirm(uint64_t receiver, const std::vector<wire::ProblemRecord>& told);
  // Records the outcome of a request; `error` is empty after a success.
  void set_error(uint64_t receiver, const std::string& error);
  // Returns the problems that have lasted for the delay of a heartbeat, and have not ended, with the
  // level that they have now.
  std::vector<wire::ProblemRecord> lasting(const AlertReceiver& receiver) const;

  // Adds what another manager knows. The leader keeps its own texts, which are the newest.
  void merge(const wire::ProblemHistory& other, Instant now, bool is_leader);
  const wire::ProblemHistory& history() const { return history_; }
  // Covers all but texts and times, which may differ between managers. With `only_alerts`, it
  // ignores what no receiver is told.
  uint64_t hash(bool only_alerts = false) const;

 private:
  // What this manager has seen of a problem that has not ended.
  struct Sighting {
    Instant first_at;
    WallTime first_wall = {};
    bool is_present = false;        // in the last observation
    Instant absent_since = kNever;  // not while it is hidden
    WallTime absent_wall = {};
    wire::RecordLevel level = wire::RecordLevel::kError;  // when it was last present
    Instant caused_at = kNever;  // when it was last seen as the consequence of a lost node
  };

  void see(const wire::ProblemRecord& problem, const Observation& observation,
           std::map<std::string, Sighting>& candidates);
  void end_absent(const Observation& observation);
  void mark_due(const AlertReceiver& receiver, Instant now);
  struct Recurrence {
    Duration age;  // of the first appearance, when the record began; 0: it does not keep returning
    Duration longest_pause;
  };
  Recurrence recurrence_of(const wire::ProblemRecord& record) const;
  wire::ProblemRecord as_posted(wire::ProblemRecord record) const;
  Duration hold_down_of(const wire::ProblemRecord& record) const;
  // Null if the record has ended, or is not present, or is about the receiver itself.
  const Sighting* sighting_for(const AlertReceiver& receiver,
                               const wire::ProblemRecord& record) const;
  bool is_refuted(const wire::ProblemRecord& unknown, Instant now) const;
  // Sorts the history, joins the records of one problem, and applies the limits.
  void normalize();

  Prng prng_;
  Instant observed_at_;
  std::optional<WallTime> quorum_since_;  // each observation since then has had a quorum
  wire::ProblemHistory history_;
  std::map<uint64_t, Sighting> sightings_;      // by the ID of each record that has not ended
  std::map<std::string, Sighting> candidates_;  // by key: only the last observation had them
};

}  // namespace es::alerting
