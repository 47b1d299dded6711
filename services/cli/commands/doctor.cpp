#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/args/settings_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/endpoint.h"
#include "services/cli/commands/all.h"
#include "services/cli/doctor/site.h"
#include "services/cli/doctor/this_board.h"
#include "services/cli/remote/board_selection.h"
#include "services/cli/remote/contexts.h"
#include "services/cli/remote/run_on_board.h"

namespace es::cli {

Result<int> doctor(Call& call) {
  bool fixes = false;
  bool checks_site = false;
  std::string path;
  Syntax syntax(call, {"doctor", "doctor --fix", "doctor --site"});
  syntax.flag(checks_site, "site", "List what the cluster lacks before it can be left alone");
  syntax.flag(fixes, "fix",
              "Enable the memory controller on the kernel command line, "
              "let the packets of edgeswarm pass the firewalls of Docker, ufw and firewalld, "
              "and restrict access to a configuration file with secrets");
  declare_config(syntax, path);
  if (const auto code = syntax.parse()) return *code;
  if (checks_site && fixes) return syntax.usage_error("--site excludes --fix");
  if (checks_site && call.context) ES_CHECK(select_manager(call));
  if (checks_site) return check_this_site(call);
  const auto check = [&] {
    return is_ssh_endpoint(call.endpoint) ? run_on_board(call, fixes ? "--fix" : "", path)
                                          : check_this_board(call, path, fixes);
  };
  if (!call.context) return check();

  ES_TRY(const Contexts contexts, Contexts::load());
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(*call.context));
  std::vector<std::string> failed;
  for (const std::string& endpoint : endpoints) {
    call.endpoint = endpoint;
    const std::string url = one_line(endpoint_url(endpoint));
    call.console.out(url + "\n");
    const Result<int> code = check();
    if (!code.ok()) call.console.err("edgeswarm: " + one_line(code.error().message) + "\n");
    if (!code.ok() || *code != kExitSuccess) failed.push_back(url);
    call.console.out("\n");
  }
  if (!failed.empty()) return invalid("not all is well on " + joined_with(failed, ", "));
  call.console.out("All " + std::to_string(endpoints.size()) + " boards are in order.\n");
  return kExitSuccess;
}

}  // namespace es::cli
