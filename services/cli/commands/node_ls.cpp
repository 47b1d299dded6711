#include "core/base/printable.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/listing.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

constexpr int kMinFullIdColumns = 100;  // the table with full IDs is about 95 columns wide

std::string manager_status(const Json& node) {
  const Json& manager = value_at(node, "/ManagerStatus");
  if (manager.is_null()) return {};
  return flag_at(manager, "/Leader") ? "Leader" : capitalized(text_at(manager, "/Reachability"));
}

}  // namespace

Result<int> node_ls(Call& call) {
  ListOptions options;
  Syntax syntax(call, {"node ls", "node ls --filter role=manager",
                       "node ls --format '{{.Hostname}} {{.Status}}'"});
  options.declare(syntax);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const Json info, engine.get("/info"));
  const std::string self = text_at(info, "/Swarm/NodeID");
  // Like Docker, show whole IDs, if there is enough space.
  const bool is_table = options.format.empty() || options.format.starts_with("table");
  const bool is_narrow =
      is_table && call.console.is_terminal && call.console.columns < kMinFullIdColumns;
  Listing listing;
  listing.columns = {{"ID", "ID", false},
                     {"MarkedID", "ID"},
                     {"Hostname", "HOSTNAME", true, 10},
                     {"Status", "STATUS"},
                     {"Availability", "AVAILABILITY"},
                     {"ManagerStatus", "MANAGER STATUS"},
                     {"EngineVersion", "ENGINE VERSION"},
                     {"Self", "SELF", false}};
  std::string warnings;
  const std::string target = "/nodes" + query({{"filters", filters_document(options.filters)}});
  ES_CHECK(engine.for_each(target, [&](const Json& node) -> Status {
    const std::string id = text_at(node, "/ID");
    const std::string shown = is_narrow ? short_id(id) : id;
    const std::string data_path = text_at(node, "/Status/DataPath");
    // Scripts compare the status of a template with Docker's words.
    const char* const remark =
        data_path.empty() || !options.format.empty() ? "" : " (data path failed)";
    listing.rows.push_back(
        {id, shown + (id == self ? " *" : "  "), text_at(node, "/Description/Hostname"),
         capitalized(text_at(node, "/Status/State")) + remark,
         capitalized(text_at(node, "/Spec/Availability")), manager_status(node),
         text_at(node, "/Description/Engine/EngineVersion"), id == self ? "true" : "false"});
    const std::string message =
        text_at(node, "/Status/State") == "ready" ? data_path : text_at(node, "/Status/Message");
    if (!message.empty())
      warnings +=
          one_line("WARNING: " + text_at(node, "/Description/Hostname") + ": " + message) + "\n";
    return {};
  }));
  listing.sort_by("Hostname");
  if (options.quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, options.format));
  if (!options.quiet && options.format.empty() && !warnings.empty()) call.console.err(warnings);
  return kExitSuccess;
}

}  // namespace es::cli
