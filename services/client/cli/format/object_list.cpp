#include "services/client/cli/format/object_list.h"

#include "core/base/ascii.h"
#include "core/model/stack.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

// Pre: the rows are sorted.
void arrange_extra_columns(Listing& listing, size_t count, const std::string& format) {
  const size_t first = listing.columns.size() - count;
  bool is_used = false;
  for (const auto& row : listing.rows) {
    std::string& note = listing.notes.emplace_back();
    for (size_t i = first; i < row.size(); ++i) {
      if (!row[i].empty())
        note += (note.empty() ? "" : "; ") + lowered(listing.columns[i].header) + ": " + row[i];
    }
    is_used = is_used || !note.empty();
  }
  for (size_t i = first; i < listing.columns.size(); ++i)
    is_used = is_used || format.find(listing.columns[i].field) != format.npos;
  if (!is_used) listing.columns.resize(first);
}

}  // namespace

Result<int> list_objects(Call& call, std::initializer_list<std::string_view> examples,
                         std::vector<ListingColumn> columns,
                         const std::function<std::vector<std::string>(const Json& object)>& row_of,
                         const ListSource& source) {
  ListOptions options;
  Syntax syntax(call, examples);
  options.declare(syntax);
  const size_t count = call.command.group() == "stack" ? 1 : 0;
  auto& stacks = syntax.arguments(0, count);
  if (const auto code = syntax.parse()) return *code;
  if (const auto code = count > 0 ? default_to_project(syntax, stacks) : std::nullopt) return *code;
  for (const std::string& stack : stacks) options.filters.push_back(stack_filter(stack));

  EngineClient engine = reading_client(call);
  Listing listing;
  listing.columns = std::move(columns);
  const std::string target =
      (source.path != nullptr ? source.path : "/" + call.command.group() + "s") +
      query({{"status", source.with_status ? "true" : ""},
             {"filters", filters_document(options.filters)}});
  const auto add = [&](const Json& object) -> Status {
    listing.rows.push_back(row_of(object));
    return {};
  };
  if (source.list_pointer != nullptr) {
    ES_TRY(const Json response, engine.get(target));
    for (const Json& object : value_at(response, source.list_pointer)) ES_CHECK(add(object));
  } else {
    ES_CHECK(engine.for_each(target, add));
  }
  listing.sort_by("Name");
  if (source.extra_columns > 0)
    arrange_extra_columns(listing, source.extra_columns, options.format);
  if (options.quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, options.format));
  return kExitSuccess;
}

Result<int> remove_objects(Call& call, std::initializer_list<std::string_view> examples,
                           const std::string& path) {
  Syntax syntax(call, examples);
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(engine.remove(path + "/" + path_escape(name)));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::client::cli
