#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/object_list.h"

namespace es::cli {

Result<int> volume_ls(Call& call) {
  const auto row_of = [](const Json& volume) -> std::vector<std::string> {
    std::string nodes;
    for (const Json& node : value_at(volume, "/Status/BoundTo"))
      nodes += (nodes.empty() ? "" : ", ") + text_of(node);
    return {text_at(volume, "/Name"), text_at(volume, "/Driver"), nodes,
            text_at(volume, "/Mountpoint")};
  };
  return list_objects(call, {"volume ls", "volume ls --filter dangling=true"},
                      {{"Name", "VOLUME NAME"},
                       {"Driver", "DRIVER"},
                       {"Node", "NODE"},
                       {"Mountpoint", "MOUNTPOINT", false}},
                      row_of, {.list_pointer = "/Volumes"});
}

}  // namespace es::cli
