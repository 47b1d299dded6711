// The commands that show services and their tasks.

#include "platform/linux/os/wall_clock.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/port_text.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/network_names.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/cli/format/human.h"
#include "services/cli/format/inspect.h"
#include "services/cli/format/object_list.h"
#include "services/cli/format/schedule_text.h"
#include "services/cli/format/service_text.h"
#include "services/cli/format/task_listing.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

std::string mode_name(const Json& service) {
  const Json& mode = value_at(service, "/Spec/Mode");
  if (mode.contains("Global")) return "global";
  if (mode.contains("ReplicatedJob")) return "replicated job";
  if (mode.contains("GlobalJob")) return "global job";
  return "replicated";
}

// "3/3", "2/3 (max 1 per node)", "1/1 (5/10 completed)"; for a global job "0/0 (2/2 completed)".
std::string replicas(const Json& service) {
  const auto number = [&service](const char* pointer) {
    return std::to_string(number_at(service, pointer));
  };
  std::string text =
      number("/ServiceStatus/RunningTasks") + "/" + number("/ServiceStatus/DesiredTasks");
  if (value_at(service, "/Spec/Mode").contains("ReplicatedJob")) {
    return text + " (" + number("/ServiceStatus/CompletedTasks") + "/" +
           number("/Spec/Mode/ReplicatedJob/TotalCompletions") + " completed)";
  }
  if (value_at(service, "/Spec/Mode").contains("GlobalJob")) {
    const int64_t completed = number_at(service, "/ServiceStatus/CompletedTasks");
    const int64_t desired = completed + number_at(service, "/ServiceStatus/DesiredTasks");
    return text + " (" + std::to_string(completed) + "/" + std::to_string(desired) + " completed)";
  }
  const int64_t max_per_node = number_at(service, "/Spec/TaskTemplate/Placement/MaxReplicas");
  return max_per_node == 0 ? text : text + " (max " + std::to_string(max_per_node) + " per node)";
}

// Between its failures, a task in a crash loop counts as running.
std::string crash_loop_suffix(const Json& service) {
  return number_at(service, "/ServiceStatus/CrashLoopingTasks") > 0 ? " (crash loop)" : "";
}

// Omits host-mode ports, which `service ps` shows with their nodes.
Json ingress_ports(const Json& ports) {
  Json found = Json::array();
  for (const Json& port : ports) {
    if (text_at(port, "/PublishMode") != "host") found.push_back(port);
  }
  return found;
}

}  // namespace

Result<int> service_ls(Call& call) {
  const auto row_of = [](const Json& service) -> std::vector<std::string> {
    const std::string image = text_at(service, "/Spec/TaskTemplate/ContainerSpec/Image");
    return {short_id(text_at(service, "/ID")),
            text_at(service, "/Spec/Name"),
            mode_name(service),
            replicas(service) + crash_loop_suffix(service),
            image.substr(0, image.find('@')),
            ports_text(ingress_ports(value_at(service, "/Endpoint/Ports"))),
            last_run_text(service, os::wall_now()),
            next_run_text(service, os::wall_now())};
  };
  const std::string example =
      call.command.group() == "stack" ? "stack services shop" : "service ls";
  return list_objects(
      call,
      {example, example + " --filter name=web", example + " --format '{{.Name}} {{.Replicas}}'"},
      {{"ID", "ID"},
       {"Name", "NAME", true, 12},
       {"Mode", "MODE"},
       {"Replicas", "REPLICAS"},
       {"Image", "IMAGE", true, 12, false, true},
       {"Ports", "PORTS"},
       {"LastRun", "LAST RUN", true, 0, true},
       {"NextRun", "NEXT RUN", true, 0, true}},
      row_of, {.with_status = true, .path = "/services", .extra_columns = 2});
}

Result<int> service_ps(Call& call) {
  ListOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service ps web", "service ps --no-trunc web",
                       "service ps --filter desired-state=running web"});
  options.declare_for_tasks(syntax);
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  // List the services that exist, even if others do not.
  std::vector<std::string> ids;
  const int code = for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json service, engine.get("/services/" + path_escape(name)));
    ids.push_back(text_at(service, "/ID"));
    return {};
  });
  if (ids.empty()) return code;
  for (const std::string& id : ids) options.filters.push_back("service=" + id);
  ES_CHECK(print_tasks(call.console, engine, options));
  return code;
}

Result<int> service_inspect(Call& call) {
  InspectOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"service inspect web", "service inspect --pretty web",
                       "service inspect --format '{{json .Spec.Labels}}' web"});
  options.declare(syntax, true);
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> services;
  for (const std::string& name : names) {
    // With --pretty, include the defaults of settings that are not set.
    ES_TRY(Json service, engine.get("/services/" + path_escape(name) +
                                    query({{"insertDefaults", options.pretty ? "1" : ""}})));
    if (options.pretty) ES_CHECK(use_network_names(engine, service["Spec"]));
    services.push_back(std::move(service));
  }
  if (!options.pretty)
    ES_CHECK(print_documents(call.console, services, options.format));
  else
    for (const Json& service : services) call.console.out(service_text(service));
  return kExitSuccess;
}

}  // namespace es::cli
