#pragma once
// Responds to requests for parts of Docker's API that edgeswarm does not support (yet), with one
// sentence instead of "page not found".

#include <string_view>

#include "core/base/result.h"

namespace es::api {

// Returns the error for a request without a route. kNotFound with Docker's message for an object of
// an unsupported kind: `docker inspect` then tries the next kind. kUnsupported for other requests
// of Docker's API, maybe with an alternative. kNotFound "page not found" for all others.
Error no_route_error(std::string_view method, std::string_view path);

}  // namespace es::api
