#pragma once
// Creates a name for a service without one, like Docker's daemon: "quiet_heron".

#include <string>

#include "services/api/backends.h"

namespace es::api {

// Returns a name that no service in the tables has. Adds a number if necessary.
std::string make_service_name(const Backends& backends);

}  // namespace es::api
