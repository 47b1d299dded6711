#include "services/client/cli/args/settings_flags.h"

#include <sys/stat.h>

#include <cerrno>

#include "core/base/printable.h"
#include "platform/linux/os/file.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

std::optional<int> read_daemon_flags(Call& call, config::Settings& to) {
  Syntax syntax(call, {"daemon", "daemon --data-dir /mnt/usb/edgeswarm --hostname pi-kitchen",
                       "daemon --config /etc/edgeswarm.conf"});
  // Values are applied in the order of these declarations, so the other flags override the file.
  syntax.value(
      "config", "FILE",
      "Read settings from FILE, one KEY = VALUE per line; each flag is also a key",
      [&](const std::string& path) -> Status {
        // The unit names this file, which `cmake --install` does not make. A link without its target is an
        // error, because the card with the settings may not be mounted.
        if (struct stat info{}; path == config::kDefaultConfigFile &&
                                lstat(path.c_str(), &info) != 0 && errno == ENOENT)
          return {};
        ES_TRY(const auto problems, config::apply_config_file(path, to));
        for (const config::ConfigError& problem : problems) {
          if (problem.stops == config::ConfigError::Stops::kDaemon) return invalid(problem.message);
        }
        for (const config::ConfigError& problem : problems)
          call.console.error("edgeswarm: " + one_line(path + ": " + problem.message) + "\n");
        return {};
      });
  for (const config::Setting& flag : config::daemon_flags()) {
    syntax.value(flag.key, flag.metavar, flag.help,
                 [&flag, &to](const std::string& text) { return flag.apply(text, to); });
  }
  to.registries.proxies = registry::Proxies::from_environment();
  auto parsed = syntax.parse();
  to.registries.resolver = {to.run_dir, to.data_dir};
  return parsed;
}

void declare_config(Syntax& syntax, std::string& path) {
  if (os::exists(config::kDefaultConfigFile)) path = config::kDefaultConfigFile;
  syntax.text(path, "config", "FILE", "Configuration file (default /etc/edgeswarm.conf)");
}

Result<config::Settings> read_settings_leniently(const Console& console, const std::string& path) {
  config::Settings settings;
  if (path.empty()) return settings;
  ES_TRY(const auto problems, config::apply_config_file(path, settings));
  for (const config::ConfigError& problem : problems)
    console.warn("WARNING: " + one_line(path + ": " + problem.message) + "\n");
  return settings;
}

}  // namespace es::client::cli
