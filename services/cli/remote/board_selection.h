#pragma once
// Selects the board of a context to which a command is sent (decision 0050).

#include <string>

#include "services/cli/command.h"

namespace es::cli {

struct SelectedBoard {
  std::string endpoint;
  // Empty for a manager of the context's cluster. Otherwise, why there is none, with the remedy.
  std::string refusal;
};

// Returns the first board of a stored context that answers and that its ClusterPin admits, or else the
// first that answers at all. Saves what it has learned. With several boards, ssh asks no questions.
// Once any board has answered, none is awaited for more than 2 s. Errors: kUnavailable, with the
// reason of each board; those of Contexts.
Result<SelectedBoard> find_manager(const std::string& context);

// If a context is to decide, sets the endpoint of `call` as its command requires. Call::context stays
// set only for `doctor` with several boards. Errors: kInvalid
// (the command changes one board, and the context has several), those of find_manager() and
// Contexts.
Status apply_context(Call& call);

// Like apply_context(), but for any command, as if it concerned the whole cluster.
Status select_manager(Call& call);

}  // namespace es::cli
