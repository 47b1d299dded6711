#include "services/client/cli/remote/reading_client.h"

#include <utility>

#include "services/client/console/human.h"

namespace es::client::cli {

EngineClient reading_client(const Call& call) {
  EngineClient engine(call.endpoint);
  engine.set_accepts_stale(
      true, [&console = call.console, has_warned = false](int64_t age_s) mutable {
        if (std::exchange(has_warned, true)) return;
        console.warn("WARNING: no leader answers; this is a local copy, at least " +
                     go_duration(seconds(age_s)) +
                     " old.\nRun `edgeswarm status` for the cause and the remedy.\n");
      });
  return engine;
}

}  // namespace es::client::cli
