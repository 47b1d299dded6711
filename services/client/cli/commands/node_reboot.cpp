// `node reboot` starts a rolling reboot, and shows its steps. The leader takes all decisions.

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/failover.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/reboot.h"

namespace es::client::cli {

namespace {

constexpr const char* kRebootPath = "/edgeswarm/v1/reboot";
constexpr Duration kRebootPollInterval = seconds(1);
// A shorter wait is part of each turn, and needs no line.
constexpr Duration kRebootWaitNotice = seconds(5);

// The manager behind `engine` may be the one that reboots, or the quorum may need that one.
Result<schema::RebootOverview> await_reboot_state(EngineClient& engine) {
  const Instant deadline = os::steady_now() + kRebootTimeout;
  for (;;) {
    auto reboot = read_as<schema::RebootOverview>(engine.get(kRebootPath));
    if (reboot.ok()) return reboot;
    if (os::steady_now() > deadline)
      return prefixed(
          "the cluster has not answered since the last step; the reboot goes on if it returns: ",
          reboot.error());
    sleep_for(kRebootPollInterval);
  }
}

const char* reboot_step_text(RebootPhase phase) {
  if (phase == RebootPhase::kWaiting) return "waiting until it and the managers are ready";
  return phase == RebootPhase::kRebooting ? "rebooting" : "back; waiting for the tasks";
}

Status follow_reboot(const Console& console, EngineClient& engine, const std::string& id) {
  std::string shown;
  for (Instant busy_at = os::steady_now();; sleep_for(kRebootPollInterval / 2)) {
    ES_TRY(const auto reboot, await_reboot_state(engine));
    if (reboot.id != id)
      return precondition("another `node reboot` has followed this one; see `edgeswarm status`");
    if (reboot.phase == RebootPhase::kCompleted) return {};
    if (reboot.phase == RebootPhase::kStopped) {
      std::vector<std::string> others = reboot.pending;
      std::erase(others, reboot.node);
      if (!others.empty())
        console.out(one_line("Not rebooted: " + joined_with(others, " ")) + "\n");
      return precondition("the reboot has stopped: " + reboot.error);
    }
    if (reboot.phase != RebootPhase::kWaiting)
      busy_at = os::steady_now();
    else if (os::steady_now() < busy_at + kRebootWaitNotice)
      continue;
    const std::string line = one_line(reboot.node + ": " + reboot_step_text(reboot.phase)) + "\n";
    if (std::exchange(shown, line) != line) console.out(line);
  }
}

}  // namespace

Result<int> node_reboot(Call& call) {
  bool detaches = false;
  Syntax syntax(call, {"node reboot pi-2", "node reboot pi-1 pi-2 pi-3"});
  syntax.flag(detaches, "d,detach", "Do not wait for the nodes; `edgeswarm status` shows the rest");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  use_any_manager(call);
  EngineClient engine(call.endpoint);
  ES_TRY(const Json started, engine.post(kRebootPath, json::write(schema::RebootRequest{names})));
  call.console.out("One board at a time. It goes on if you end this command.\n");
  if (detaches) return kExitSuccess;
  ES_CHECK(follow_reboot(call.console, engine, text_at(started, "/ID")));
  call.console.out("The reboot is complete.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
