#include "services/onboard/commands/bundle_apply.h"

#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/onboard/updater/channels.h"
#include "services/shared/config/config_file.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/series.h"

namespace es::client::cli {

namespace {

// The timer runs on every board, so it does not warn of wrong lines each time.
Status read_apply_settings(const Console& console, const std::string& path,
                           channel::ChannelOptions& to) {
  if (!to.is_scheduled || path.empty()) {
    ES_TRY(to.settings, read_settings_leniently(console, path));
  } else {
    ES_TRY(const auto problems, config::apply_config_file(path, to.settings));
    for (const config::ConfigError& problem : problems) {
      if (problem.stops == config::ConfigError::Stops::kChannels)
        to.config_error = path + ": " + problem.message;
    }
  }
  to.settings.registries.proxies = registry::Proxies::from_environment();
  to.settings.registries.resolver = {to.settings.run_dir, to.settings.data_dir};
  return {};
}

Result<int> apply_file(Call& call, const std::string& path, const std::string& name,
                       const channel::ChannelOptions& options) {
  EngineClient engine(call.endpoint);
  ES_TRY(const auto file, bundles::open_trusted(engine, options.settings, path));
  const bundle::Manifest& manifest = file.header().manifest;
  if (!name.empty() && name != manifest.name) return bundles::other_series(path, manifest, name);
  const bool may_roll_out = !options.install.is_local && upgrade::has_only_upgrade(file.header());
  const Json info = may_roll_out ? engine.get("/info").value_or({}) : Json();
  if (flag_at(info, "/Swarm/ControlAvailable") && number_at(info, "/Swarm/Nodes") > 1) {
    Call roll_out{call.command, {"--", path}, call.console, call.endpoint};
    ES_CHECK(upgrade_cluster(roll_out));
    ES_CHECK(bundles::record_applied(engine, manifest.name, upgrade::bundle_id(file.header())));
    return kExitSuccess;
  }
  ES_CHECK(bundles::install(call.console, engine, file, options.install));
  return kExitSuccess;
}

}  // namespace

Result<int> apply_bundle_here(const Call& given, const ApplyRequest& request) {
  Call call = given;
  const std::string& name = request.name;
  channel::ChannelOptions options;
  options.is_scheduled = request.is_scheduled;
  bundles::InstallOptions& install = options.install;
  install.reapply = request.reapplies;
  install.is_local = request.is_local;
  ES_CHECK(read_apply_settings(call.console, request.config_path, options));
  // A daemon at a socket that the user has chosen may not be the one that systemd runs.
  install.is_system_daemon = call.endpoint == kDefaultSocket;
  install.data_directory = options.settings.data_dir;
  call.endpoint = configured_endpoint(call.endpoint, options.settings);
  install.endpoint = call.endpoint;
  install.keeps_output = options.settings.reports_logs;
  install.site_name = options.settings.site_name;
  bundles::adopt_site_name(call.endpoint, options.settings.site_name);
  if (!request.source.empty() && !request.has_url())
    return apply_file(call, request.source, name, options);
  auto& urls = options.settings.bundle_urls;
  if (request.has_url()) urls = {{name.empty() ? "default" : name, std::vector{request.source}}};
  std::erase_if(urls, [&](const auto& one) { return !name.empty() && one.first != name; });
  options.name = name;
  options.is_url_given = request.has_url();
  return channel::apply_channels(call.console, options);
}

}  // namespace es::client::cli
