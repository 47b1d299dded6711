#include "services/client/progress/upgrade_progress.h"

#include <algorithm>
#include <map>

#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"

namespace es::client {

namespace {

// Longer than a failed trial of the only manager.
constexpr Duration kUpgradeSilenceTimeout = minutes(3);

using schema::UpgradeStep;

// Returns an empty text for a step that needs no line.
std::string upgrade_step_text(const schema::UpgradeNode& node, bool is_rollback) {
  if (node.step == UpgradeStep::kTransfer && !is_rollback) return "receiving the bundle";
  if (node.step == UpgradeStep::kWaiting) return "waiting until it and the managers are ready";
  if (node.step == UpgradeStep::kTrial)
    return is_rollback ? "trying the previous program" : "trying the new program";
  if (node.step == UpgradeStep::kReboot)
    return is_rollback ? "rebooting to try the previous system" : "rebooting to try the new system";
  if (node.step == UpgradeStep::kDone)
    return "done, version " + node.version + (node.system.empty() ? "" : ", system " + node.system);
  return node.step == UpgradeStep::kDown ? "down; it catches up when it returns" : "";
}

Result<schema::UpgradeOverview> await_upgrade_state(EngineClient& engine, Duration timeout) {
  const Instant deadline = os::steady_now() + timeout;
  for (;;) {
    sleep_for(milliseconds(300));
    auto upgrade = fetch_upgrade(engine);
    if (upgrade.ok() || os::steady_now() > deadline) return upgrade;
  }
}

}  // namespace

Result<schema::UpgradeOverview> fetch_upgrade(EngineClient& engine) {
  return read_as<schema::UpgradeOverview>(engine.get(kUpgradePath));
}

Status follow_upgrade(const Console& console, EngineClient& engine, const std::string& id) {
  Instant changed_at = os::steady_now();
  bool is_rebooting = false;  // it may be the manager behind `engine`, or one that the quorum needs
  for (std::map<std::string, std::string> shown;;) {
    ES_TRY(const auto upgrade, await_upgrade_state(engine, is_rebooting ? kMaxSystemTrialTime
                                                                        : kUpgradeSilenceTimeout));
    is_rebooting =
        std::ranges::count(upgrade.nodes, UpgradeStep::kReboot, &schema::UpgradeNode::step) > 0;
    if (upgrade.id != id) return precondition("another `edgeswarm upgrade` has replaced this one");
    const std::string what = upgrade.is_rollback ? "rollback" : "upgrade";
    size_t done = 0;
    // The nodes that are done come first, because they have had their turn before.
    for (const bool is_done : {true, false}) {
      for (const schema::UpgradeNode& node : upgrade.nodes) {
        if ((node.step == UpgradeStep::kDone) != is_done) continue;
        done += is_done;
        const std::string text = upgrade_step_text(node, upgrade.is_rollback);
        const bool is_overdue = node.step == UpgradeStep::kReboot && shown[node.name] == text &&
                                os::steady_now() > changed_at + kMaxSystemTrialTime;
        if ((node.step == UpgradeStep::kLost || is_overdue) &&
            upgrade.state == UpgradeState::kRunning)
          return precondition("the " + what + " has paused: " + upgrade.activity +
                              "; see `edgeswarm status`");
        if (text.empty() || std::exchange(shown[node.name], text) == text) continue;
        console.out(one_line(node.name + ": " + text) + "\n");
        changed_at = os::steady_now();
      }
    }
    if (upgrade.state == UpgradeState::kFailed)
      return precondition("the " + what + " has stopped: " + upgrade.error);
    if (upgrade.state != UpgradeState::kCompleted) continue;
    console.out("The " + what + " is complete on " + std::to_string(done) + " of " +
                std::to_string(upgrade.nodes.size()) + " nodes.\n");
    return {};
  }
}

}  // namespace es::client
