#include "services/onboard/commands/bundle_apply.h"

#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/onboard/updater/channels.h"
#include "services/onboard/updater/updater.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

namespace {

// A dry run is a part of each upgrade, so a server that is gone must not hold it up for long.
constexpr Duration kDryRunTimeout = seconds(15);

Status read_apply_settings(const Console& console, const std::string& path,
                           channel::UpdaterOptions& to) {
  if (to.is_timer() && !path.empty()) return channel::read_timer_settings(path, to);
  ES_TRY(to.settings, read_settings_leniently(console, path));
  channel::prepare_requests(to);
  if (to.trigger == updater::Trigger::kDryRun) to.settings.registries.timeout = kDryRunTimeout;
  return {};
}

// A file says itself of which series it is.
Result<int> apply_file(const Console& console, const std::string& path,
                       const channel::UpdaterOptions& options) {
  EngineClient engine(options.endpoint);
  ES_TRY(const auto file, bundles::open_trusted(engine, options.settings, path));
  const auto node = channel::ThisNode::read(engine, options);
  channel::Updater host({console, engine, options, node},
                        options.name.empty() ? file.header().manifest.name : options.name, {}, "");
  host.add_source([&](const bundle::Trust& trust) {
    return channel::source_at_path(updater::SourceKind::kFile, path, trust);
  });
  ES_CHECK(*host.run());
  return kExitSuccess;
}

}  // namespace

Result<int> apply_bundle_here(const Call& call, const ApplyRequest& request) {
  using enum updater::Trigger;
  channel::UpdaterOptions options;
  options.trigger = request.is_scheduled ? kTimer : request.is_dry_run ? kDryRun : kPerson;
  options.reapplies = request.reapplies;
  options.is_local = request.is_local;
  options.is_url_given = request.has_url();
  options.name = request.name;
  if (const Status read = read_apply_settings(call.console, request.config_path, options);
      !read.ok())
    return invalid(read.error().message);
  options.is_system_daemon = call.endpoint == kDefaultSocket;
  options.endpoint = configured_endpoint(call.endpoint, options.settings);
  if (!request.is_dry_run) bundles::adopt_site_name(options.endpoint, options.settings.site_name);
  if (request.has_url()) {
    ES_CHECK(registry::Url::parse(request.source));
    options.settings.bundle_urls = {
        {request.name.empty() ? "default" : request.name, std::vector{request.source}}};
  } else if (!request.source.empty()) {
    return apply_file(call.console, request.source, options);
  }
  return channel::apply_channels(call.console, options);
}

}  // namespace es::client::cli
