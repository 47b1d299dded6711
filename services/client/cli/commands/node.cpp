// The commands that show and change the nodes of a cluster.

#include <algorithm>

#include "core/base/printable.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/task_listing.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/board_text.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/listing.h"
#include "services/client/console/node_text.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

constexpr int kMinFullIdColumns = 100;  // the table with full IDs is about 95 columns wide

std::string manager_status(const Json& node) {
  const Json& manager = value_at(node, "/ManagerStatus");
  if (manager.is_null()) return {};
  return flag_at(manager, "/Leader") ? "Leader" : capitalized(text_at(manager, "/Reachability"));
}

std::string titled_labels(const std::string& title, const Json& labels) {
  return labels.empty() ? "" : pretty_line(0, title, "") + label_lines(" - ", labels);
}

std::string pretty(const Json& node) {
  std::string out = pretty_line(0, "ID", text_at(node, "/ID"));
  out += optional_line(0, "Name", text_at(node, "/Spec/Name"));
  out += titled_labels("Labels", value_at(node, "/Spec/Labels"));
  out += pretty_line(0, "Hostname", text_at(node, "/Description/Hostname"));
  out += pretty_line(0, "Joined at", text_at(node, "/CreatedAt"));
  out += "Status:\n" + pretty_line(1, "State", capitalized(text_at(node, "/Status/State")));
  out += optional_line(1, "Message", text_at(node, "/Status/Message"));
  out += pretty_line(1, "Availability", capitalized(text_at(node, "/Spec/Availability")));
  out += pretty_line(1, "Address", text_at(node, "/Status/Addr"));
  if (const Json& manager = value_at(node, "/ManagerStatus"); !manager.is_null()) {
    out += "Manager Status:\n" + pretty_line(1, "Address", text_at(manager, "/Addr"));
    out += pretty_line(1, "Raft Status", capitalized(text_at(manager, "/Reachability")));
    out += pretty_line(1, "Leader", flag_at(manager, "/Leader") ? "Yes" : "No");
  }
  out +=
      "Platform:\n" + pretty_line(1, "Operating System", text_at(node, "/Description/Platform/OS"));
  out += pretty_line(1, "Architecture", text_at(node, "/Description/Platform/Architecture"));
  out += "Resources:\n" +
         pretty_line(1, "CPUs", cpu_text(number_at(node, "/Description/Resources/NanoCPUs")));
  out += pretty_line(
      1, "Memory",
      human_memory(static_cast<uint64_t>(number_at(node, "/Description/Resources/MemoryBytes"))));
  out += board_lines(value_at(node, "/Description/Board"));
  out += device_lines(value_at(node, "/Description/Devices"));
  out += optional_line(0, "System Version", text_at(node, "/Description/SystemVersion"));
  out += pretty_line(0, "Engine Version", text_at(node, "/Description/Engine/EngineVersion"));
  return out + titled_labels("Engine Labels", value_at(node, "/Description/Engine/Labels"));
}

struct NodeEdits {
  std::string availability;
  std::string role;
  std::vector<KeyValue> labels_added;
  std::vector<std::string> labels_removed;
};

Status edit_spec(const NodeEdits& edits, Json& spec) {
  if (!edits.availability.empty()) spec["Availability"] = edits.availability;
  if (!edits.role.empty()) spec["Role"] = edits.role;
  Json& labels = spec["Labels"];
  if (!labels.is_object()) labels = Json::object();
  for (const std::string& key : edits.labels_removed) {
    if (labels.erase(key) == 0) return not_found("the node has no label " + key);
  }
  for (const KeyValue& label : edits.labels_added) labels[label.key] = label.value;
  return {};
}

