// Responds to requests for parts of Docker's API that edgeswarm does not support (yet), with one
// sentence instead of "page not found".

#include <array>

#include "core/base/utf8.h"
#include "services/daemon/api/routes/routes.h"

namespace es::daemon::api {

namespace {

// Clients request this list first, and continue if it is empty.
void reply_empty_list(const CallPtr& call) { call->reply(Json::array()); }

// For `docker system prune`. The cluster removes containers itself, and there is no build cache.
void prune_nothing(const CallPtr& call) { call->reply({{"SpaceReclaimed", 0}}); }

constexpr std::array kUnsupportedRoutes{
    Route{"GET", "/plugins", Access::kAnyNode, reply_empty_list},
    Route{"POST", "/containers/prune", Access::kAnyNode, prune_nothing},
    Route{"POST", "/build/prune", Access::kAnyNode, prune_nothing},
};

// Requests that read or remove one object. The error has the object's name between the two texts.
struct MissingObject {
  std::string_view pattern;
  std::string_view before;
  std::string_view after;
  std::string_view method = {};  // empty: GET and DELETE
};
constexpr std::array kMissingObjects{
    MissingObject{"/volumes/{...}", "get ", ": no such volume"},  // a name with a slash
    MissingObject{"/plugins/{}/json", "plugin ", " not found"},
    MissingObject{"/plugins/{}", "plugin ", " not found", "DELETE"},
};

// All other requests that match these patterns. The first match counts.
struct Unsupported {
  std::string_view pattern;
  std::string_view message;
};
constexpr std::string_view kNoBuilds =
    "building images is not supported; build the image elsewhere and load it";
constexpr std::string_view kNoPlugins = "plugins are not supported";
constexpr std::array kUnsupported{
    Unsupported{"/containers/create",
                "edgeswarm runs containers only as tasks of services; use `docker service create`, "
                "with `--mode replicated-job` for a command that runs once. For a Compose file, "
                "run `edgeswarm stack deploy -c FILE NAME`"},
    Unsupported{"/containers/{...}",
                "edgeswarm runs containers only as tasks of services; list them with "
                "`docker service ps` or `docker node ps`"},
    Unsupported{"/volumes/{}", "only cluster volumes can be updated, and they are not supported"},
    Unsupported{
        "/networks/{...}",
        "edgeswarm connects only tasks of services; use `docker service update --network-add`"},
    Unsupported{"/plugins/{...}", kNoPlugins},
    Unsupported{"/build", kNoBuilds},
    Unsupported{"/build/{...}", kNoBuilds},
    Unsupported{"/commit", kNoBuilds},
    Unsupported{"/session", kNoBuilds},
    Unsupported{"/grpc", kNoBuilds},
    Unsupported{"/images/search", "searching a registry is not supported; use its web site"},
    Unsupported{"/images/{...}/push",
                "pushing images is not supported; push from the machine that built the image, or "
                "use `docker save` and `skopeo copy`"},
    Unsupported{"/images/{...}/attestations", "attestations of images are not supported"},
};

}  // namespace

std::span<const Route> unsupported_routes() { return kUnsupportedRoutes; }

Error no_route_error(std::string_view method, std::string_view path) {
  const bool is_object = method == "GET" || method == "HEAD" || method == "DELETE";
  for (const MissingObject& one : kMissingObjects) {
    const bool is_match = one.method.empty() ? is_object : method == one.method;
    if (const auto name = is_match ? match(one.pattern, path) : std::nullopt)
      return not_found(std::string(one.before) + shortened(name->front()) + std::string(one.after));
  }
  for (const Unsupported& one : kUnsupported) {
    if (match(one.pattern, path)) return unsupported(std::string(one.message));
  }
  return not_found("page not found");
}

}  // namespace es::daemon::api
