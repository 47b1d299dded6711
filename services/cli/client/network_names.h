#pragma once
// The daemon names the networks of a service by their IDs. People know their names.

#include <string>

#include "core/base/result.h"
#include "services/cli/client/engine.h"
#include "services/json/json_fwd.h"

namespace es::cli {

// Errors: those of the daemon, such as kNotFound.
Result<std::string> network_name(Engine& engine, const std::string& name_or_id);

// Replaces the IDs of the networks in the specification of a service by their names. Errors: those
// of the daemon.
Status use_network_names(Engine& engine, json::Json& spec);

}  // namespace es::cli
