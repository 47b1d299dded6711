#include "tests/sim/upgrades.h"

#include <algorithm>
#include <utility>

namespace es::sim {

namespace {

constexpr Duration kUpgradePollInterval = milliseconds(250);
// The next two are as in services/daemon/upgrade.
constexpr Duration kResendInterval = seconds(3);
constexpr Duration kTrialAnnouncementDelay = seconds(1);
constexpr Duration kDaemonRestartTime = milliseconds(500);
// A program has passed its trial if its node has a leader after this time.
constexpr Duration kSimulatedTrialTime = seconds(8);

}  // namespace

orchestrator::StartUpgrade ScriptedUpgrades::upload(Board& manager, Program program) {
  if (bundles_.empty()) world_.schedule.after(kUpgradePollInterval, [this] { poll(); });
  const std::string number = std::to_string(bundles_.size() + 1);
  if (program.bundle.empty())
    program.bundle = "sha256:" + std::string(64 - number.size(), '0') + number;
  bundles_[program.bundle] = program;
  UpgradeReport report = manager.description().upgrade;
  report.bundle = program.bundle;
  manager.report_upgrade(report);
  return {program.bundle, program.version, false};
}

bool ScriptedUpgrades::is_busy() const {
  return std::ranges::any_of(cards_, [](const auto& one) { return one.second.trial.has_value(); });
}

void ScriptedUpgrades::poll() {
  world_.schedule.after(kUpgradePollInterval, [this] { poll(); });
  for (const auto& board : boards_) {
    Card& card = cards_[board->index()];
    if (card.trial) advance_trial(*board, card);
    const state::Tables* const tables = board->is_up() ? board->node()->tables() : nullptr;
    if (tables == nullptr || !tables->cluster()) continue;
    check_feature_level(*board);
    if (tables->cluster()->upgrade.source != board->id() || world_.schedule.now() < card.next_send)
      continue;
    card.next_send = world_.schedule.now() + kResendInterval;
    // The barrier keeps a manager that was cut off from sending an old order.
    board->read([this, &source = *board](const Status& current) {
      if (current.ok()) world_.schedule.after({}, [this, &source] { send_order(source); });
    });
  }
}

void ScriptedUpgrades::send_order(Board& source) {
  if (!source.is_up() || source.node()->tables() == nullptr) return;
  const Upgrade upgrade = source.node()->tables()->cluster()->upgrade;
  if (upgrade.source != source.id()) return;
  for (const auto& board : boards_) {
    if (board->id() == upgrade.node && board->is_up() &&
        (board.get() == &source || world_.network.reaches(source.index(), board->index())))
      accept(*board, upgrade.order);
  }
}

Status ScriptedUpgrades::check_uses_channel(const Board& board, const Program& program) {
  if (!servers_) return {};
  Card& card = cards_[board.index()];
  const auto lost = updater::find_lost_server([&](bool is_new) {
    return (is_new ? program : card.current).can_use_channel ? servers_(board)
                                                             : updater::UsableServers();
  });
  if (lost) return invalid("the new program gets no header from " + *lost);
  card.was_blind = card.was_blind || (!program.can_use_channel && servers_(board).empty());
  return {};
}

Status ScriptedUpgrades::install_here(Board& board, const Program& program) {
  Card& card = cards_[board.index()];
  if (card.trial) return unavailable("another program is on trial");
  ES_CHECK(check_uses_channel(board, program));
  if (program.conduct != Program::Conduct::kWorks) {
    card.rejected.insert(program.number);
    return invalid("the new program has crashed");
  }
  card.previous = std::exchange(card.current, program);
  board.start();
  return {};
}

void ScriptedUpgrades::accept(Board& board, const UpgradeOrder& order) {
  Card& card = cards_[board.index()];
  UpgradeReport report = board.description().upgrade;
  if (card.trial || report.order == order.id) return;
  const bool runs_bundle = card.current.bundle == order.bundle;
  if (order.is_rollback && runs_bundle && card.previous) card.trial = Trial{*card.previous};
  if (!order.is_rollback && !runs_bundle) {
    const Program& program = bundles_.at(order.bundle);
    const bool is_newer = program.number == 0 || program.number > card.current.number;
    const Status usable = is_newer ? check_uses_channel(board, program) : Status();
    if (!usable.ok())
      return board.report_upgrade(
          {order.id, UpgradeState::kFailed, usable.error().message, order.bundle});
    if (is_newer) card.trial = Trial{program};
  }
  board.report_upgrade({order.id, card.trial ? UpgradeState::kRunning : UpgradeState::kCompleted,
                        "", order.is_rollback ? report.bundle : order.bundle});
  if (card.trial) enter(board, Phase::kAnnounced, kTrialAnnouncementDelay);
}

void ScriptedUpgrades::enter(Board& board, Phase phase, Duration time) {
  Trial& trial = *cards_[board.index()].trial;
  trial.phase = phase;
  trial.until = world_.schedule.now() + time;
  trial.generation = board.generation();
}

void ScriptedUpgrades::advance_trial(Board& board, Card& card) {
  const Trial trial = *card.trial;
  if (board.generation() != trial.generation)
    return end_trial(board, "its trial was interrupted", UpgradeFault::kInterrupted);
  if (world_.schedule.now() < trial.until) return;
  switch (trial.phase) {
    case Phase::kAnnounced:
      check_quorum(board);
      board.kill_daemon();
      return enter(board, Phase::kRestarting,
                   trial.program.conduct == Program::Conduct::kHangs ? kMaxTrialSilence
                                                                     : kDaemonRestartTime);
    case Phase::kRestarting:
      if (trial.program.conduct == Program::Conduct::kWorks) {
        board.install(std::min(card.current.feature_level, trial.program.feature_level));
        board.start();
        return enter(board, Phase::kOnTrial, kSimulatedTrialTime);
      }
      end_trial(board, trial.program.conduct == Program::Conduct::kHangs
                           ? "the new program hangs"
                           : "the new program has crashed");
      return board.start();
    case Phase::kOnTrial:
      end_trial(board, board.is_up() && board.node()->leader() ? "" : "it has found no leader",
                UpgradeFault::kInterrupted);
      // The daemon starts once more, with the full feature level of the program that stays.
      board.kill_daemon();
      return board.start();
  }
}

void ScriptedUpgrades::end_trial(Board& board, const std::string& error, UpgradeFault fault) {
  Card& card = cards_[board.index()];
  if (error.empty()) card.previous = std::exchange(card.current, card.trial->program);
  if (!error.empty() && fault == UpgradeFault::kBroken)
    card.rejected.insert(card.trial->program.number);
  card.trial.reset();
  board.install(card.current.feature_level);
  UpgradeReport report = board.description().upgrade;
  report.state = error.empty() ? UpgradeState::kCompleted : UpgradeState::kFailed;
  report.error = error;
  report.fault = fault;
  board.report_upgrade(report);
}

// Only the managers that an upgrade keeps down count, because a fault can come at any moment.
void ScriptedUpgrades::check_quorum(const Board& restarting) {
  const state::Tables* const tables = restarting.is_up() ? restarting.node()->tables() : nullptr;
  if (tables == nullptr || tables->managers().size() < 3) return;
  size_t down = 1;
  for (const auto& board : boards_) {
    const auto& trial = cards_[board->index()].trial;
    down += trial && trial->phase != Phase::kAnnounced && tables->managers().contains(board->id());
  }
  if (2 * down >= tables->managers().size() && violation_.empty())
    violation_ = "the upgrade costs the quorum when it restarts " + restarting.name();
}

void ScriptedUpgrades::check_feature_level(const Board& board) {
  const uint32_t level = board.node()->tables()->cluster()->feature_level;
  if (level > program_of(board).feature_level && violation_.empty())
    violation_ = board.name() + " holds data of feature level " + std::to_string(level) +
                 ", which its program cannot read";
}

}  // namespace es::sim
