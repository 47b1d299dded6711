#include "services/cli/args/cluster_settings.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/join_lines.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> join_token(Call& call) {
  bool quiet = false;
  bool rotate = false;
  std::vector<std::string> roles;
  Syntax syntax(call, {"join-token worker", "join-token --rotate manager", "join-token -q worker"});
  syntax.flag(quiet, "q,quiet", "Show only the token");
  syntax.flag(rotate, "rotate", "Replace the token; the old one stops working");
  syntax.arguments(roles, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  const std::string role = roles.front();
  if (role != "worker" && role != "manager")
    return syntax.usage_error("\"" + role + "\": must be worker or manager");

  EngineClient engine(call.endpoint);
  if (rotate) {
    ES_CHECK(
        update_cluster(engine, {}, role == "worker" ? "rotateWorkerToken" : "rotateManagerToken"));
    if (!quiet) call.console.out("Successfully rotated " + role + " join token.\n\n");
  }
  ES_TRY(const Json swarm, engine.get("/swarm"));
  const std::string token =
      text_at(swarm, role == "worker" ? "/JoinTokens/Worker" : "/JoinTokens/Manager");
  call.console.out(quiet ? token + "\n" : join_lines(role, token));
  return kExitSuccess;
}

}  // namespace es::cli
