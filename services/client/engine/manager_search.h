#pragma once
// Finds a manager among the boards of a context (docs/internals/design/operation.md#laptops).

#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::client {

struct SelectedBoard {
  std::string endpoint;
  // Empty for a manager of the context's cluster. Otherwise, why there is none, with the remedy.
  std::string refusal;
  std::vector<std::string> answered =
      {};  // with a refusal: the endpoints of all that have answered, unless they are foreign
  bool is_foreign = false;  // see ClusterPin::is_foreign(); the board must get no request
};

// Whether ssh takes the host key of a board of `site create` without a question.
enum class NewHostKeys : bool { kAccepted, kChecked };

// Returns the first board of a stored context that answers and that its ClusterPin admits, or else the
// first that answers at all. Saves what it has learned. With several boards, ssh asks no questions.
// Once any board has answered, none is awaited for more than 5 s. Errors: kUnavailable, with the
// reason of each board; those of Contexts.
Result<SelectedBoard> find_manager(const std::string& context,
                                   NewHostKeys keys = NewHostKeys::kAccepted);

}  // namespace es::client
