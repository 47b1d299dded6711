#pragma once
// Undoes as much of a failed deploy as is safe while nobody watches (docs/decisions/0071).

#include <cstdint>
#include <string>

#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli::channel {

// Returns the number of the stack's newest release; 0 if it has none. Errors: those of the daemon.
Result<int64_t> newest_release(EngineClient& engine, const std::string& stack);

// Returns the services to the last release up to `number` that has succeeded, except those that have
// data or would run once more. If the deploy has changed none of these, it also removes the services
// that the deploy has added, and restores those that it has removed. Can be repeated. Does not wait.
// Returns a sentence about the result. Errors: those of restore_release().
Result<std::string> revert_stack(const Console& console, EngineClient& engine,
                                 const std::string& stack, int64_t number);

}  // namespace es::cli::channel
