#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> leave(Call& call) {
  bool force = false;
  Syntax syntax(call, {"leave", "leave --force"});
  syntax.flag(force, "f,force",
              "Leave even if this node is a manager. "
              "If it is the last one, the cluster's state is deleted");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post("/swarm/leave" + query({{"force", force ? "1" : ""}})));
  call.console.out("This node left the cluster.\n");
  return kExitSuccess;
}

}  // namespace es::cli
