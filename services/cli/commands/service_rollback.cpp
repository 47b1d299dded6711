#include "services/cli/args/call_options.h"
#include "services/cli/client/change.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_rollback(Call& call) {
  WaitOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service rollback web"});
  options.declare(syntax);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  Engine engine(call.socket_path);
  const auto as_it_is = [](Json&) -> Status { return {}; };
  ES_TRY(const Changed changed, change_object(engine, "/services/" + path_part(names.front()),
                                              as_it_is, {{"rollback", "previous"}}));
  ES_CHECK(finish_change(call, engine, names.front(), changed, options));
  return kDone;
}

}  // namespace es::cli
