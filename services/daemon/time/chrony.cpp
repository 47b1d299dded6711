#include "services/daemon/time/chrony.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>

#include "core/base/text.h"
#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/child_process.h"
#include "services/shared/json/time_text.h"

namespace es::daemon {

Chrony::Chrony(const std::string& run_dir)
    : socket_path_(run_dir + "/../chrony/chronyd.sock"), record_path_(run_dir + "/time-role") {}

std::string Chrony::instance() const {
  struct stat socket{};
  if (stat(socket_path_.c_str(), &socket) != 0) return {};
  return std::to_string(socket.st_ino) + " " + std::to_string(socket.st_mtim.tv_sec) + " " +
         std::to_string(socket.st_mtim.tv_nsec) + "\n";
}

// chronyc gives up by itself if chronyd is silent for 7 s.
Result<std::string> Chrony::run(const std::vector<std::string>& commands) const {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return os::os_error("cannot run chronyc");
  os::FileHandle reader(ends[0]);
  os::FileHandle writer(ends[1]);
  std::vector<std::string> arguments{"sh", "-c", "exec chronyc -c -n -m -h \"$@\" >&3 2>&3", "sh",
                                     socket_path_};
  arguments.insert(arguments.end(), commands.begin(), commands.end());
  ES_TRY(const int child, runtime::spawn_child("/bin/sh", arguments, {writer.get()}));
  writer = os::FileHandle();
  const std::string output =
      os::read_rest(reader.get(), "the output of chronyc", os::kSmallFileBytes).value_or("");
  reader = os::FileHandle();
  int status = -1;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  if (status == 0) return output;
  const auto lines = split_nonempty(output, '\n');
  return Error{Errc::kIo, "chronyc has failed: " + std::string(lines.empty() ? "" : lines.back())};
}

Result<Chrony::Report> Chrony::apply(const TimeRole& role) const {
  const std::string heading = instance();
  const std::string record = os::read_small_file(record_path_).value_or("");
  TimeRole applied;
  if (record.starts_with(heading))
    applied = wire::decode<TimeRole>(record.substr(heading.size())).value_or({});
  const auto save = [&](const TimeRole& one) {
    return os::write_file_atomically(record_path_, heading + wire::encode(one), 0600);
  };

  ES_TRY(const std::string output, run({"tracking", "sources"}));
  const ChronyState state = ChronyState::parse(output);
  ChronyChange change = change_role(state, applied, role);
  Report report{state.source(applied), state.has_real_time(), std::move(change.commands)};
  if (report.commands.empty()) return report;
  // If the commands are interrupted, no manager may later pass for a server of the board's own.
  for (const std::string& address : change.applied.sources) {
    std::erase(applied.sources, address);
    applied.sources.push_back(address);
  }
  ES_CHECK(save(applied));
  ES_CHECK(run(report.commands));
  // From 4.7 on, an orphan first waits 300 s for another source. Older versions refuse this option.
  if (change.applied.local_stratum != applied.local_stratum && role.local_stratum != 0)
    static_cast<void>(run({report.commands.front() + " waitunsynced 0"}));
  ES_CHECK(save(change.applied));
  return report;
}

// chronyc takes whole seconds, so this waits for the next one.
Status Chrony::set_clock(WallTime time, Instant then) const {
  const WallTime now = time + (os::steady_now() - then);
  const Duration wait = seconds(1) - Duration{now.ns % seconds(1).ns};
  ES_CHECK(os::Cancellation().sleep(wait));
  const std::string date = json::rfc3339(now + wait).substr(0, 19).replace(10, 1, " ");
  // From an earlier entry, chronyd would derive a frequency. All samples are from before the step.
  ES_CHECK(
      run({"manual on", "manual reset", "settime " + date + " UTC", "makestep", "reset sources"}));
  return {};
}

}  // namespace es::daemon
