#include "platform/linux/mirrors/rounds.h"

#include <algorithm>
#include "core/base/log.h"

namespace es::mirrors {

namespace {

constexpr int kMaxCatchUpRounds = 10;
// While a move waits for its tasks to stop. kMaxJournalFiles must suffice for them.
constexpr int kMaxRounds = 400;
constexpr int kMaxRestarts = 2;
constexpr Duration kShortRoundOfMove = seconds(1);

Result<RoundResult> run_each(const std::vector<TreeDiffer*>& differs, bool is_last,
                             Instant deadline = kNever) {
  RoundResult all;
  for (TreeDiffer* differ : differs) {
    ES_TRY(const RoundResult one, differ->run(is_last, deadline));
    all = {all.has_changes || one.has_changes, all.is_whole && one.is_whole,
           all.paused + one.paused};
  }
  return all;
}

Result<Instant> run_last_round(const std::vector<TreeDiffer*>& differs, Instant deadline,
                               Writers& writers) {
  const Instant begun = os::steady_now();
  const Result<RoundResult> round = run_each(differs, true, deadline);
  const Status resumed = writers.resume();
  if (!round.ok() && round.error().code == Errc::kTimeout)
    return freeze_too_short(writers.pause_limit());
  if (!round.ok()) return round.error();
  if (!resumed.ok()) return resumed.error();
  if (!round->is_whole)
    return conflict("a program outside its tasks has changed the volume; stop it");
  return begun;
}

}  // namespace

Error freeze_too_short(Duration limit) {
  return {Errc::kTimeout, "its changed files cannot be copied within the " +
                              LogField("limit", limit).value +
                              " for which its tasks may be frozen; raise the label "
                              "edgeswarm.volume.freeze-timeout"};
}

Result<Instant> run_rounds(const std::vector<TreeDiffer*>& differs,
                           const std::function<Status()>& sync, bool is_consistent,
                           Writers& writers) {
  const Duration limit = writers.pause_limit();
  const Duration short_round = limit == kNoPauseLimit ? kShortRoundOfMove : limit / 4;
  Duration previous;
  bool has_caught_up = false;
  for (int number = 1, restarts = 0;; ++number) {
    const Instant begun = os::steady_now();
    Duration paused;
    if (number <= kMaxRounds) {
      ES_TRY(const RoundResult round, run_each(differs, false));
      paused = round.paused;
      // Each file was still as in the copy after the round had begun.
      is_consistent = is_consistent && !round.has_changes && round.is_whole;
      if (is_consistent && limit != kNoPauseLimit) return begun;
    }
    const Duration reading = os::steady_now() - begun - paused;
    ES_CHECK(sync());
    const Duration taken = os::steady_now() - begun;
    const bool has_stalled =
        number >= kMaxCatchUpRounds || (number > 2 && taken > previous * 3 / 4);
    previous = taken;
    has_caught_up = has_caught_up || taken <= short_round || has_stalled;
    // The last round would read whole files, with the tasks frozen.
    if (std::ranges::any_of(differs, &TreeDiffer::has_lost_track) && restarts++ < kMaxRestarts) {
      number = 0;
      has_caught_up = false;
    }
    if (!has_caught_up) continue;
    if (limit != kNoPauseLimit && reading > limit) return freeze_too_short(limit);
    ES_TRY(const std::optional<Instant> deadline, writers.pause());
    if (deadline) return run_last_round(differs, *deadline, writers);
  }
}

}  // namespace es::mirrors
