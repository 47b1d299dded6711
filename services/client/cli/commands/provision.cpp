// The two commands that systemd runs to set up a board from its card.

#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/onboard.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

Result<int> provision(Call& call) {
  std::string path;
  std::string directory = "/run";
  bool has_only_changes = false;
  Syntax syntax(call, {"provision --config /boot/firmware/edgeswarm.conf"});
  declare_config(syntax, path);
  syntax.text(directory, "output", "DIR", "Write the files below DIR (default /run)");
  syntax.flag(has_only_changes, "changes",
              "On Raspberry Pi OS: apply only the edited lines for Wi-Fi, SSH and disks");
  if (const auto code = syntax.parse()) return *code;

  if (call.onboard == nullptr) return needs_board("provision");
  if (path.empty()) path = config::kDefaultConfigFile;
  if (has_only_changes) {
    if (directory != "/run") return syntax.usage_error("--changes takes no --output");
    ES_CHECK(call.onboard->provision_changes(path));
    return kExitSuccess;
  }
  return call.onboard->provision(call.console, path, directory);
}

Result<int> site_apply(Call& call) {
  std::string path;
  Syntax syntax(call, {"site apply"});
  declare_config(syntax, path);
  if (const auto code = syntax.parse()) return *code;

  if (call.onboard == nullptr) return needs_board("site apply");
  ES_CHECK(call.onboard->apply_site(call.console, path));
  return kExitSuccess;
}

}  // namespace es::client::cli
