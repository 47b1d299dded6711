#include "platform/linux/os/wall_clock.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/object_list.h"

namespace es::cli {

Result<int> file_ls(Call& call) {
  const auto row_of = [](const Json& file) -> std::vector<std::string> {
    const auto age = [&](const char* pointer) {
      return human_age(time_at(file, pointer), os::wall_now());
    };
    return {short_id(text_at(file, "/ID")), text_at(file, "/Spec/Name"), age("/CreatedAt"),
            age("/UpdatedAt")};
  };
  const std::string example = call.command.group() + " ls --filter label=project";
  return list_objects(
      call, {example},
      {{"ID", "ID"}, {"Name", "NAME"}, {"CreatedAt", "CREATED"}, {"UpdatedAt", "UPDATED"}}, row_of);
}

}  // namespace es::cli
