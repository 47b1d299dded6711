#pragma once
// Decides which requests the dashboard answers. Any local user can reach its port, and so can any
// web page that the user's browser shows.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/shared/http/message.h"

namespace es::client {

struct DashboardAccess {
  std::string token;     // the first segment of every path; not empty
  std::string hostname;  // under which other machines may ask, also with ".local"; empty: none

  // Returns the path after "/TOKEN", which points into `request`. Errors: kUnauthorized.
  Result<std::string_view> check(const http::Request& request) const;
};

// Returns a new random token. With a `path`, returns the token in that file, and creates the file if
// it is missing. Errors: kInvalid (the file has no usable token), kLimit, kIo.
Result<std::string> dashboard_token(const std::string& path);

}  // namespace es::client
