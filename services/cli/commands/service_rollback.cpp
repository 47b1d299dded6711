#include "services/cli/args/common_flags.h"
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

  EngineClient engine(call.endpoint);
  const auto no_edit = [](Json&) -> Status { return {}; };
  ES_TRY(const UpdateResult changed,
         update_object(engine, "/services/" + path_escape(names.front()), no_edit,
                       {{"rollback", "previous"}}));
  ES_CHECK(finish_change(call, engine, names.front(), changed, options));
  return kExitSuccess;
}

}  // namespace es::cli
