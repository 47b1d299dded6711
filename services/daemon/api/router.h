#pragma once
// Router: finds the handler for a method and a path. In patterns, {} matches one segment, and {...}
// matches one or more, because image names contain slashes.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "services/daemon/api/call.h"
#include "services/shared/http/handler.h"

namespace es::daemon::api {

// The newest and the oldest supported version of Docker's API. Traefik 3.0 always asks for the
// oldest. All versions get the same documents, because clients ignore members that they do not know.
constexpr int kApiMinor = 47;
constexpr int kMinApiMinor = 24;
constexpr std::string_view kApiVersion = "1.47";
constexpr std::string_view kMinApiVersion = "1.24";

// The condition for calling a handler. kLinearizable waits for a read barrier (Raft paper §8).
enum class Access {
  kAnyNode,       // any node, even without a cluster
  kManager,       // a manager; its tables may be slightly outdated
  kLinearizable,  // a manager whose tables contain all writes acknowledged before the request
};

struct Route {
  std::string_view method;
  std::string_view pattern;
  Access access;
  void (*handle)(const CallPtr& call);
  // If set, it gets requests with a body instead, after their head. An error is the response.
  Result<std::unique_ptr<http::BodySink>> (*stream)(const CallPtr& call) = nullptr;
};

// Routes of a module above the API, which derives the state of its handlers from this.
struct Extension {
  std::vector<Route> routes;
};

// "/v1.47/nodes" becomes "/nodes"; a path without a version is of the newest. Errors: kInvalid,
// with Docker's message, for an unsupported version; kNotFound for a malformed one.
Result<std::string_view> without_version(std::string_view path);

// Returns the segments that match {} and {...}, or nothing if the path does not match.
std::optional<std::vector<std::string>> match(std::string_view pattern, std::string_view path);

}  // namespace es::daemon::api
