#include "services/cli/client/document.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/cli/format/task_listing.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> service_ps(Call& call) {
  ListOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service ps web", "service ps --no-trunc web",
                       "service ps --filter desired-state=running web"});
  options.declare_for_tasks(syntax);
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  // List the services that exist, even if others do not.
  std::vector<std::string> ids;
  const int code = for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json service, engine.get("/services/" + path_escape(name)));
    ids.push_back(text_at(service, "/ID"));
    return {};
  });
  if (ids.empty()) return code;
  for (const std::string& id : ids) options.filters.push_back("service=" + id);
  ES_CHECK(print_tasks(call.console, engine, options));
  return code;
}

}  // namespace es::cli
