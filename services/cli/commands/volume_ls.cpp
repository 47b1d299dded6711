#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/object_list.h"
#include "services/cli/status/mirror_state.h"

namespace es::cli {

Result<int> volume_ls(Call& call) {
  std::optional<Json> readings;  // asks all nodes, so only if there is a mirror
  const auto readings_of = [&](const std::string& node) -> const Json& {
    if (!readings)
      readings = EngineClient(call.endpoint).get("/edgeswarm/v1/readings").value_or(Json());
    return json::member(*readings, node.c_str());
  };
  const auto row_of = [&](const Json& volume) -> std::vector<std::string> {
    std::vector<std::string> nodes;
    std::vector<std::string> mirrors;
    for (const Json& node : value_at(volume, "/Status/BoundTo")) nodes.push_back(text_of(node));
    for (const Json& copy : value_at(volume, "/Status/Copies")) {
      if (copy.contains("MovingTo")) nodes.push_back("moving to " + text_at(copy, "/MovingTo"));
      if (copy.contains("MaxAgeSeconds")) mirrors.push_back(mirror_state(copy, readings_of).text());
    }
    return {text_at(volume, "/Name"), text_at(volume, "/Driver"), joined_with(nodes, ", "),
            text_at(volume, "/Mountpoint"), joined_with(mirrors, "; ")};
  };
  return list_objects(call, {"volume ls", "volume ls --filter dangling=true"},
                      {{"Name", "VOLUME NAME"},
                       {"Driver", "DRIVER"},
                       {"Node", "NODE"},
                       {"Mountpoint", "MOUNTPOINT", false},
                       {"Mirror", "MIRROR"}},
                      row_of, {.list_pointer = "/Volumes", .extra_columns = 1});
}

}  // namespace es::cli
