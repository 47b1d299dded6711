#pragma once
// Selects the board of a context to which a command is sent
// (docs/internals/design/operation.md#laptops).

#include <string>

#include "services/client/cli/command.h"
#include "services/client/engine/manager_search.h"

namespace es::client::cli {

// If a context is to decide, sets the endpoint of `call` as its command requires. Call::context stays
// set only for `doctor` with several boards, and for the users of find_nodes(). Errors: kInvalid
// (the command changes one board, and the context has several), those of find_manager() and
// Contexts.
Status apply_context(Call& call);

// Like apply_context(), but for any command, as if it concerned the whole cluster.
Status select_manager(Call& call);

}  // namespace es::client::cli
