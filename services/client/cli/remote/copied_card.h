#pragma once
// Keeps `node add` from taking the copy of a member's card for that member
// (docs/internals/design/consensus.md#clones).

#include <string>

#include "core/base/result.h"
#include "services/client/console/console.h"

namespace es::client::cli {

// Compares the member at the endpoint `board` with the endpoint `manager`, and with the boards that
// `context` knows under the same node ID; these two may be empty. Warns if such a board does not answer,
// because the card may only have moved. Errors: kConflict if `board` is fenced, or another one runs as
// the same node; those of Contexts::load().
Status check_not_copied(const Console& console, const std::string& board,
                        const std::string& manager, const std::string& context);

}  // namespace es::client::cli
