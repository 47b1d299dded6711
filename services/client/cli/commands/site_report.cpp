// site report: the report that a site also sends, or writes to a stick
// (docs/internals/design/bundles.md#reports).

#include "services/client/fleet/site_report.h"

#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/engine/endpoint.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

Result<int> site_report(Call& call) {
  std::string path;
  Syntax syntax(call, {"site report > shop-7.json"});
  declare_config(syntax, path);
  if (const auto code = syntax.parse()) return *code;
  if (is_ssh_endpoint(call.endpoint)) return run_on_board(call, "", path);

  config::Settings settings;
  // Wrong lines are among the problems of the report.
  if (!path.empty()) ES_CHECK(config::apply_config_file(path, settings));
  ES_TRY(auto report, fleet::fetch_report(configured_endpoint(call.endpoint, settings), settings));
  call.console.out(fleet::report_text(std::move(report)));
  return kExitSuccess;
}

}  // namespace es::client::cli
