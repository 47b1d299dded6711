#include "services/cli/progress/upgrade_progress.h"

#include <map>

#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "services/cli/client/document.h"
#include "services/cli/progress/wait.h"

namespace es::cli {

namespace {

// Longer than a failed trial of the only manager.
constexpr Duration kUpgradeSilenceTimeout = minutes(3);

// Empty for a step that needs no line.
std::string upgrade_step_text(const Json& node, bool is_rollback) {
  const std::string step = text_at(node, "/Step");
  if (step == "transfer" && !is_rollback) return "receiving the bundle";
  if (step == "waiting") return "waiting until it and the managers are ready";
  if (step == "trial")
    return is_rollback ? "trying the previous program" : "trying the new program";
  if (step == "done") return "done, version " + text_at(node, "/Version");
  return step == "down" ? "down; it catches up when it returns" : "";
}

Result<Json> await_upgrade_state(EngineClient& engine) {
  const Instant deadline = os::steady_now() + kUpgradeSilenceTimeout;
  for (;;) {
    sleep_for(milliseconds(300));
    auto upgrade = engine.get(kUpgradePath);
    if (upgrade.ok() || os::steady_now() > deadline) return upgrade;
  }
}

}  // namespace

Status follow_upgrade(const Console& console, EngineClient& engine, const std::string& id) {
  for (std::map<std::string, std::string> shown;;) {
    ES_TRY(const Json upgrade, await_upgrade_state(engine));
    if (text_at(upgrade, "/ID") != id)
      return Error{Errc::kPrecondition, "another `edgeswarm upgrade` has replaced this one"};
    const bool is_rollback = flag_at(upgrade, "/Rollback");
    const std::string what = is_rollback ? "rollback" : "upgrade";
    const Json& nodes = value_at(upgrade, "/Nodes");
    size_t done = 0;
    // Those that are done first: they have had their turn before.
    for (const bool is_done : {true, false}) {
      for (const Json& node : nodes) {
        const std::string step = text_at(node, "/Step");
        if ((step == "done") != is_done) continue;
        done += is_done;
        if (step == "lost" && text_at(upgrade, "/State") == "running")
          return Error{Errc::kPrecondition, "the " + what +
                                                " has paused: " + text_at(upgrade, "/Activity") +
                                                "; see `edgeswarm status`"};
        const std::string name = text_at(node, "/Name");
        const std::string text = upgrade_step_text(node, is_rollback);
        if (!text.empty() && std::exchange(shown[name], text) != text)
          console.out(one_line(name + ": " + text) + "\n");
      }
    }
    const std::string state = text_at(upgrade, "/State");
    if (state == "failed")
      return Error{Errc::kPrecondition,
                   "the " + what + " has stopped: " + text_at(upgrade, "/Error")};
    if (state != "completed") continue;
    console.out("The " + what + " is complete on " + std::to_string(done) + " of " +
                std::to_string(nodes.size()) + " nodes.\n");
    return {};
  }
}

}  // namespace es::cli
