#pragma once
// Shows and replaces the key that unlocks managers.

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Prints the unlock key, with instructions unless `quiet` is set. Errors: kPrecondition without
// autolock; those of the daemon.
Status print_unlock_key(const Console& console, EngineClient& engine, bool quiet);

// Draws a new unlock key, prints it like print_unlock_key(), and only then calls `send`, which must
// pass it to the daemon as UnlockKey. So no key takes effect that was not shown, whenever a process
// ends. Errors: those of `send` and of the daemon, with advice on which key to keep.
Status set_new_unlock_key(const Console& console, EngineClient& engine, bool quiet,
                          const std::function<Status(const std::string& key)>& send);

}  // namespace es::client
