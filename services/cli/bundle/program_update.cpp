#include "services/cli/bundle/program_update.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/child_process.h"

namespace es::cli::bundle {

namespace {

// Precedes /usr/bin in PATH and in systemd's search path.
constexpr const char* kWritableProgram = "/usr/local/bin/edgeswarm";

bool succeeds(const std::vector<std::string>& command) {
  const auto child = runtime::spawn_child(command.front(), command, {});
  int status = -1;
  return child.ok() && waitpid(*child, &status, 0) == *child && status == 0;
}

// `restart` returns when the daemon has reported that it is ready.
bool systemctl(const char* verb) { return succeeds({"/bin/systemctl", verb, "edgeswarm.service"}); }

Status restart_or_roll_back(const std::string& path, const std::string& old) {
  if (systemctl("restart")) return os::remove_file(old);
  ES_CHECK(os::exists(old) ? os::rename_durably(old, path) : os::remove_file(path));
  systemctl("restart");
  return invalid(
      "the daemon does not start with the bundle's program, so the old one was restored; "
      "see `journalctl -u edgeswarm`");
}

}  // namespace

std::string installed_program(bool is_system_daemon) {
  for (const char* path : {kWritableProgram, "/usr/bin/edgeswarm"}) {
    if (is_system_daemon && os::exists(path)) return path;
  }
  return os::program_path();
}

Status update_program(const Console& console, std::string path, std::string_view program,
                      bool may_restart) {
  if (access(path.substr(0, path.rfind('/') + 1).c_str(), W_OK) != 0 && errno == EROFS)
    path = kWritableProgram;
  const std::string candidate = path + ".next";
  ES_CHECK(os::write_file_atomically(candidate, program, 0755));
  if (!succeeds({candidate, "--version"})) {
    ES_CHECK(os::remove_file(candidate));
    return invalid("the bundle's program does not run on this board, so it was not installed");
  }
  const std::string old = path + ".old";
  const bool restarts = may_restart && systemctl("is-active");
  ES_CHECK(os::remove_file(old));
  if (restarts && link(path.c_str(), old.c_str()) != 0 && errno != ENOENT)
    return os::os_error("cannot keep " + path + " as " + old);
  ES_CHECK(os::rename_durably(candidate, path));
  if (restarts) ES_CHECK(restart_or_roll_back(path, old));
  console.out("Installed " + path +
              (restarts ? ", and restarted the daemon" : ". Restart the daemon to use it") +
              "; tasks keep running.\n");
  return {};
}

}  // namespace es::cli::bundle
