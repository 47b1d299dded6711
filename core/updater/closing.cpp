#include "core/updater/closing.h"

#include <utility>

#include "core/updater/survey.h"

namespace es::updater {

namespace {

using Kind = Ending::Kind;

// Returns true if the row did not have the problem yet.
bool report(Situation& now, BundleFault fault, const std::string& cause) {
  const std::optional<ChangeChannel> change = now.problem_report(fault, cause);
  if (change) add_closing_step(now, *change);
  return change.has_value();
}

// Only when a new file needs no manager is it known that its rest is as good as its header.
void confirm_urls(Situation& now) {
  const Channel& row = now.row;
  if (row.needs_manager_for(row.last) || row.outcome == BundleOutcome::kUpgrading) return;
  ChannelSettings settings = row.settings;
  for (const Source* source : survey(now).offers) {
    if (source->bundle->id != row.last) continue;
    if (const auto change = now.confirmation(*source, settings)) add_closing_step(now, *change);
  }
}

// The report on a stick must have the cause before its visitor leaves.
Status count_failure(Situation& now, const Error& error) {
  std::string servers;
  for (const Source& source : now.facts.sources)
    servers += source.kind == SourceKind::kServer ? source.id : "";
  const bool is_from_stick = now.run.attempt && now.run.attempt->source.kind == SourceKind::kStick;
  if (now.notes.failures.add(servers) < kMaxFruitlessRuns && !is_from_stick) return error;
  return report(now, BundleFault::kUnreachable, error.message) ? Status(error) : Status();
}

Status close_turn(Situation& now, const Ending& ending) {
  const bool is_timer = now.is_timer();
  if (ending.kind == Kind::kOthersTurn) return is_timer ? Status() : Status(ending.error);
  if (ending.kind == Kind::kError)
    return is_timer ? count_failure(now, ending.error) : ending.error;
  confirm_urls(now);
  if (ending.kind == Kind::kPostponed) return {};
  now.notes.failures = {};
  const Error error = precondition(ending.error.message);
  if (ending.kind == Kind::kRefused) {
    if (!is_timer && !now.has_source(SourceKind::kStick)) return error;
    return report(now, BundleFault::kRefused, error.message) || !is_timer ? error : Status();
  }
  report(now, BundleFault::kRefused, "");
  const bool is_fault =
      ending.kind == Kind::kNewFault || (ending.kind == Kind::kKnownFault && !is_timer);
  return is_fault ? error : Status();
}

Status close_without_turn(Situation& now, const Ending& ending) {
  const bool is_good = ending.kind == Kind::kCurrent || ending.kind == Kind::kApplied;
  if (!now.is_first_boot() || !now.is_for_cluster() || !now.facts.channels.ok())
    return is_good ? Status() : ending.error;
  const Status status = is_good ? now.facts.site.floating_address : ending.error;
  report(now, BundleFault::kPending, status.ok() ? "" : status.error().message);
  return status;
}

}  // namespace

void add_closing_step(Situation& now, Step step) { now.run.closing.push_back({std::move(step)}); }

void give_up_claim(Situation& now) {
  add_closing_step(now, Discard{});
  if (now.takes_turns() && now.has_claim())
    add_closing_step(now, ChangeChannel{{now.facts.name, ChannelAction::kUnclaim}});
}

void close_run(Situation& now, const Ending& ending) {
  const bool has_turn = now.takes_turns() && !now.is_first_boot() && now.facts.channels.ok();
  Decision done{Done{has_turn ? close_turn(now, ending) : close_without_turn(now, ending)}};
  const bool is_news =
      ending.kind == Kind::kApplied || (ending.kind == Kind::kCurrent && !now.is_timer());
  if (is_news && !ending.error.message.empty()) done.output = ending.error.message + "\n";
  now.run.closing.push_back(std::move(done));
  now.run.phase = Phase::kClosing;
  now.run.last = {};
  if (now.facts.channels.ok())
    std::erase_if(now.notes.sources, [&](const auto& one) { return !now.source(one.first); });
}

}  // namespace es::updater
