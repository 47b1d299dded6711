#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/inspect.h"
#include "services/client/console/listing.h"
#include "services/client/console/node_text.h"
#include "services/client/engine/engine_client.h"

namespace es::client::cli {

Result<int> device_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"device ls", "device ls pi-2"});
  declare_format(syntax, format);
  auto& hostnames = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  Listing listing;
  listing.columns = {{"Node", "NODE"}, {"Path", "DEVICE"},   {"Class", "CLASS"},
                     {"USB", "USB"},   {"Tasks", "USED BY"}, {"Aliases", "OTHER NAMES"}};
  const auto add = [&](const Json& node) -> Status {
    // The devices of a node that is not ready are those of its last report.
    const std::string state = text_at(node, "/Status/State");
    const std::string remark = state == "ready" || !format.empty() ? "" : " (" + state + ")";
    for (const Json& device : value_at(node, "/Description/Devices")) {
      listing.rows.push_back({text_at(node, "/Description/Hostname") + remark,
                              text_at(device, "/Path"), text_at(device, "/Class"), usb_text(device),
                              list_text(value_at(device, "/Tasks"), ", "),
                              list_text(value_at(device, "/Aliases"), ", ")});
    }
    return {};
  };
  EngineClient engine = reading_client(call);
  if (hostnames.empty()) ES_CHECK(engine.for_each("/nodes", add));
  for (const std::string& name : hostnames) {
    ES_TRY(const Json node, engine.get("/nodes/" + path_escape(name)));
    ES_CHECK(add(node));
  }
  listing.sort_by("Path");
  listing.sort_by("Node");
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

}  // namespace es::client::cli
