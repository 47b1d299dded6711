#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/inspect.h"
#include "services/cli/format/listing.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// `use` points to the number of an object's users, or to its state.
std::vector<std::string> usage_row(const char* title, const Json& objects, const char* size,
                                   const char* use) {
  size_t active = 0;
  uint64_t all_bytes = 0;
  uint64_t unused_bytes = 0;
  for (const Json& one : objects) {
    const auto bytes = [&](const char* pointer) {
      return static_cast<uint64_t>(std::max<int64_t>(number_at(one, pointer), 0));
    };
    all_bytes += bytes(size);
    if (number_at(one, use) > 0 || text_at(one, use) == "running")
      ++active;
    else
      unused_bytes += bytes(size) - std::min(bytes(size), bytes("/SharedSize"));
  }
  return {title, std::to_string(objects.size()), std::to_string(active), human_size(all_bytes),
          human_size(unused_bytes)};
}

std::string event_line(const Json& event) {
  std::vector<std::string> attributes;
  for (const auto& [name, value] : value_at(event, "/Actor/Attributes").items())
    attributes.push_back(name + "=" + text_of(value));
  std::string line = json::rfc3339({number_at(event, "/timeNano")});
  for (const char* pointer : {"/Type", "/Action", "/Actor/ID"})
    line += " " + text_at(event, pointer);
  return one_line(line + " (" + joined_with(attributes, ", ") + ")") + "\n";
}

}  // namespace

Result<int> system_df(Call& call) {
  std::string format;
  Syntax syntax(call, {"system df"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const Json usage, EngineClient(call.endpoint).get("/system/df"));
  Listing listing;
  listing.columns = {{"Type", "TYPE"},
                     {"TotalCount", "TOTAL"},
                     {"Active", "ACTIVE"},
                     {"Size", "SIZE"},
                     {"Reclaimable", "RECLAIMABLE"}};
  listing.rows.push_back(usage_row("Images", value_at(usage, "/Images"), "/Size", "/Containers"));
  listing.rows.back()[3] = size_at(usage, "/LayersSize");  // images share layers
  listing.rows.push_back(
      usage_row("Containers", value_at(usage, "/Containers"), "/SizeRw", "/State"));
  listing.rows.push_back(usage_row("Local Volumes", value_at(usage, "/Volumes"), "/UsageData/Size",
                                   "/UsageData/RefCount"));
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> system_events(Call& call) {
  std::vector<std::string> filters;
  std::string format;
  std::string since;
  std::string until;
  Syntax syntax(call, {"events", "events --since 1h --until 0s --filter type=service"});
  syntax.texts(filters, "f,filter", "KEY=VALUE", "Show only events that match");
  syntax.text(format, "format", "FORMAT",
              "Output format: json, or a template such as '{{.Action}}'");
  syntax.text(since, "since", "TIME", "Show events since a timestamp or duration, such as 42m");
  syntax.text(until, "until", "TIME", "Show events until a timestamp or duration, such as 10m");
  if (const auto code = syntax.parse()) return *code;
  for (std::string* time : {&since, &until}) {
    const auto parameter = time_parameter(*time, call.console.now());
    if (!parameter.ok()) return syntax.usage_error(*time + ": " + parameter.error().message);
    *time = *parameter;
  }

  const std::string target =
      "/events" +
      query({{"since", since}, {"until", until}, {"filters", filters_document(filters)}});
  ES_CHECK(EngineClient(call.endpoint).follow("GET", target, [&](const Json& event) {
    if (!format.empty()) return print_document(call.console, event, format);
    call.console.out(event_line(event));
    return Status();
  }));
  return kExitSuccess;
}

}  // namespace es::cli
