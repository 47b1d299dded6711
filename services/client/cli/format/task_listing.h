#pragma once
// Prints the tasks of `service ps` and `node ps`: Docker's table, with the old tasks of a slot
// below the current one. A narrow terminal gets a table with fewer columns.

#include "services/client/cli/args/common_flags.h"
#include "services/client/engine/engine_client.h"

namespace es::client::cli {

// Prints the tasks that match the filters. Errors: those of the daemon and of Listing::print().
Status print_tasks(const Console& console, EngineClient& engine, const ListOptions& options);

}  // namespace es::client::cli