Result<int> set_role(Call& call, Syntax& syntax, const std::string& role) {
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    bool had_role = false;
    ES_CHECK(update_object(engine, "/nodes/" + path_escape(name), [&](Json& node) -> Status {
      had_role = text_at(node, "/Spec/Role") == role;
      node["Spec"]["Role"] = role;
      return {};
    }));
    if (had_role)
      call.console.out("Node " + name + " is already a " + role + ".\n");
    else if (role == "manager")
      call.console.out("Node " + name + " promoted to manager.\n");
    else
      call.console.out("Node " + name + " demoted to worker.\n");
    return {};
  });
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
  std::vector<std::string> systems;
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
    systems.push_back(text_at(node, "/Description/SystemVersion"));
    const std::string message =
        text_at(node, "/Status/State") == "ready" ? data_path : text_at(node, "/Status/Message");
    if (!message.empty())
      warnings +=
          one_line("WARNING: " + text_at(node, "/Description/Hostname") + ": " + message) + "\n";
    return {};
  }));
  // Without a board that runs the card image, the table and its JSON are those of Docker.
  if (std::ranges::any_of(systems, [](const std::string& one) { return !one.empty(); }) ||
      options.format.find(".System") != options.format.npos) {
    listing.columns.push_back({"System", "SYSTEM", true, 8});
    for (size_t row = 0; row < systems.size(); ++row) listing.rows[row].push_back(systems[row]);
  }
  listing.sort_by("Hostname");
  if (options.quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, options.format));
  if (!options.quiet && options.format.empty() && !warnings.empty()) call.console.warn(warnings);
  return kExitSuccess;
}

Result<int> node_inspect(Call& call) {
  InspectOptions options;
  Syntax syntax(call, {"node inspect self", "node inspect --pretty pi-3",
                       "node inspect --format '{{.Spec.Availability}}' pi-3"});
  options.declare(syntax, true);
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> nodes;
  for (std::string name : names) {
    if (name == "self") {
      ES_TRY(const Json info, engine.get("/info"));
      name = text_at(info, "/Swarm/NodeID");
      if (name.empty())
        return unavailable(
            "this node is not in a cluster; run `edgeswarm init` or `edgeswarm join`");
    }
    ES_TRY(Json node, engine.get("/nodes/" + path_escape(name)));
    nodes.push_back(std::move(node));
  }
  if (!options.pretty)
    ES_CHECK(print_documents(call.console, nodes, options.format));
  else
    for (const Json& node : nodes) call.console.out(pretty(node));
  return kExitSuccess;
}

Result<int> node_ps(Call& call) {
  ListOptions options;
  Syntax syntax(call,
                {"node ps", "node ps pi-3", "node ps --filter desired-state=running pi-1 pi-2"});
  options.declare_for_tasks(syntax);
  auto& nodes = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (nodes.empty()) nodes.emplace_back("self");

  EngineClient engine = reading_client(call);
  for (const std::string& node : nodes) options.filters.push_back("node=" + node);
  ES_CHECK(print_tasks(call.console, engine, options));
  return kExitSuccess;
}

Result<int> node_update(Call& call) {
  NodeEdits edits;
  Syntax syntax(
      call, {"node update --availability drain pi-3", "node update --label-add rack=kitchen pi-3"});
  declare_availability(syntax, edits.availability);
  syntax.value("role", "ROLE", "Node role: worker or manager",
               parse_into(edits.role, one_of({"worker", "manager"})));
  syntax.value("label-add", "KEY=VALUE", "Add or change a label",
               [&edits](const std::string& text) -> Status {
                 edits.labels_added.push_back(split_key_value(text));
                 return edits.labels_added.back().key.empty() ? Status(invalid("must be KEY=VALUE"))
                                                              : Status();
               });
  syntax.texts(edits.labels_removed, "label-rm", "KEY", "Remove a label");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const UpdateResult changed,
         update_object(engine, "/nodes/" + path_escape(names.front()),
                       [&](Json& node) { return edit_spec(edits, node["Spec"]); }));
  print_warnings(call.console, changed);
  call.console.out(names.front() + "\n");
  return kExitSuccess;
}

// node promote, node demote
Result<int> node_promote(Call& call) {
  Syntax syntax(call, {"node promote pi-4 pi-5"});
  return set_role(call, syntax, "manager");
}

Result<int> node_demote(Call& call) {
  Syntax syntax(call, {"node demote pi-5"});
  return set_role(call, syntax, "worker");
}

Result<int> node_rm(Call& call) {
  bool force = false;
  Syntax syntax(call, {"node rm pi-5", "node rm --force pi-5"});
  syntax.flag(force, "f,force", "Remove the node even if it is not down");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json response,
           engine.remove("/nodes/" + path_escape(name) + query({{"force", force ? "1" : ""}})));
    print_warnings(call.console, parse_update_result(response, name));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::client::cli
