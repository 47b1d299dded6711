#pragma once
// What a run of the updater was asked to do, and on what kind of node it runs.

#include <string>

#include "core/updater/facts.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/config/settings.h"

namespace es::client::channel {

struct UpdaterOptions {
  config::Settings settings;
  std::string endpoint;  // of the daemon
  // A daemon at a socket that the user has chosen may not be the one that systemd runs.
  bool is_system_daemon = false;
  updater::Trigger trigger = updater::Trigger::kPerson;
  bool reapplies = false;
  bool is_local = false;
  bool is_url_given = false;      // It is the only one in settings.bundle_urls.
  std::string name = {};          // of the only channel to check; empty: all
  std::string config_error = {};  // of a wrong line of the settings that stops all channels
  updater::NewSite site = {};

  bool is_timer() const { return trigger == updater::Trigger::kTimer; }
};

// Reads `to.settings` from edgeswarm.conf at `path`, which may be empty. The timer runs on every board, so it
// does not warn of wrong lines each time. Errors: those of config::apply_config_file().
Status read_timer_settings(const std::string& path, UpdaterOptions& to);
// Sets how the updater reaches servers. The settings must have been read.
void prepare_requests(UpdaterOptions& options);

struct ThisNode {
  updater::Standing standing = updater::Standing::kNoDaemon;
  Status daemon = {};  // why it does not answer
  NodeId id = {};
  std::string data_dir = {};
  std::string program = {};  // the path of the daemon's

  // Asks the daemon. Without one, the program is the one that systemd starts, or else this one.
  static ThisNode read(EngineClient& engine, const UpdaterOptions& options);
  bool is_manager() const { return standing == updater::Standing::kManager; }
};

// All references must outlive whatever gets a copy of this.
struct UpdaterContext {
  const Console& console;
  EngineClient& engine;
  const UpdaterOptions& options;
  const ThisNode& node;
};

}  // namespace es::client::channel
