#include "core/updater/next_step.h"

#include <algorithm>
#include <utility>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/membership/founding.h"
#include "core/updater/closing.h"
#include "core/updater/installation.h"
#include "core/updater/survey.h"

namespace es::updater {

namespace {

// These take at least half an hour, which is longer than any restart, and than the trial of a system.
constexpr uint64_t kRunsBeforeRepair = 3;
// A release needs two headers, this far apart. One alone may come while a VPN restarts, or before it has
// connected and taken its routes.
constexpr Duration kCheckDelay = seconds(15);
// A single lost request must not take a release back.
constexpr uint32_t kMaxCheckRounds = 3;
constexpr Duration kCheckInterval = seconds(10);

class Planner {
 public:
  Planner(const Facts& facts, Memory& memory) : now_{facts, memory.notes, memory.run} {}

  Decision decide();

 private:
  using Kind = Ending::Kind;
  // Each function of a phase returns the next step, or nothing after it has begun another phase.
  using Next = std::optional<Step>;

  Next enter(Phase phase) {
    run_.phase = phase;
    return std::nullopt;
  }
  Next end(Kind kind, Error error = {}) {
    close_run(now_, {kind, std::move(error)});
    return std::nullopt;
  }
  Next end(Kind kind, const std::string& text) { return end(kind, precondition(text)); }
  Next begin_attempt(const Source& source) {
    run_.attempt = Attempt{source};
    return enter(Phase::kInstalling);
  }

  Next advance();
  Next start();
  Next start_first_boot();
  Next poll();
  Next check_channel();
  Next end_check();
  Next choose_bundle();
  Next choose_first_bundle(const Survey& found);
  Next choose_due_bundle(const Survey& found);
  Next end_without_bundle(const Survey& found);
  Next end_with_known_bundle(const Survey& found);
  Next end_dry_run();
  Next install();
  Next end_complete_attempt();
  Next end_failed_attempt(const Outcome& failure);
  Next repair();
  Next close();
  bool is_retry_due(const Source& source);
  void give_up_unless_needed(const Survey& found, Kind kind);

