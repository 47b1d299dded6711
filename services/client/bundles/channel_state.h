#pragma once
// Reads and changes the row of a channel through a manager. Errors of all: those of the daemon; see
// also orchestrator::update_channel().

#include "core/model/channel.h"
#include "services/client/engine/engine_client.h"

namespace es::client::bundles {

Result<std::vector<Channel>> fetch_channels(EngineClient& engine);

Status update_channel(EngineClient& engine, const UpdateChannel& command);

}  // namespace es::client::bundles
