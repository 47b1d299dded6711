#include "services/onboard/updater/local_upgrade.h"

#include <unistd.h>

#include <cstdio>

#include "core/base/printable.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"
#include "services/onboard/updater/versions.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/system_slots.h"
#include "services/shared/upgrade/systems.h"

namespace es::client::channel {

namespace {

// For the daemon to stop before a trial, and to answer after it.
constexpr Duration kDaemonRestartTimeout = minutes(1);

// Reads the record, because the daemon may be unable to answer.
Status await_trial(EngineClient& daemon, const std::string& data_dir) {
  for (Polling poll(kDaemonRestartTimeout); poll.next();) {
    const upgrade::ProgramFiles files(data_dir);
    if (files.is_supervised()) {
      poll.restart();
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

Status stage_program(const UpdaterContext& context, const bundle::BundleFile& file,
                     upgrade::ProgramFiles& files) {
  ES_TRY(const auto programs, upgrade::programs_for(file.header().manifest, own_platform()));
  return files.stage(file, programs, context.node.program, 0, context.options.settings,
                     os::Cancellation());
}

}  // namespace

Status install_program(const UpdaterContext& context, const bundle::BundleFile& file) {
  upgrade::ProgramFiles files(context.node.data_dir);
  ES_CHECK(stage_program(context, file, files));
  const std::string done = "Installed " + files.record().change->target;
  if (!context.node.daemon.ok()) {
    ES_CHECK(files.request_trial_in_place());
    context.console.out(done + ". Restart the daemon to use it; tasks keep running.\n");
    return {};
  }
  if (const Result<Json> begun = context.engine.post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(files.go_back(begun.error().message));
    return begun.error();
  }
  context.console.out("Trying the new program for a while; tasks keep running.\n");
  ES_CHECK(await_trial(context.engine, context.node.data_dir));
  context.console.out(done + ", and restarted the daemon.\n");
  return {};
}

Status install_system(const UpdaterContext& context, const bundle::BundleFile& file) {
  ES_CHECK(context.engine.get("/version"));
  const upgrade::BootCard card = *upgrade::BootCard::find();
  ES_TRY(const auto system,
         upgrade::system_offer(file.header().manifest, own_platform(), card.description()));
  context.console.out("Writing the system " + one_line(system.part->version) + " to the card\n");
  upgrade::SystemSlots slots(context.node.data_dir, card);
  ES_CHECK(slots.stage(file, *system.part, 0, os::Cancellation()));
  if (const Result<Json> begun = context.engine.post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(slots.end_change(""));
    return begun.error();
  }
  context.console.out(
      "The board reboots in a few seconds to try it. If it fails, the old system returns, and "
      "`edgeswarm status` says why.\n");
  return {};
}

Status repair_program(const UpdaterContext& context, const bundle::BundleFile& file) {
  ES_TRY(const auto programs, upgrade::programs_for(file.header().manifest, own_platform()));
  for (const bundle::Part* part : {programs.edgeswarm, programs.crun}) {
    if (part != nullptr) ES_CHECK(file.fetch(*part));
  }
  if (context.engine.get("/version").ok()) return unavailable("the daemon is back");
  ES_TRY(const os::FileHandle lock, upgrade::lock_installation(context.node.data_dir, false));
  upgrade::ProgramFiles files(context.node.data_dir);
  ES_CHECK(stage_program(context, file, files));
  return files.request_trial_in_place();
}

// With --again, the new program would begin the upgrade anew.
Status continue_with_new_program(EngineClient& daemon) {
  ES_TRY(const Json info, daemon.get("/info"));
  ES_TRY(std::string line, os::read_small_file("/proc/self/cmdline", 64 << 10));
  std::vector<char*> words;
  for (size_t at = 0; at < line.size(); at += std::string_view(&line[at]).size() + 1) {
    if (!std::string_view(&line[at]).starts_with("--again")) words.push_back(&line[at]);
  }
  words.push_back(nullptr);
  std::fflush(nullptr);
  execv(text_at(info, "/Program").c_str(), words.data());
  return os::os_error("cannot run the new program");
}

}  // namespace es::client::channel
