#include "services/cli/object_list.h"

#include "services/cli/call_options.h"
#include "services/cli/document.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> list_objects(
    Call& call, std::initializer_list<std::string_view> examples,
    std::vector<ListingColumn> columns,
    const std::function<std::vector<std::string>(const Json& object)>& row_of) {
  ListOptions options;
  Syntax syntax(call, examples);
  options.declare(syntax);
  if (const auto code = syntax.parse()) return *code;

  Engine engine(call.socket_path);
  Listing listing;
  listing.columns = std::move(columns);
  const std::string kind = call.command.group();
  const std::string target = "/" + kind + "s" +
                             query({{"status", kind == "service" ? "true" : ""},
                                    {"filters", filters_document(options.filters)}});
  const auto add = [&](const Json& object) -> Status {
    listing.rows.push_back(row_of(object));
    return {};
  };
  if (kind == "volume") {  // the only list that Docker wraps in an object
    ES_TRY(const Json answer, engine.get(target));
    for (const Json& volume : value_at(answer, "/Volumes")) ES_CHECK(add(volume));
  } else {
    ES_CHECK(engine.for_each(target, add));
  }
  listing.sort_by("Name");
  if (options.quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, options.format));
  return kDone;
}

}  // namespace es::cli
