#include "platform/linux/os/wall_clock.h"
#include "services/cli/args/port_text.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/object_list.h"
#include "services/cli/format/schedule_text.h"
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

}  // namespace es::cli
