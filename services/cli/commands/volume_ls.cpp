#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/object_list.h"

namespace es::cli {

Result<int> volume_ls(Call& call) {
  const auto row_of = [](const Json& volume) -> std::vector<std::string> {
    return {text_at(volume, "/Name"), text_at(volume, "/Driver"), text_at(volume, "/Mountpoint")};
  };
  return list_objects(
      call, {"volume ls", "volume ls --filter dangling=true"},
      {{"Name", "VOLUME NAME"}, {"Driver", "DRIVER"}, {"Mountpoint", "MOUNTPOINT", false}}, row_of,
      {.list_pointer = "/Volumes"});
}

}  // namespace es::cli
