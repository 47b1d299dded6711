// The commands for networks.

#include "core/base/printable.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/engine/engine_client.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

Result<int> network_create(Call& call) {
  std::string driver = "overlay";
  std::vector<std::string> subnets;
  std::string ip_range;
  std::string gateway;
  std::vector<std::string> options;
  bool internal = false;
  bool ipv6 = false;
  std::vector<std::string> labels;
  bool attachable = false;
  Syntax syntax(call, {"network create backend", "network create --subnet 10.9.0.0/24 backend",
                       "network create --opt encrypted backend"});
  syntax.text(driver, "d,driver", "DRIVER", "Network driver: overlay; bridge means the same");
  syntax.texts(subnets, "subnet", "RANGE", "Subnet in CIDR notation (default: any free one)");
  syntax.text(ip_range, "ip-range", "RANGE", "Part of the subnet from which tasks get addresses");
  syntax.text(gateway, "gateway", "IP", "Gateway address, which is not assigned to any task");
  syntax.flag(ipv6, "ipv6", "Enable IPv6");
  syntax.flag(internal, "internal", "Block external access from the network");
  syntax.texts(options, "o,opt", "KEY[=VALUE]",
               "Driver option: encrypted, encrypted=false, or com.docker.network.driver.mtu=BYTES");
  syntax.texts(labels, "label", "KEY=VALUE", "Add a label");
  syntax.flag(attachable, "attachable",
              "Accepted for compatibility with Docker; all tasks can be attached");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  Json body{{"Name", names[0]},
            {"Driver", driver},
            {"Attachable", attachable},
            {"Internal", internal},
            {"EnableIPv6", ipv6},
            {"Options", key_values(options)},
            {"Labels", key_values(labels)}};
  Json range = Json::object();
  if (!ip_range.empty()) range["IPRange"] = ip_range;
  if (!gateway.empty()) range["Gateway"] = gateway;
  for (const std::string& subnet : subnets) {
    if (subnet.find(':') != std::string::npos || range.contains("Subnet"))
      body["IPAM"]["Config"].push_back({{"Subnet", subnet}});
    else
      range["Subnet"] = subnet;
  }
  if (!range.empty()) body["IPAM"]["Config"].push_back(std::move(range));
  EngineClient engine(call.endpoint);
  ES_TRY(const Json response, engine.post("/networks/create", body));
  if (const std::string warning = text_at(response, "/Warning"); !warning.empty())
    call.console.warn(one_line(warning) + "\n");
  call.console.out(text_at(response, "/Id") + "\n");
  return kExitSuccess;
}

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

Result<int> network_inspect(Call& call) {
  InspectOptions options;
  bool verbose = false;
  Syntax syntax(call, {"network inspect backend", "network inspect --format '{{.Id}}' backend"});
  options.declare(syntax, false);
  syntax.flag(verbose, "v,verbose", "Also show the network's nodes, services and tasks");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> networks;
  for (const std::string& name : names) {
    ES_TRY(Json network,
           engine.get("/networks/" + path_escape(name) + query({{"verbose", verbose ? "1" : ""}})));
    networks.push_back(std::move(network));
  }
  ES_CHECK(print_documents(call.console, networks, options.format));
  return kExitSuccess;
}

Result<int> network_prune(Call& call) {
  std::vector<std::string> filters;
  bool force = false;
  Syntax syntax(call, {"network prune", "network prune --filter label=temporary"});
  syntax.texts(filters, "filter", "FILTER",
               "Filter by until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Accepted for compatibility with Docker; there is no prompt");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const Json response,
         engine.post("/networks/prune" + query({{"filters", filters_document(filters)}}), {}));
  for (const Json& name : value_at(response, "/NetworksDeleted"))
    call.console.out(text_of(name) + "\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
