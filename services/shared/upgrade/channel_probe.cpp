#include "services/shared/upgrade/channel_probe.h"

#include "core/base/text.h"
#include "core/updater/program_check.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"

namespace es::upgrade {

namespace {

// Each server that is gone takes a part of this.
constexpr Duration kProbeTimeout = minutes(2);

// The program inherits the environment, which names the proxy.
updater::UsableServers usable_servers(const std::string& program, const config::Settings& settings,
                                      const os::Cancellation& cancellation) {
  std::vector<std::string> words{program,     "bundle",    "apply",
                                 "--dry-run", "--run-dir", settings.run_dir};
  if (!settings.config_file.empty()) words.push_back("--config=" + settings.config_file);
  const std::string text =
      os::ask_program(words, {.timeout = kProbeTimeout, .cancellation = &cancellation})
          .value_or({})
          .output;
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
