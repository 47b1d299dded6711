// `edgeswarm shutdown`: see docs/internals/design/tasks.md#shutdown.

#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/onboard.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/engine/endpoint.h"

namespace es::client::cli {

Result<int> shutdown_node(Call& call) {
  bool cancels = false;
  bool cleans_up = false;
  std::string config_path;
  Syntax syntax(call, {"shutdown", "shutdown --cancel"});
  syntax.flag(cancels, "cancel", "The node stays on: start its tasks again");
  syntax.flag(cleans_up, "clean-up", "Without a daemon: also remove rules, devices and mounts");
  declare_config(syntax, config_path);
  if (const auto code = syntax.parse()) return *code;
  if (cancels && cleans_up) return syntax.usage_error("give only one of --cancel and --clean-up");
  if (is_ssh_endpoint(call.endpoint))
    return run_on_board(call, cancels ? "--cancel" : cleans_up ? "--clean-up" : "", config_path);
  if (call.onboard == nullptr) return needs_ssh("shutdown");
  return call.onboard->shut_down(call, config_path,
                                 cancels     ? ShutdownMode::kCancel
                                 : cleans_up ? ShutdownMode::kCleanUp
                                             : ShutdownMode::kStop);
}

}  // namespace es::client::cli
