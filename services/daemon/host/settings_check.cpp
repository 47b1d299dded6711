#include "services/daemon/host/settings_check.h"

#include <sys/stat.h>

#include "core/base/printable.h"
#include "platform/linux/runtime/user_database.h"
#include "services/shared/config/config_file.h"

namespace es::daemon {

const std::vector<std::string>& SettingsCheck::errors(const std::string& path) {
  using Stops = config::ConfigError::Stops;
  struct stat file = {};
  if (stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return errors_;
  const std::array<int64_t, 3> stamp{file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec};
  if (stamp == stamp_) return errors_;
  config::Settings settings;
  auto problems = config::apply_config_file(path, settings);
  if (!problems.ok()) return errors_ = {problems.error().message};
  if (!settings.socket_group.empty() && !runtime::find_host_group(settings.socket_group))
    problems->push_back({"its group is not in /etc/group; create it, and restart the daemon"});
  stamp_ = stamp;
  updates_ = {!settings.bundle_keys.empty() || !settings.root_key.empty(),
              settings.allows_usb_bundles, !settings.bundle_urls.empty(),
              !settings.report_url.empty()};
  errors_.clear();
  for (const auto& [stops, effect] :
       {std::pair(Stops::kDaemon, " (the daemon will not start again)"),
        std::pair(Stops::kChannels, " (this can stop the node's channels)"),
        std::pair(Stops::kNothing, "")}) {
    for (const config::ConfigError& problem : *problems) {
      if (problem.stops == stops && errors_.size() < wire::kMaxSettingsErrors)
        errors_.push_back(one_line(problem.summary) + effect);
    }
  }
  return errors_;
}

}  // namespace es::daemon
