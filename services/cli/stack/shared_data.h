#pragma once
// A deploy creates its services one by one. Those that share data must wait for each other, so that
// the scheduler can choose a node that suits them all.

#include <vector>

#include "services/cli/compose/stack.h"

namespace es::cli {

// Gives each service that shares a volume or a directory the label kPlaceAfterLabel, with the name
// of the last such service.
void label_shared_data(std::vector<compose::StackObject>& objects);

}  // namespace es::cli
