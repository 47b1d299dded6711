// The commands for secrets and configs.

#include <unistd.h>

#include "core/base/base64.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/engine/engine_client.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

Result<int> file_create(Call& call) {
  const std::string kind = call.command.group();
  const std::string example = kind + " create backend ./backend.txt";
  std::vector<std::string> labels;
  std::string template_driver;
  Syntax syntax(call, {example});
  syntax.texts(labels, "l,label", "KEY=VALUE", "Add a label");
  syntax.text(template_driver, "template-driver", "DRIVER",
              "Template driver; \"golang\" expands placeholders such as {{.Task.Slot}} per task");
  auto& words = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;

  // Must exceed the daemon's limits for secrets and configs, so that it rejects truncated input.
  constexpr size_t kMaxInputBytes = 1 << 20;
  ES_TRY(const std::string data, read_input(words[1], kMaxInputBytes));
  const Json body{{"Name", words[0]},
                  {"Labels", key_values(labels)},
                  {"Data", base64(data)},
                  {"Templating", {{"Name", template_driver}}}};
  ES_TRY(const Json response, EngineClient(call.endpoint).post("/" + kind + "s/create", body));
  call.console.out(text_at(response, "/ID") + "\n");
  return kExitSuccess;
}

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

}  // namespace es::client::cli
