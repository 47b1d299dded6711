#pragma once
// Resolves network IDs, which the daemon stores in service specifications, to names.

#include <string>

#include "core/base/result.h"
#include "services/cli/client/engine_client.h"
#include "services/json/json_fwd.h"

namespace es::cli {

// Returns the name of a network. Errors: those of the daemon, such as kNotFound.
Result<std::string> network_name(EngineClient& engine, const std::string& name_or_id);

// Replaces the IDs of the networks in the specification of a service by their names. Errors: those
// of the daemon.
Status use_network_names(EngineClient& engine, json::Json& spec);

}  // namespace es::cli