  Situation now_;
  const Facts& facts_ = now_.facts;
  const Channel& row_ = now_.row;
  Run& run_ = now_.run;
};

Planner::Next Planner::start() {
  if (facts_.trigger == Trigger::kFirstBoot) return start_first_boot();
  if (facts_.trigger == Trigger::kDryRun || now_.has_source(SourceKind::kFile))
    return enter(Phase::kSurveying);
  if (!now_.is_timer()) return enter(Phase::kPolling);
  for (auto& [id, source] : now_.notes.sources)
    source.runs_until_poll -= source.runs_until_poll > 0 ? 1 : 0;
  // The supervisor of a trial restarts the daemon, and goes back by itself.
  const bool is_dead = facts_.standing == Standing::kNoDaemon && !facts_.is_on_trial;
  now_.notes.runs_without_daemon = is_dead ? now_.notes.runs_without_daemon + 1 : 0;
  if (facts_.standing == Standing::kManager) return enter(Phase::kPolling);
  if (now_.notes.runs_without_daemon < kRunsBeforeRepair)
    return Done{facts_.card_urls.empty() ? Status() : facts_.daemon};
  run_.phase = Phase::kRepairing;
  return Lock{};
}

// A first card that was flashed again must not bring back its old stacks and images. It has joined as a
// worker, or else finds that the cluster has had a bundle.
Planner::Next Planner::start_first_boot() {
  if (!facts_.daemon.ok()) return Done{facts_.daemon};
  if (facts_.standing == Standing::kWorker) {
    now_.output += "This board has joined a cluster that exists, so it applies no bundle.\n";
    return Done{};
  }
  if (facts_.standing != Standing::kManager) return Done{unavailable("waiting for the cluster")};
  if (!facts_.channels.ok()) return Done{facts_.channels.error()};
  const bool has_verdict = row_.last.is_first() && (row_.outcome == BundleOutcome::kFailed ||
                                                    row_.outcome == BundleOutcome::kReplaced);
  return row_.has_deployed || has_verdict ? end(Kind::kCurrent) : enter(Phase::kSurveying);
}

// The URLs of the cards come before the lock, whose holder may wait for the server of a thief. No bundle
// can change them, so they always bring a key list, another URL or another window to the site.
Planner::Next Planner::poll() {
  for (const Source& source : facts_.sources) {
    const bool is_of_cards = std::ranges::count(facts_.card_urls, source.url) > 0;
    if (is_of_cards && !run_.answers.contains(source.id) && now_.is_poll_due(source))
      return Ask{source.id};
  }
  run_.phase = Phase::kChecking;
  return Lock{};
}

// The check ignores the window, because the release is there already.
Planner::Next Planner::check_channel() {
  if (!now_.takes_turns()) return enter(Phase::kSurveying);
  if (!facts_.channels.ok()) return end(Kind::kError, facts_.channels.error());
  const ChannelCheck& check = row_.check;
  if (check.phase == CheckPhase::kNone || !now_.has_source(SourceKind::kServer) ||
      run_.check_count > kMaxCheckRounds)
    return end_check();
  const auto pause = [this](Duration duration) {
    std::erase_if(run_.answers, [this](const auto& one) {
      const Source* const source = now_.source(one.first);
      return source == nullptr || source->kind == SourceKind::kServer;
    });
    return Pause{duration};
  };
  if (!run_.check_phase) run_.check_phase = check.phase;
  const auto has_sent_header = [this](const Source& one) {
    return one.kind == SourceKind::kServer && now_.has_answered(one) && one.unverified;
  };
  const bool has_header = std::ranges::any_of(facts_.sources, has_sent_header);
  for (const Source& source : facts_.sources) {
    if (!has_header && source.kind == SourceKind::kServer && !run_.answers.contains(source.id))
      return Ask{source.id};
  }
  const bool had_header = std::exchange(run_.has_first_header, has_header);
  if (has_header && !had_header && *run_.check_phase == CheckPhase::kDeployed)
    return pause(kCheckDelay);
  const bool is_news = has_header
                           ? *run_.check_phase != CheckPhase::kDeploying || check.is_unanswered
                           : !check.is_unanswered;
  if (!is_news) return end_check();
  if (!has_header && ++run_.check_count < kMaxCheckRounds) return pause(kCheckInterval);
  run_.check_count = kMaxCheckRounds + 1;
  return ChangeChannel{
      {.name = facts_.name,
       .action = has_header ? ChannelAction::kAnswered : ChannelAction::kUnanswered,
       .phase = *run_.check_phase}};
}

Planner::Next Planner::end_check() {
  run_.check_phase.reset();
  run_.check_count = 0;
  run_.has_first_header = false;
  if (!run_.last.ok()) return end(Kind::kError, run_.last.error);
  if (!run_.attempt) return enter(Phase::kSurveying);
  const BundleId& id = run_.attempt->source.bundle->id;
  add_closing_step(now_, Discard{});
  if (row_.last != id || row_.outcome != BundleOutcome::kDeploying ||
      row_.check.phase == CheckPhase::kNone)
    return end(Kind::kApplied, "Applied bundle " + now_.title_of(id) + ".");
  return end(Kind::kNewFault,
             "no header has come from the server since the release of sequence " +
                 std::to_string(id.sequence) +
                 "; without one, the services that can affect the board's network go back in ten "
                 "minutes");
}

Planner::Next Planner::choose_bundle() {
  if (now_.takes_turns() && facts_.trigger != Trigger::kDryRun && !facts_.channels.ok())
    return end(Kind::kError, facts_.channels.error());
  if (const Source* const source = next_source_to_ask(now_)) return Ask{source->id};
  if (facts_.trigger == Trigger::kDryRun) return end_dry_run();
  const Survey found = survey(now_);
  if (now_.is_first_boot()) return choose_first_bundle(found);
  if (!found.offers.empty() && is_due(now_, *found.offers.front()->bundle))
    return choose_due_bundle(found);
  if (now_.takes_turns()) return end_without_bundle(found);
  if (found.offers.empty())
    return end(Kind::kError, (found.outage.ok() ? found.refusal : found.outage).error());
  return end(Kind::kCurrent,
             "Bundle " + now_.title_of(found.offers.front()->bundle->id) + " is already applied.");
}

// The bundle comes before the boards, so that whoever is at the site hears of a missing stick at once.
Planner::Next Planner::choose_first_bundle(const Survey& found) {
  if (found.offers.empty()) {
    // A key list may have revoked the bundle of the cards, which nobody can replace. The site does not
    // need it if a channel has brought stacks.
    const std::optional<BundleId>& unverified = facts_.sources.front().unverified;
    const auto has_listed_release = [](const Channel& one) {
      return one.has_deployed && one.last.key_list != 0;
    };
    if (unverified && unverified->key_list < facts_.key_list && facts_.channels.ok() &&
        std::ranges::any_of(*facts_.channels, has_listed_release))
      return end(Kind::kCurrent);
    return end(Kind::kError, (found.outage.ok() ? found.refusal : found.outage).error());
  }
  // A volume stays where its task first runs, so an early deploy would put all data on a few boards.
  const NewSite& site = facts_.site;
  const bool has_most = site.board_count - site.missing_boards.size() >=
                        membership::majority_of_boards(site.board_count);
  if (!site.missing_boards.empty() && !(has_most && site.has_waited))
    return end(Kind::kError, unavailable("waiting for " + joined_with(site.missing_boards, ", ")));
  return begin_attempt(*found.offers.front());
}

// The pauses are those of a system that has lost its channel.
bool Planner::is_retry_due(const Source& source) {
  const uint32_t count = row_.check.rollback_count;
  if (count == 0 || source.bundle->id != row_.last || !now_.is_timer() ||
      source.kind != SourceKind::kServer)
    return true;
  const auto runs = static_cast<uint64_t>(channel_retry_backoff(count - 1).ns / kTimerInterval.ns);
  return now_.notes.retry_wait.add(row_.last.digest + std::to_string(count)) > runs;
}

// The newest file wins, even if it must wait. Only the visitor with a stick does not wait for it.
Planner::Next Planner::choose_due_bundle(const Survey& found) {
  const Source& newest = *found.offers.front();
  const Result<bool> is_open = now_.is_window_open(newest);
  const bool is_now = is_retry_due(newest) && is_open.ok() && *is_open;
  for (const Source* source : found.offers) {
    if (is_now || (source->kind == SourceKind::kStick && is_due(now_, *source->bundle)))
      return begin_attempt(*source);
  }
  return is_open.ok() ? end(Kind::kPostponed) : end(Kind::kError, is_open.error());
}

void Planner::give_up_unless_needed(const Survey& found, Kind kind) {
  if (now_.has_claim()) {
    // A server that is down or shows an error page may still have the bundle that is half fetched.
    if (!found.has_all_servers && row_.needs_manager_for(row_.claim->bundle)) return;
    // The claim and the download stay if the server now has a refused file, because the bundle that
    // waits still needs them.
    if (kind == Kind::kRefused && row_.claim->bundle == row_.last) return;
  }
  give_up_claim(now_);
}

Planner::Next Planner::end_without_bundle(const Survey& found) {
  if (!found.lost_update.ok()) {
    give_up_unless_needed(found, Kind::kRefused);
    return end(Kind::kRefused, found.lost_update.error());
  }
  const Result<bool> is_open = now_.is_channel_window_open();
  if (!is_open.ok()) return end(Kind::kError, is_open.error());
  if (!*is_open) return end(Kind::kPostponed);
  const bool has_download = now_.has_claim() && row_.claim->bundle == row_.last;
  if (!found.outage.ok() && (found.offers.empty() || !has_download))
    return end(Kind::kError, found.outage.error());
  if (!found.offers.empty()) return end_with_known_bundle(found);
  // Without any source, the stick has been pulled.
  const Kind kind = found.refusal.ok() ? Kind::kCurrent : Kind::kRefused;
  give_up_unless_needed(found, kind);
  return end(kind, found.refusal.ok() ? Error() : found.refusal.error());
}

// Pre: the first offer is the last bundle, and needs no manager.
Planner::Next Planner::end_with_known_bundle(const Survey& found) {
  const std::string title = "Bundle " + now_.title_of(row_.last);
  const std::string sequence = "sequence " + std::to_string(row_.last.sequence);
  const std::string remedy = "; to try it again, use --again";
  if (row_.outcome == BundleOutcome::kUpgrading)
    return end(Kind::kCurrent, title + " is under way; see `edgeswarm status`.");
  give_up_unless_needed(found, Kind::kCurrent);
  if (row_.outcome == BundleOutcome::kFailed)
    return end(Kind::kKnownFault,
               sequence + " has failed" + (row_.cause.empty() ? "" : ": " + row_.cause) + remedy);
  if (row_.outcome == BundleOutcome::kReplaced)
    return end(Kind::kKnownFault, "another command has replaced " + sequence + remedy);
  if (!now_.is_timer())
    add_closing_step(now_, Install{found.offers.front()->id, Stage::kAwaitStacks});
  return end(Kind::kCurrent, title + " is already applied.");
}

// Each later version must print the same lines, because the older one compares them with its own.
Planner::Next Planner::end_dry_run() {
  Status failure;
  for (const Source& source : facts_.sources) {
    const auto answer = run_.answers.find(source.id);
    if (answer == run_.answers.end()) continue;
    if (answer->second.ok() && source.bundle.ok())
      now_.output += facts_.name + " " + source.origin + "\n";
    else if (failure.ok())
      failure = answer->second.ok() ? source.bundle.error() : answer->second.error();
  }
  return Done{failure};
}

Planner::Next Planner::install() {
  using enum AttemptEnd::Kind;
  const auto next = continue_attempt(now_);
  if (const Step* const step = std::get_if<Step>(&next)) return *step;
  const AttemptEnd& ended = std::get<AttemptEnd>(next);
  const Source source = run_.attempt->source;
  if (run_.attempt->claim != Attempt::Claim::kRequested)
    now_.notes.sources[source.id].killed_runs = 0;
  if (ended.kind == kComplete) return end_complete_attempt();
  if (ended.kind == kPostponed) return end(Kind::kPostponed);
  if (ended.kind == kUnderWay)
    return end(Kind::kCurrent, "Bundle " + now_.title_of(source.bundle->id) + " is under way.");
  // A source can have a good header, and fail afterwards. The next one then gets its turn. After an
  // outage, an older bundle would discard what has been fetched of this one.
  if (now_.takes_turns() && (ended.kind == kRefused || ended.outcome.fault == Fault::kOutage)) {
    run_.abandoned.insert(source.id);
    for (const Source* other : survey(now_).offers) {
      if (facts_.channels.ok() && row_.needs_manager_for(other->bundle->id) &&
          (ended.kind == kRefused || other->bundle->id == source.bundle->id))
        return begin_attempt(*other);
    }
  }
  if (ended.kind == kFailed) return end_failed_attempt(ended.outcome);
  give_up_claim(now_);
  return end(Kind::kRefused, ended.outcome.error);
}

Planner::Next Planner::end_complete_attempt() {
  const Attempt& attempt = *run_.attempt;
  const Bundle& bundle = *attempt.source.bundle;
  if (now_.takes_turns()) return enter(Phase::kChecking);
  add_closing_step(now_, Discard{});
  const std::string title = now_.title_of(bundle.id);
  const bool has_changed = attempt.is_new_for_node || attempt.is_new_for_cluster ||
                           attempt.has_new_program || *attempt.versions.needs_system;
  std::string text =
      has_changed ? "Applied bundle " + title + "." : "Bundle " + title + " is already applied.";
  if (bundle.has_stacks && facts_.standing != Standing::kManager)
    text += "\nTo deploy its stacks, apply it on a manager.";
  return end(Kind::kApplied, text);
}

// No failure here is a verdict, so the claim and the download stay for the next run.
Planner::Next Planner::end_failed_attempt(const Outcome& failure) {
  const Attempt& attempt = *run_.attempt;
  const BundleId& id = attempt.source.bundle->id;
  if (!now_.takes_turns() && failure.fault != Fault::kOutage) give_up_claim(now_);
  if (attempt.claim != Attempt::Claim::kHeld || !facts_.channels.ok())
    return end(failure.fault == Fault::kOthersTurn ? Kind::kOthersTurn : Kind::kError,
               failure.error);
  if (row_.last == id && row_.outcome == BundleOutcome::kUpgrading)
    return end(Kind::kNewFault, failure.error);
  if (!now_.has_claim() || !row_.needs_manager_for(id)) {
    give_up_claim(now_);
    return end(Kind::kNewFault, failure.error);
  }
  // How much room the images need shows only after the claim. Another manager may have it. The claim is
  // given up only once, because each run would otherwise write twice.
  if (failure.fault == Fault::kNoRoom && row_.last != id && now_.notes.failures.runs == 0)
    add_closing_step(now_, ChangeChannel{{facts_.name, ChannelAction::kUnclaim}});
  if (failure.fault == Fault::kOutage || failure.fault == Fault::kNoRoom)
    return end(Kind::kError, failure.error);
  const std::string& cause = failure.error.message;
  if (row_.last == id && row_.outcome == BundleOutcome::kWaiting &&
      row_.cause == channel_cause(cause))
    return end(Kind::kKnownFault, failure.error);
  add_closing_step(now_, ChangeChannel{{facts_.name, ChannelAction::kWait, id, cause}});
  return end(Kind::kNewFault, failure.error);
}

// A repair takes nothing but the program. The rest follows in the usual way, once the daemon runs.
Planner::Next Planner::repair() {
  const Status unrepaired = facts_.card_urls.empty() ? Status() : facts_.daemon;
  if (!run_.attempt) {
    if (const Source* const source = next_source_to_ask(now_)) return Ask{source->id};
    const Survey found = survey(now_);
    if (!found.outage.ok()) return Done{found.outage};
    if (found.offers.empty() || !found.offers.front()->bundle->has_program) return Done{unrepaired};
    run_.attempt = Attempt{*found.offers.front()};
    return Install{run_.attempt->source.id, Stage::kCompareHere};
  }
  Attempt& attempt = *run_.attempt;
  if (!std::exchange(attempt.has_new_program, true)) {
    if (!run_.last.ok()) return Done{run_.last.error};
    const Versions& versions = attempt.versions = run_.last.versions;
    if (versions.program != Age::kNewer || versions.is_program_rejected ||
        versions.program_digest == now_.notes.unusable_program)
      return Done{unrepaired};
    return Install{attempt.source.id, Stage::kRepairProgram};
  }
  // The next run continues a download that has broken off.
  if (run_.last.fault == Fault::kOutage) return Done{run_.last.error};
  add_closing_step(now_, Discard{});
  if (!run_.last.ok()) {
    now_.notes.unusable_program = attempt.versions.program_digest;
    return end(Kind::kError, run_.last.error);
  }
  now_.notes.runs_without_daemon = 0;
  return end(Kind::kApplied,
             "The daemon does not run, so this board has installed the edgeswarm of bundle " +
                 now_.title_of(attempt.source.bundle->id) + ".");
}

Planner::Next Planner::close() {
  if (!run_.last.ok()) return Done{run_.last.error};
  Decision next = std::move(run_.closing.front());
  run_.closing.pop_front();
  now_.output += next.output;
  return next.step;
}

Planner::Next Planner::advance() {
  switch (run_.phase) {
    case Phase::kStarting:
      return start();
    case Phase::kPolling:
      return poll();
    case Phase::kChecking:
      return check_channel();
    case Phase::kSurveying:
      return choose_bundle();
    case Phase::kInstalling:
      return install();
    case Phase::kRepairing:
      return repair();
    case Phase::kClosing:
      break;
  }
  return close();
}

Decision Planner::decide() {
  if (run_.last.fault == Fault::kInterrupted) return {Done{run_.last.error}};
  for (;;) {
    if (Next step = advance()) return {std::move(*step), now_.output, now_.warnings};
  }
}

}  // namespace

Decision next_step(const Facts& facts, Memory& memory) { return Planner(facts, memory).decide(); }

}  // namespace es::updater
