#include "services/onboard/updater/options.h"

#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/client/console/document.h"
#include "services/shared/config/config_file.h"

namespace es::client::channel {

namespace {

std::string installed_program(bool is_system_daemon) {
  for (const char* path : {"/usr/local/bin/edgeswarm", "/usr/bin/edgeswarm"}) {
    if (is_system_daemon && os::exists(path)) return path;
  }
  return os::program_path();
}

updater::Standing standing_in(const Json& info) {
  using enum updater::Standing;
  if (flag_at(info, "/Swarm/ControlAvailable")) return kManager;
  const std::string state = text_at(info, "/Swarm/LocalNodeState");
  return state == "inactive" ? kAlone : state == "locked" ? kLocked : kWorker;
}

}  // namespace

Status read_timer_settings(const std::string& path, UpdaterOptions& to) {
  if (!path.empty()) {
    ES_TRY(const auto problems, config::apply_config_file(path, to.settings));
    for (const config::ConfigError& problem : problems) {
      if (problem.stops == config::ConfigError::Stops::kChannels)
        to.config_error = path + ": " + problem.message;
    }
  }
  prepare_requests(to);
  return {};
}

void prepare_requests(UpdaterOptions& options) {
  config::Settings& settings = options.settings;
  settings.registries.proxies = registry::Proxies::from_environment();
  settings.registries.resolver = {settings.run_dir, settings.data_dir};
}

ThisNode ThisNode::read(EngineClient& engine, const UpdaterOptions& options) {
  const Result<Json> info = engine.get("/info");
  if (!info.ok())
    return {.daemon = info.error(),
            .data_dir = options.settings.data_dir,
            .program = installed_program(options.is_system_daemon)};
  return {.standing = standing_in(*info),
          .id = NodeId::parse(text_at(*info, "/Swarm/NodeID")).value_or(NodeId()),
          .data_dir = text_at(*info, "/DockerRootDir"),
          .program = text_at(*info, "/Program")};
}

}  // namespace es::client::channel
