#include "services/cli/bundle/program_update.h"

#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli::bundle {

namespace {

// For the daemon to stop before a trial, and to answer after it.
constexpr Duration kDaemonRestartTimeout = minutes(1);

// Reads the record, because the daemon may be unable to answer.
Status await_trial(EngineClient& daemon, const std::string& data_dir) {
  Instant deadline = os::steady_now() + kDaemonRestartTimeout;
  for (; os::steady_now() < deadline; sleep_for(milliseconds(200))) {
    const ProgramFiles files(data_dir);
    if (files.is_supervised()) {
      deadline = os::steady_now() + kDaemonRestartTimeout;
    } else if (!files.record().change && daemon.get("/version").ok()) {
      if (files.record().error.empty()) return {};
      return invalid(files.record().error +
                     ", so the old one was restored; see `journalctl -u edgeswarm`");
    }
  }
  return unavailable(
      "the daemon has not come back from the trial of the new program; see `journalctl -u "
      "edgeswarm`, or stop the daemon and repeat this command");
}

}  // namespace

std::string installed_program(bool is_system_daemon) {
  for (const char* path : {"/usr/local/bin/edgeswarm", "/usr/bin/edgeswarm"}) {
    if (is_system_daemon && os::exists(path)) return path;
  }
  return os::program_path();
}

Status update_program(const Console& console, EngineClient* daemon, const BundleFile& bundle,
                      const Programs& programs, const std::string& installed,
                      const std::string& data_dir) {
  const ProgramAge age = compare_programs(programs, installed);
  if (age == ProgramAge::kOlder)
    console.out("Keeping edgeswarm, which is newer than the one in the bundle\n");
  if (age != ProgramAge::kNewer) return {};
  ProgramFiles files(data_dir);
  ES_CHECK(files.stage(bundle, programs, installed, 0, os::Cancellation()));
  const std::string done = "Installed " + files.record().change->target;
  if (daemon == nullptr) {
    ES_CHECK(files.request_trial_in_place());
    console.out(done + ". Restart the daemon to use it; tasks keep running.\n");
    return {};
  }
  if (const Result<Json> begun = daemon->post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(files.go_back(begun.error().message));
    return begun.error();
  }
  console.out("Trying the new program for a while; tasks keep running.\n");
  ES_CHECK(await_trial(*daemon, data_dir));
  console.out(done + ", and restarted the daemon.\n");
  return {};
}

}  // namespace es::cli::bundle
