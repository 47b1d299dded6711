#include "services/client/cli/remote/failover.h"

#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/engine/endpoint.h"
#include "services/client/engine/engine_client.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

void use_any_manager(Call& call) {
  if (!call.failover_context.empty())
    call.endpoint = std::string(kContextScheme) + call.failover_context;
}

Status follow_across_managers(const Call& call, const std::function<Status()>& follow) {
  constexpr Duration kOutageTimeout = minutes(1);
  constexpr Duration kRetryInterval = milliseconds(500);
  const auto is_outage = [&](const Status& status) {
    return !status.ok() && status.error().code == Errc::kUnavailable;
  };
  for (;;) {
    Status status = follow();
    if (!is_outage(status) || !call.endpoint.starts_with(kContextScheme)) return status;
    call.console.warn("WARNING: " + one_line(status.error().message) +
                      "; trying another manager\n");
    for (const Instant deadline = os::steady_now() + kOutageTimeout; is_outage(status);) {
      if (os::steady_now() > deadline) return status;
      sleep_for(kRetryInterval);
      const Result<Json> cluster = EngineClient(call.endpoint).get("/swarm");  // needs a leader
      status = cluster.ok() ? Status() : cluster.error();
    }
  }
}

}  // namespace es::client::cli
