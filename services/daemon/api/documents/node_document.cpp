#include "services/daemon/api/documents/documents.h"
#include "services/shared/json/lenient.h"
#include "services/shared/specs/shapes.h"

namespace es::json {

template <>
inline constexpr auto kAlways<NodeSpec> = std::array{"Labels", "Role", "Availability"};

}  // namespace es::json

namespace es::daemon::api {

namespace {

Json description_document(const NodeDescription& description, const Json& tls_info) {
  Json engine{{"EngineVersion", description.engine_version}};
  if (!description.engine_labels.empty()) engine["Labels"] = json::write(description.engine_labels);
  engine["Plugins"] = Json::array();
  Json out{{"Hostname", description.hostname},
           {"Platform", Json{{"Architecture", machine_name(description.platform)},
                             {"OS", description.platform.os}}},
           {"Resources", json::write(description.resources)},
           {"Engine", std::move(engine)}};
  if (!description.system.version.empty()) out["SystemVersion"] = description.system.version;
  if (!tls_info.is_null()) out["TLSInfo"] = tls_info;
  return out;
}

}  // namespace

Json board_document(const BoardDescription& board, const std::optional<BoardReadings>& readings) {
  Json out = json::write(board);
  if (readings) out["Readings"] = json::write(*readings);
  return out;
}

Json node_document(const Node& node, const NodeView& view) {
  Json out{{"ID", node.id.to_string()}};
  out.update(json::write(node.meta));
  out["Spec"] = json::write(node.spec);
  out["Description"] = description_document(node.description, view.tls_info);
  if (node.description.board != BoardDescription())
    out["Description"]["Board"] = board_document(node.description.board, view.readings);
  if (!view.devices.is_null()) out["Description"]["Devices"] = view.devices;
  out["Status"] = Json{{"State", std::string(to_string(view.state))}, {"Addr", node.address.ip}};
  if (!view.data_path_message.empty()) {
    out["Status"]["DataPath"] = view.data_path_message;
    out["Status"]["Message"] = view.data_path_message;
  }
  if (!view.message.empty()) out["Status"]["Message"] = view.message;
  if (node.manager) {
    Json& manager = out["ManagerStatus"];
    if (view.is_leader) manager["Leader"] = true;
    manager["Reachability"] = view.is_reachable ? "reachable" : "unreachable";
    manager["Addr"] = node.address.to_string();
  }
  return out;
}

// Like Docker, requires both members, because an update replaces the whole specification.
Result<NodeSpec> read_node_spec(const Json& in) {
  ES_TRY(NodeSpec spec, json::read_known<NodeSpec>(in));
  for (const std::string name : {"Role", "Availability"}) {
    const Json* given = json::find_member(in, name);
    if (given == nullptr || *given == "") return invalid("invalid " + name + ": \"\"");
  }
  return spec;
}

}  // namespace es::daemon::api
