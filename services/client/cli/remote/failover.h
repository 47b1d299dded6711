#pragma once
// Lets a command that runs until it is interrupted go on with another manager of its context.

#include <functional>

#include "services/client/cli/command.h"

namespace es::client::cli {

// Makes each later connection of the call look for a manager anew. No effect unless a context with
// several boards has selected its endpoint.
void use_any_manager(Call& call);

// Calls `follow` until it returns success or any error but kUnavailable. That one counts as well if
// the call has only one board, or if no manager has answered for a minute.
Status follow_across_managers(const Call& call, const std::function<Status()>& follow);

}  // namespace es::client::cli
