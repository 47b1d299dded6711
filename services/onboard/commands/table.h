#pragma once
// Joins the functions of services/onboard to the command line.

#include "services/client/cli/onboard.h"

namespace es::client::cli {

extern const Onboard kOnboard;

}  // namespace es::client::cli
