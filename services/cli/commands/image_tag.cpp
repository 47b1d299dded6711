#include "services/cli/args/image_name.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> image_tag(Call& call) {
  std::vector<std::string> names;
  Syntax syntax(call, {"image tag busybox:latest tools:1", "image tag 3f2a1b app"});
  syntax.arguments(names, 2, 2);
  if (const auto code = syntax.parse()) return *code;

  const ImageName target = split_image_name(names[1]);
  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post("/images/" + path_escape(names[0]) + "/tag" +
                       query({{"repo", target.repository}, {"tag", target.tag}})));
  return kExitSuccess;
}

}  // namespace es::cli
