// The commands that show services and their tasks.

#include <string>

#include "core/model/task_settings.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/cli/format/task_listing.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/schedule_text.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/spec/port_text.h"
#include "services/shared/json/json.h"

namespace es::client::cli {
namespace {

std::string duration_at(const Json& document, const char* pointer) {
  return go_duration({number_at(document, pointer)});
}

std::string mode_lines(const Json& service) {
  const Json& mode = value_at(service, "/Spec/Mode");
  if (mode.contains("Global")) return pretty_line(0, "Service Mode", "Global");
  if (mode.contains("GlobalJob")) return pretty_line(0, "Service Mode", "Global Job");
  if (mode.contains("ReplicatedJob")) {
    return pretty_line(0, "Service Mode", "Replicated Job") +
           pretty_line(1, "Max Concurrent", digits_at(mode, "/ReplicatedJob/MaxConcurrent")) +
           pretty_line(1, "Total Completions", digits_at(mode, "/ReplicatedJob/TotalCompletions"));
  }
  return pretty_line(0, "Service Mode", "Replicated") +
         pretty_line(1, "Replicas", digits_at(mode, "/Replicated/Replicas"));
}

std::string update_status_lines(const Json& service) {
  const Json& status = value_at(service, "/UpdateStatus");
  if (text_at(status, "/State").empty()) return {};
  return "UpdateStatus:\n" + pretty_line(1, "State", text_at(status, "/State")) +
         optional_line(1, "Started", text_at(status, "/StartedAt")) +
         optional_line(1, "Completed", text_at(status, "/CompletedAt")) +
         optional_line(1, "Message", text_at(status, "/Message"));
}

std::string placement_lines(const Json& task) {
  const Json& placement = value_at(task, "/Placement");
  const std::string spread =
      list_text(value_at(placement, "/Preferences"), " ", "/Spread/SpreadDescriptor");
  const int64_t max_per_node = number_at(placement, "/MaxReplicas");
  const std::string lines =
      optional_line(1, "Constraints", list_text(value_at(placement, "/Constraints"), " ")) +
      optional_line(1, "Spread over", spread) +
      (max_per_node == 0 ? ""
                         : pretty_line(1, "Max Replicas Per Node", std::to_string(max_per_node)));
  return lines.empty() ? "" : "Placement:\n" + lines;
}

std::string config_lines(const std::string& title, const Json& config) {
  if (!config.is_object()) return {};
  return title + ":\n" + pretty_line(1, "Parallelism", digits_at(config, "/Parallelism")) +
         pretty_line(1, "Delay", duration_at(config, "/Delay")) +
         pretty_line(1, "On failure", text_at(config, "/FailureAction")) +
         pretty_line(1, "Monitoring Period", duration_at(config, "/Monitor")) +
         pretty_line(1, "Max failure ratio", json::print(value_at(config, "/MaxFailureRatio"))) +
         pretty_line(1, "Order", text_at(config, "/Order"));
}

std::string mount_lines(const Json& mounts) {
  std::string out;
  for (const Json& mount : mounts) {
    out += pretty_line(1, text_at(mount, "/Target"),
                       text_at(mount, "/Type") + " " + text_at(mount, "/Source") +
                           (flag_at(mount, "/ReadOnly") ? ", read-only" : ""));
  }
  return out.empty() ? "" : "Mounts:\n" + out;
}

std::string file_lines(const std::string& title, const Json& files, const char* name_pointer) {
  std::string lines;
  for (const Json& file : files)
    lines += pretty_line(1, text_at(file, "/File/Name"), text_at(file, name_pointer));
  return lines.empty() ? "" : title + ":\n" + lines;
}

std::string health_lines(const Json& check) {
  std::string lines = optional_line(1, "Test", list_text(value_at(check, "/Test"), " "));
  for (const char* pointer : {"/Interval", "/Timeout", "/StartPeriod", "/StartInterval"}) {
    if (number_at(check, pointer) != 0)
      lines += pretty_line(1, pointer + 1, duration_at(check, pointer));
  }
  if (const int64_t retries = number_at(check, "/Retries"); retries != 0)
    lines += pretty_line(1, "Retries", std::to_string(retries));
  return lines.empty() ? "" : "Healthcheck:\n" + lines;
}

std::string task_setting_lines(const Json& labels) {
  constexpr std::pair<const char*, const char*> kTitles[] = {
      {kDevicesLabel, "Devices"},
      {kSharedDevicesLabel, "Shared Devices"},
      {kDeviceRulesLabel, "Device Rules"},
      {kGroupAddLabel, "Host Groups"},
      {kPrivilegedLabel, "Privileged"},
      {kPidLabel, "PID Mode"},
      {kIpcLabel, "IPC Mode"},
      {kShmSizeLabel, "Shm Size"},
      {kMemorySwapLabel, "Memory and Swap"},
      {kSecurityOptLabel, "Security Options"},
      {kNetworkModeLabel, "Network Mode"}};
  std::string lines;
  for (const auto& [label, title] : kTitles)
    lines += optional_line(1, title, text_of(json::member(labels, label)));
  return lines;
}

std::string container_lines(const Json& container) {
  const Json& init = value_at(container, "/Init");
  return "ContainerSpec:\n" + pretty_line(1, "Image", text_at(container, "/Image")) +
         optional_line(1, "Command", list_text(value_at(container, "/Command"), " ")) +
         optional_line(1, "Args", list_text(value_at(container, "/Args"), " ")) +
         optional_line(1, "Env", list_text(value_at(container, "/Env"), " ")) +
         optional_line(1, "Dir", text_at(container, "/Dir")) +
         optional_line(1, "User", text_at(container, "/User")) +
         optional_line(1, "Hostname", text_at(container, "/Hostname")) +
         (init.is_boolean() ? pretty_line(1, "Init", init.get<bool>() ? "true" : "false") : "") +
         pretty_line(1, "Stop Grace Period", duration_at(container, "/StopGracePeriod")) +
         task_setting_lines(value_at(container, "/Labels")) +
         mount_lines(value_at(container, "/Mounts")) +
         file_lines("Secrets", value_at(container, "/Secrets"), "/SecretName") +
         file_lines("Configs", value_at(container, "/Configs"), "/ConfigName") +
         health_lines(value_at(container, "/Healthcheck"));
}

std::string resource_lines(const std::string& title, const Json& resources) {
  const int64_t cpu_nano = number_at(resources, "/NanoCPUs");
  const int64_t memory_bytes = number_at(resources, "/MemoryBytes");
  const int64_t pids = number_at(resources, "/Pids");
  std::string generic;
  for (const Json& resource : value_at(resources, "/GenericResources")) {
    generic += pretty_line(2, text_at(resource, "/DiscreteResourceSpec/Kind"),
                           digits_at(resource, "/DiscreteResourceSpec/Value"));
  }
  const std::string lines =
      (cpu_nano == 0 ? "" : pretty_line(2, "CPU", cpu_text(cpu_nano))) +
      (memory_bytes == 0
           ? ""
           : pretty_line(2, "Memory", human_memory(static_cast<uint64_t>(memory_bytes)))) +
      (pids == 0 ? "" : pretty_line(2, "Processes", std::to_string(pids))) + generic;
  return lines.empty() ? "" : " " + title + ":\n" + lines;
}

std::string log_driver_line(const Json& driver) {
  std::string text = text_at(driver, "/Name");
  for (const auto& option : value_at(driver, "/Options").items())
    text += " " + option.key() + "=" + text_of(option.value());
  return optional_line(0, "Log Driver", text);
}

std::string restart_lines(const Json& policy) {
  if (!policy.is_object()) return {};
  const int64_t attempts = number_at(policy, "/MaxAttempts");
  return "RestartPolicy:\n" + pretty_line(1, "Condition", text_at(policy, "/Condition")) +
         pretty_line(1, "Delay", duration_at(policy, "/Delay")) +
         (attempts == 0 ? "" : pretty_line(1, "Max Attempts", std::to_string(attempts))) +
         (number_at(policy, "/Window") == 0
              ? ""
              : pretty_line(1, "Window", duration_at(policy, "/Window")));
}

// Formats a service for `service inspect --pretty`.
std::string service_text(const Json& service) {
  const Json& task = value_at(service, "/Spec/TaskTemplate");
  std::string out = "\n" + pretty_line(0, "ID", text_at(service, "/ID")) +
                    pretty_line(0, "Name", text_at(service, "/Spec/Name"));
  if (const Json& labels = value_at(service, "/Spec/Labels"); !labels.empty())
    out += "Labels:\n" + label_lines(" ", labels);
  const std::string resources =
      resource_lines("Reservations", value_at(task, "/Resources/Reservations")) +
      resource_lines("Limits", value_at(task, "/Resources/Limits"));
  const std::string networks = list_text(value_at(task, "/Networks"), " ", "/Target");
  return out + mode_lines(service) + schedule_lines(service, os::wall_now()) +
         update_status_lines(service) + placement_lines(task) +
         config_lines("UpdateConfig", value_at(service, "/Spec/UpdateConfig")) +
         config_lines("RollbackConfig", value_at(service, "/Spec/RollbackConfig")) +
         restart_lines(value_at(task, "/RestartPolicy")) +
         container_lines(value_at(task, "/ContainerSpec")) +
         (resources.empty() ? "" : "Resources:\n" + resources) +
         log_driver_line(value_at(task, "/LogDriver")) + optional_line(0, "Networks", networks) +
         optional_line(0, "Ports", ports_text(value_at(service, "/Endpoint/Ports")));
}

std::string mode_name(const Json& service) {
  const Json& mode = value_at(service, "/Spec/Mode");
  if (mode.contains("Global")) return "global";
  if (mode.contains("ReplicatedJob")) return "replicated job";
  if (mode.contains("GlobalJob")) return "global job";
  return "replicated";
}

// "3/3", "2/3 (max 1 per node)", "1/1 (5/10 completed)"; for a global job "0/0 (2/2 completed)".
std::string replicas(const Json& service) {
  std::string text = digits_at(service, "/ServiceStatus/RunningTasks") + "/" +
                     digits_at(service, "/ServiceStatus/DesiredTasks");
  if (value_at(service, "/Spec/Mode").contains("ReplicatedJob")) {
    return text + " (" + digits_at(service, "/ServiceStatus/CompletedTasks") + "/" +
           digits_at(service, "/Spec/Mode/ReplicatedJob/TotalCompletions") + " completed)";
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

// Omits host-mode ports, which `service ps` shows with their nodes, and source=keep, which every
// port of a stack has.
Json ingress_ports(const Json& ports) {
  Json found = Json::array();
  for (const Json& port : ports) {
    if (text_at(port, "/PublishMode") != "host" && port.is_object())
      found.emplace_back(port).erase("KeepSource");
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
  Syntax syntax(call, {"service ps web", "service ps --no-trunc web",
                       "service ps --filter desired-state=running web"});
  options.declare_for_tasks(syntax);
  auto& names = syntax.arguments(1, SIZE_MAX);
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
  Syntax syntax(call, {"service inspect web", "service inspect --pretty web",
                       "service inspect --format '{{json .Spec.Labels}}' web"});
  options.declare(syntax, true);
  auto& names = syntax.arguments(1, SIZE_MAX);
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

}  // namespace es::client::cli
