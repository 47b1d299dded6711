#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/listing.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> image_history(Call& call) {
  std::string format;
  std::vector<std::string> names;
  Syntax syntax(call, {"image history app:2", "image history --format '{{.CreatedBy}}' app:2"});
  declare_format(syntax, format);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const Json steps,
         EngineClient(call.endpoint).get("/images/" + path_escape(names[0]) + "/history"));
  Listing listing;
  listing.columns = {
      {"CreatedSince", "CREATED"}, {"CreatedBy", "CREATED BY", true, 20}, {"Size", "SIZE"}};
  for (const Json& step : steps) {
    const WallTime created{seconds(number_at(step, "/Created")).ns};
    listing.rows.push_back(
        {created.ns == 0 ? "N/A" : human_duration(call.console.now() - created) + " ago",
         text_at(step, "/CreatedBy"), size_at(step, "/Size")});
  }
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

}  // namespace es::cli
