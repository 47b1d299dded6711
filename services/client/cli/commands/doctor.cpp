#include <fcntl.h>
#include <unistd.h>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/onboard.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/doctor/site.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"

namespace es::client::cli {

namespace {

constexpr const char* kDefaultReportFile = "edgeswarm-report.txt";

Result<int> check_boards(Call& call, const std::string& path, DoctorMode mode) {
  const char* const flags = mode == DoctorMode::kFix      ? "--fix"
                            : mode == DoctorMode::kReport ? "--report -"
                                                          : "";
  const auto check = [&]() -> Result<int> {
    if (is_ssh_endpoint(call.endpoint)) return run_on_board(call, flags, path);
    if (call.onboard == nullptr) return needs_ssh("doctor");
    return call.onboard->check_board(call.console, call.endpoint, path, mode);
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
    if (!code.ok()) call.console.error("edgeswarm: " + one_line(code.error().message) + "\n");
    if (!code.ok() || *code != kExitSuccess) failed.push_back(url);
    call.console.out("\n");
  }
  if (!failed.empty()) return invalid("not all is well on " + joined_with(failed, ", "));
  if (mode != DoctorMode::kReport)
    call.console.out("All " + std::to_string(endpoints.size()) + " boards are in order.\n");
  return kExitSuccess;
}

// The file replaces standard output meanwhile, because that is where ssh writes.
Result<int> write_report(Call& call, const std::string& path, const std::string& file) {
  const os::FileHandle target(
      open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644));
  const os::FileHandle output(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
  if (!target || !output || dup2(target.get(), STDOUT_FILENO) < 0)
    return os::os_error("cannot write " + file);
  call.console.is_terminal = false;
  call.console.err("Checking and measuring; this takes up to a minute for each board.\n");
  const Result<int> code = check_boards(call, path, DoctorMode::kReport);
  dup2(output.get(), STDOUT_FILENO);
  if (lseek(target.get(), 0, SEEK_END) == 0)
    unlink(file.c_str());
  else
    call.console.out("Wrote " + file +
                     ". It has host names and addresses, so read it before you post it.\n");
  return code;
}

}  // namespace

Result<int> doctor(Call& call) {
  bool fixes = false;
  bool checks_site = false;
  bool reports = false;
  std::string path;
  Syntax syntax(call, {"doctor", "doctor --fix", "doctor --site", "doctor --report"});
  syntax.flag(fixes, "fix",
              "Enable the memory controller on the kernel command line, "
              "let the packets of edgeswarm pass the firewalls of Docker, ufw and firewalld, "
              "and restrict access to a configuration file with secrets");
  syntax.flag(checks_site, "site", "List what the cluster lacks before it can be left alone");
  syntax.flag(reports, "report",
              "Write the checks, the log and the speed of the card to FILE, without secrets, for a "
              "bug report (default: edgeswarm-report.txt)");
  declare_config(syntax, path);
  auto& files = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (fixes + checks_site + reports > 1)
    return syntax.usage_error("use only one of --fix, --site and --report");
  if (!reports && !files.empty()) return syntax.usage_error("only --report takes a file");
  if (checks_site && call.context) ES_CHECK(select_manager(call));
  if (checks_site) return check_this_site(call.console, call.endpoint);
  if (!reports) return check_boards(call, path, fixes ? DoctorMode::kFix : DoctorMode::kCheck);
  const std::string file = files.empty() ? kDefaultReportFile : files[0];
  return file == "-" ? check_boards(call, path, DoctorMode::kReport)
                     : write_report(call, path, file);
}

}  // namespace es::client::cli
