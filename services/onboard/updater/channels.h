#pragma once
// `bundle apply` for channels: URLs at which a web server has the newest bundle of a series
// (docs/decisions/0071).

#include <string>

#include "services/onboard/updater/installer.h"
#include "services/shared/config/settings.h"

namespace es::client::channel {

struct ChannelOptions {
  config::Settings settings;
  std::string config_error;   // of a wrong line of its file that stops all channels
  bool is_scheduled = false;  // a run of the timer, which also repairs a dead daemon
  bundles::InstallOptions install;
  std::string name;           // of the only channel to check; empty: all
  bool is_url_given = false;  // ask only settings.bundle_urls, whatever bundles have set
};

// Checks each channel, and applies its bundle if that is new: on a manager for the whole cluster,
// and elsewhere like a file. Prints the error of each channel, and returns the exit code. Errors:
// kUnavailable if another check runs on this node; kNotFound if there is nothing to check; kIo.
// A run of the timer also sends the site's report, whatever becomes of the channels.
Result<int> apply_channels(const Console& console, const ChannelOptions& options);

}  // namespace es::client::channel
