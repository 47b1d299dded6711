#pragma once
// Reads and changes the row of a channel through a manager. Errors of all: those of the daemon; see
// also orchestrator::update_channel().

#include "core/model/channel.h"
#include "services/client/engine/engine_client.h"

namespace es::client::bundles {

Result<std::vector<Channel>> fetch_channels(EngineClient& engine);
// Returns a new row if the cluster has none of this name.
Result<Channel> fetch_channel(EngineClient& engine, const std::string& name);

Status update_channel(EngineClient& engine, const UpdateChannel& command);

// Records the problem of the manager behind `engine`; an empty cause ends it. Returns false, and
// sends nothing, if `channel` says so already.
Result<bool> report_problem(EngineClient& engine, const Channel& channel,
                            const ChannelProblem& problem);

// Records that a bundle without stacks is applied, unless the channel has a newer one.
Status record_applied(EngineClient& engine, const std::string& name, const BundleId& bundle);

}  // namespace es::client::bundles
