#pragma once
// Memory: what the updater remembers of one channel. A run may be killed after any step, and a reboot
// erases everything, so no promise depends on it. It counts runs of the timer, which needs no clock.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/base/fields.h"
#include "core/updater/facts.h"
#include "core/updater/step.h"

namespace es::updater {

struct SourceNotes {
  uint64_t runs_until_poll = 0;
  int64_t answer_day = 0;    // the days since 1970 at its last answer
  bool has_failed = false;   // at the last request
  uint64_t killed_runs = 0;  // in a row, while they were using it

  static constexpr auto kFields = field_list(
      field(1, "RunsUntilPoll", &SourceNotes::runs_until_poll),
      field(2, "AnswerDay", &SourceNotes::answer_day), field(3, "Failed", &SourceNotes::has_failed),
      field(4, "KilledRuns", &SourceNotes::killed_runs));
  bool operator==(const SourceNotes&) const = default;
};

// Counts the runs in a row that have met the same thing.
struct RunCount {
  std::string subject = {};
  uint64_t runs = 0;

  // Counts this run, and returns the sum.
  uint64_t add(const std::string& met) {
    if (subject != met) *this = {met};
    return ++runs;
  }

  static constexpr auto kFields =
      field_list(field(1, "Subject", &RunCount::subject), field(2, "Runs", &RunCount::runs));
  bool operator==(const RunCount&) const = default;
};

// What one run leaves for the next. The host stores it after each decision, but not on the card.
struct Notes {
  std::map<std::string, SourceNotes> sources = {};  // by Source::id
  RunCount failures = {};                           // with the same servers
  RunCount claim_wait = {};                         // for the claim of another manager
  RunCount retry_wait = {};                         // after a release has lost the channel
  uint64_t runs_without_daemon = 0;
  // The last program that a repair could not install. It would cost a download at each run.
  std::string unusable_program = {};

  static constexpr auto kFields = field_list(
      field(1, "Sources", &Notes::sources), field(2, "Failures", &Notes::failures),
      field(3, "ClaimWait", &Notes::claim_wait), field(4, "RetryWait", &Notes::retry_wait),
      field(5, "RunsWithoutDaemon", &Notes::runs_without_daemon),
      field(6, "UnusableProgram", &Notes::unusable_program));
  bool operator==(const Notes&) const = default;
};

enum class UpgradeNeed : uint8_t {
  kNone,
  // All nodes that are up have the contents, but from a bundle that a key list may have revoked.
  kForLaterBoards,
  kBeforeStacks,
};

// The work of one run on the bundle of one source.
struct Attempt {
  enum class Claim : uint8_t { kNone, kRequested, kHeld };
  enum class RollOut : uint8_t { kNone, kCompared, kStarting, kRunning, kEnded };

  Source source;         // as it was at the start; it has a bundle
  size_t next_rule = 0;  // of the installation
  Claim claim = Claim::kNone;
  RollOut roll_out = RollOut::kNone;
  UpgradeNeed need = UpgradeNeed::kNone;
  Versions versions = {};
  bool is_new_for_node = false;
  bool is_new_for_cluster = false;
  bool has_new_program = false;
  bool awaits_stacks = false;
};

enum class Phase : uint8_t {
  kStarting,
  kPolling,    // It asks the URLs of the cards, without the lock.
  kChecking,   // It asks for the header that a release needs; see ChannelCheck.
  kSurveying,  // It asks the sources, and chooses a bundle.
  kInstalling,
  kRepairing,
  kClosing,  // It writes what is to be recorded.
};

// What only this run knows.
struct Run {
  Phase phase = Phase::kStarting;
  std::map<std::string, Status> answers = {};  // by Source::id
  std::optional<CheckPhase> check_phase = {};  // before the requests of the check
  uint32_t check_count = 0;                    // of the rounds of those requests
  bool has_first_header = false;               // from the last of those rounds
  std::optional<Attempt> attempt = {};
  std::set<std::string> abandoned = {};  // the sources of earlier attempts
  std::deque<Decision> closing = {};     // what is left to do; the last one is Done
  Outcome last = {};                     // of the last step other than Ask
};

struct Memory {
  Notes notes;
  Run run = {};

  // Records what has become of the step that next_step() has returned for `facts`.
  void note(const Facts& facts, const Step& step, Outcome outcome);
};

}  // namespace es::updater
