#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> volume_create(Call& call) {
  std::string driver;
  std::vector<std::string> options;
  std::vector<std::string> labels;
  std::vector<std::string> names;
  Syntax syntax(
      call, {"volume create data", "volume create -o type=none -o o=bind -o device=/mnt/usb data",
             "volume create -o type=tmpfs -o o=size=16m cache"});
  syntax.text(driver, "d,driver", "DRIVER", "Volume driver; only \"local\" is supported");
  syntax.texts(options, "o,opt", "KEY=VALUE", "Set type, device or o, as for mount(8)");
  syntax.texts(labels, "label", "KEY=VALUE", "Add a label");
  syntax.arguments(names, 0, 1);
  if (const auto code = syntax.parse()) return *code;

  const Json body{{"Name", names.empty() ? "" : names[0]},
                  {"Driver", driver},
                  {"DriverOpts", key_values(options)},
                  {"Labels", key_values(labels)}};
  ES_TRY(const Json volume, EngineClient(call.endpoint).post("/volumes/create", body));
  call.console.out(text_at(volume, "/Name") + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
