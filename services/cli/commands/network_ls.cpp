#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/object_list.h"

namespace es::cli {

Result<int> network_ls(Call& call) {
  const auto row_of = [](const Json& network) -> std::vector<std::string> {
    return {short_id(text_at(network, "/Id")), text_at(network, "/Name"),
            text_at(network, "/Driver"), text_at(network, "/Scope"),
            text_at(network, "/IPAM/Config/0/Subnet")};
  };
  return list_objects(call, {"network ls", "network ls --filter driver=overlay"},
                      {{"ID", "NETWORK ID"},
                       {"Name", "NAME"},
                       {"Driver", "DRIVER"},
                       {"Scope", "SCOPE"},
                       {"Subnet", "SUBNET"}},
                      row_of);
}

}  // namespace es::cli
