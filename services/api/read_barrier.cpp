#include "services/api/read_barrier.h"

#include <algorithm>
#include <utility>

namespace es::api {

namespace {

// A new manager has nothing to show before it has caught up. One that is fenced or out of service
// must say so, and not blame the leader.
bool has_local_copy(const Call& call) {
  const state::Tables* const tables = call.cluster.tables();
  const LocalStatus status = call.membership.status();
  return tables != nullptr && tables->cluster() != nullptr &&
         (status.error.empty() || status.reason == Reason::kNoLeader);
}

void use_local_copy(const Call& call, const Done<void>& done) {
  const Duration age = std::max(call.cluster.time_without_leader(), kStaleReadTimeout);
  call.responder.add_header({"Age", std::to_string(age.ns / seconds(1).ns)});
  done({});
}

}  // namespace

void await_tables(const CallPtr& call, Done<void> done) {
  const std::string_view directive =
      http::find_header(call->request.headers, "Cache-Control").value_or("");
  const bool accepts_stale = directive == "max-stale" || directive == "only-if-cached";
  if (!accepts_stale || call->request.method != "GET" || !has_local_copy(*call))
    return call->cluster.barrier(std::move(done));
  if (directive == "only-if-cached" || call->cluster.time_without_leader() > kStaleReadTimeout)
    return use_local_copy(*call, done);

  // The barrier's callback owns this, and always runs in the end.
  struct Waiting {
    CallPtr call;
    Done<void> done;
    std::unique_ptr<Subscription> timer = {};

    void finish(const Status& confirmed) {
      if (!done) return;
      const CallPtr waited = std::move(call);
      const Done<void> then = std::exchange(done, nullptr);
      if (confirmed.ok() || confirmed.error().code != Errc::kUnavailable) return then(confirmed);
      use_local_copy(*waited, then);
    }
  };
  const auto waiting = std::make_shared<Waiting>(Waiting{call, std::move(done)});
  waiting->timer = call->system.after(kStaleReadTimeout, [weak = std::weak_ptr(waiting)] {
    if (const auto late = weak.lock()) late->finish(unavailable("no leader has answered"));
  });
  call->cluster.barrier([waiting](const Status& confirmed) { waiting->finish(confirmed); });
}

}  // namespace es::api
