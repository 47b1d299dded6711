#include "services/onboard/doctor/this_board.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "platform/linux/board/board.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/document.h"
#include "services/client/engine/endpoint.h"
#include "services/onboard/doctor/bug_report.h"
#include "services/onboard/doctor/checks.h"
#include "services/shared/config/config_file.h"

namespace es::client {

namespace {

bool is_world_readable(const std::string& path) {
  struct stat file = {};
  return stat(path.c_str(), &file) == 0 && (file.st_mode & S_IROTH) != 0;
}

void check_settings(Report& report, const std::string& path) {
  if (path.empty()) return;
  std::vector<std::string> errors;
  const auto problems = config::apply_config_file(path, report.settings);
  if (!problems.ok()) {
    if (problems.error().code != Errc::kIo || report.require_root("settings"))
      report.add_result("settings", problems.error().message, {});
    return;
  }
  for (const config::ConfigError& problem : *problems)
    errors.push_back(path + ": " + problem.message);
  const bool has_secret = !report.settings.join_token.empty() ||
                          !report.settings.site.secret.empty() ||
                          !report.settings.board.wifi_password.empty();
  const bool is_exposed = has_secret && is_world_readable(path);
  if (is_exposed)
    errors.push_back("all users can read the secrets in " + path + "; run `chmod 600` on it");
  report.add_results("settings", errors, path + " is correct");
  if (!is_exposed) return;
  report.findings.back().fix = [path]() -> Result<std::string> {
    if (chmod(path.c_str(), 0600) != 0) return os::os_error("cannot set the mode of " + path);
    if (is_world_readable(path))
      return invalid("all users can read the secrets in " + path +
                     "; mount its file system with fmask=0177");
    return "only its owner can read " + path + " now";
  };
}

// Also stores the daemon's /info document in the report, for the later checks.
void check_daemon(Report& report) {
  auto info = report.engine.get("/info");
  if (!info.ok() && !report.require_root("daemon")) return;
  if (!info.ok()) return report.add_result("daemon", info.error().message, {});
  report.info = std::move(*info);
  if (const std::string directory = text_at(report.info, "/DockerRootDir");
      directory.starts_with('/'))
    report.settings.data_dir = directory;
  report.board.had_undervoltage |= flag_at(report.info, "/Board/HadUndervoltage");
  report.board.was_throttled |= flag_at(report.info, "/Board/WasThrottled");
  const std::string state = text_at(report.info, "/Swarm/LocalNodeState");
  const char* const role = flag_at(report.info, "/Swarm/ControlAvailable") ? "running as a manager"
                                                                           : "running as a worker";
  report.add_result("daemon",
                    state == "locked" ? "it is locked; run `edgeswarm unlock`"
                                      : text_at(report.info, "/Swarm/Error"),
                    state == "active" ? role : "running; not in a cluster");
}

// Adds the daemon's warnings, except those that a check has reported in the same words.
void add_daemon_warnings(Report& report) {
  for (const Json& warning : value_at(report.info, "/Warnings")) {
    const std::string text = text_of(warning);
    const bool is_known = std::ranges::any_of(report.findings, [&](const Finding& found) {
      return found.severity != Severity::kOk &&
             (text.ends_with(found.message) || found.message.starts_with(text));
    });
    if (!is_known) report.add_note("daemon", text);
  }
}

}  // namespace

Result<int> check_this_board(const Console& console, const std::string& endpoint,
                             const std::string& path, cli::DoctorMode mode) {
  Report report{EngineClient(endpoint)};
  const auto hardware = board::make_board();
  report.host_info = hardware->host_info();
  report.readings = hardware->read();
  report.board = hardware->description();
  report.is_root = geteuid() == 0;
  report.fixes = mode == cli::DoctorMode::kFix;
  if (mode == cli::DoctorMode::kReport && !report.is_root)
    return Error{Errc::kUnauthorized, "a report needs root; run this command with sudo"};
  std::string checks;
  Console output = console;
  if (mode == cli::DoctorMode::kReport) output.out = [&](std::string_view text) { checks += text; };
  check_settings(report, path);
  report.engine = EngineClient(configured_endpoint(endpoint, report.settings));
  check_daemon(report);
  check_system(report);
  check_storage(report);
  check_network(report);
  if (mode != cli::DoctorMode::kReport) {  // these two name images and volumes
    check_image_copies(report);
    add_daemon_warnings(report);
  }
  const bool is_healthy = report.print(output);
  check_floating_address(report);
  check_data_paths(report);  // last, because a fix may have repaired them
  const bool are_paths_healthy = report.print(output);
  if (mode != cli::DoctorMode::kReport)
    return is_healthy && are_paths_healthy ? kExitSuccess : kExitFailure;
  console.out(bug_report(report, checks));
  return kExitSuccess;
}

}  // namespace es::client
