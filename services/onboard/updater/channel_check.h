#pragma once
// One look at a channel. It decides whether the newest bundle is due, and whether it is this
// manager's turn; then it downloads the bundle and has it applied.

#include <string>

#include "services/onboard/updater/channel_sources.h"

namespace es::client::channel {

// A run of the timer records problems in the cluster, and is silent about what is not news.
// Errors: kPrecondition if the bundle is refused or has failed; those of the server, the disk and
// the daemon, which are worth another run.
Status check_one_channel(const Console& console, EngineClient& engine,
                         const ChannelOptions& options, const ThisNode& node,
                         const std::string& name, const ChannelPlaces& places,
                         const std::string& cache_directory);

}  // namespace es::client::channel
