#include "services/daemon/api/read_only_api.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"

namespace es::daemon::api {

namespace {

// A call may outlive its connection, so the limit of connections does not bound the calls. These
// limits leave the owner a part of the waiting requests of a manager, and of the threads and
// readings of a node. A call for logs still takes one stream for each task on another node.
constexpr ptrdiff_t kMaxReadOnlyCalls = 256;
constexpr ptrdiff_t kMaxCostlyCalls = 12;

struct AllowedRead {
  std::string_view pattern;  // that of a route for GET, letter for letter
  ptrdiff_t max_calls = kMaxReadOnlyCalls;
};

// A route belongs here only if it changes nothing, uses no login, and shows no token, key or
// content of a file. docs/guide/operate/security.md tells users what these routes show.
constexpr AllowedRead kAllowedReads[] = {
    {"/_ping"},
    {"/version"},
    {"/info"},
    {"/events"},
    {"/metrics"},
    {"/plugins"},
    {"/system/df", kMaxCostlyCalls},
    {"/containers/json"},
    {"/containers/{}/json"},
    {"/containers/{}/logs"},
    {"/containers/{}/stats"},
    {"/containers/{}/top", kMaxCostlyCalls},
    {"/images/json"},
    {"/images/{...}/json"},
    {"/networks"},
    {"/networks/{}"},
    {"/volumes"},
    {"/volumes/{}"},
    {"/swarm"},
    {"/nodes"},
    {"/nodes/{}"},
    {"/services"},
    {"/services/{}"},
    {"/services/{}/logs", kMaxCostlyCalls},
    {"/tasks"},
    {"/tasks/{}"},
    {"/tasks/{}/logs"},
    {"/edgeswarm/v1/overview"},
    {"/edgeswarm/v1/overview/local"},
    {"/edgeswarm/v1/overview/losses"},
    {"/edgeswarm/v1/history"},
    {"/edgeswarm/v1/readings", kMaxCostlyCalls},
    {"/edgeswarm/v1/readings/{node}/history", kMaxCostlyCalls},
    {"/edgeswarm/v1/running-tasks/{}"},
    {"/edgeswarm/v1/stacks/{}/logs", kMaxCostlyCalls},
};

// This compares patterns and not paths, so that a later route such as /services/export does not
// pass for /services/{}.
const AllowedRead* find_allowed_read(const Route* route) {
  if (route == nullptr || route->method != "GET") return nullptr;
  const auto found = std::ranges::find(kAllowedReads, route->pattern, &AllowedRead::pattern);
  return found != std::end(kAllowedReads) ? found : nullptr;
}

// No read has a body, and the bodies of all connections together could fill the memory of a board.
class IgnoredBody : public http::BodySink {
 public:
  explicit IgnoredBody(std::function<void()> respond) : respond_(std::move(respond)) {}
  void on_chunk(std::string_view) override {}
  void on_end() override { respond_(); }

 private:
  std::function<void()> respond_;
};

}  // namespace

std::unique_ptr<http::BodySink> ReadOnlyApi::stream(const http::Request& head,
                                                    const http::Responder& responder) {
  return std::make_unique<IgnoredBody>([this, head, responder] { handle(head, responder); });
}

void ReadOnlyApi::handle(http::Request request, http::Responder responder) {
  api_.handle_if(std::move(request), std::move(responder),
                 [this](const Route* route, const CallPtr& call) { return admit(route, call); });
}

Status ReadOnlyApi::admit(const Route* route, const CallPtr& call) {
  const AllowedRead* const read = find_allowed_read(route);
  if (read == nullptr) {
    if (route != nullptr && std::ranges::count(refused_routes_, route) == 0) {
      refused_routes_.push_back(route);
      call->log.warn("refused a request of a task that binds docker.sock with :ro",
                     {{"method", route->method}, {"route", route->pattern}});
    }
    return Error{Errc::kUnauthorized,
                 call->request.method + " " + shortened(call->request.target.path) +
                     " is refused, because the task binds docker.sock read-only (:ro); to allow "
                     "it, remove :ro, which makes the task root on its node and, on a manager, on "
                     "the cluster"};
  }
  std::erase_if(open_calls_, [](const OpenCall& one) { return one.call.expired(); });
  if (std::ssize(open_calls_) >= kMaxReadOnlyCalls ||
      std::ranges::count(open_calls_, route, &OpenCall::route) >= read->max_calls)
    return over_limit("too many such requests are open on read-only (:ro) sockets; try again");
  open_calls_.push_back({route, call});
  call->is_read_only = true;
  return {};
}

}  // namespace es::daemon::api
