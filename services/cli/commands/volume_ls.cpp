#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/object_list.h"
#include "services/status/readings.h"

namespace es::cli {

Result<int> volume_ls(Call& call) {
  std::optional<status::Readings> readings;  // asks all nodes, so only if there is a mirror
  const auto row_of = [&](const Json& volume) -> std::vector<std::string> {
    std::vector<std::string> nodes;
    std::vector<std::string> mirrors;
    for (const Json& node : value_at(volume, "/Status/BoundTo")) nodes.push_back(text_of(node));
    using Copies = std::vector<schema::VolumeOverview>;
    for (auto& copy : read_as<Copies>(value_at(volume, "/Status/Copies")).value_or({})) {
      if (copy.moving_to) nodes.push_back("moving to " + *copy.moving_to);
      if (!copy.max_age_s) continue;
      if (!readings)
        readings =
            read_as<status::Readings>(EngineClient(call.endpoint).get("/edgeswarm/v1/readings"))
                .value_or({});
      status::add_mirror_state(copy, *readings);
      mirrors.push_back(*copy.mirror);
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
