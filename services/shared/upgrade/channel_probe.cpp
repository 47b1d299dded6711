#include "services/shared/upgrade/channel_probe.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "core/base/text.h"
#include "core/updater/program_check.h"
#include "platform/linux/os/file.h"

namespace es::upgrade {

namespace {

// Each server that is gone takes a part of this.
constexpr Duration kProbeTimeout = minutes(2);
constexpr size_t kMaxProbeOutputBytes = 64 << 10;

// The program inherits the environment, which names the proxy.
updater::UsableServers usable_servers(const std::string& program, const config::Settings& settings,
                                      const os::Cancellation& cancellation) {
  std::vector<std::string> words{program,     "bundle",    "apply",
                                 "--dry-run", "--run-dir", settings.run_dir};
  if (!settings.config_file.empty()) words.push_back("--config=" + settings.config_file);
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const os::FileHandle output(memfd_create("probe", MFD_CLOEXEC));
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output.get(), STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  pid_t child = 0;
  const bool runs = output && posix_spawn(&child, program.c_str(), &actions, nullptr,
                                          arguments.data(), environ) == 0;
  posix_spawn_file_actions_destroy(&actions);
  if (!runs) return {};
  const Instant deadline = os::steady_now() + kProbeTimeout;
  while (waitpid(child, nullptr, WNOHANG) == 0) {
    if (!cancellation.sleep(milliseconds(10)).ok() || os::steady_now() > deadline)
      kill(child, SIGKILL);
  }
  std::string text(kMaxProbeOutputBytes, '\0');
  text.resize(
      static_cast<size_t>(std::max<ssize_t>(pread(output.get(), text.data(), text.size(), 0), 0)));
  updater::UsableServers servers;
  for (const std::string_view line : split_nonempty(text, '\n')) servers.emplace(line);
  return servers;
}

}  // namespace

Status check_uses_channels(const std::string& old_program, const std::string& new_program,
                           const std::string& title, const std::string& data_dir,
                           const config::Settings& settings, const os::Cancellation& cancellation) {
  if (settings.bundle_urls.empty() && !os::exists(config::stored_channels_in(data_dir))) return {};
  const std::optional<std::string> lost = updater::find_lost_server([&](bool is_new) {
    return usable_servers(is_new ? new_program : old_program, settings, cancellation);
  });
  if (!cancellation.check().ok()) return unavailable("the daemon is stopping");
  if (!lost) return {};
  return invalid(title + " cannot fetch and verify a header from " +
                 std::string(cut_at(*lost, ' ').second) +
                 ", as the present one can, so it was not installed");
}

}  // namespace es::upgrade
