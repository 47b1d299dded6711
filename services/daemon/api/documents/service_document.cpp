#include "core/model/ipv6.h"
#include "core/model/job_schedule.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/documents/shapes.h"

namespace es::daemon::api {

namespace {

constexpr std::string_view kRuntime = "container";
constexpr std::string_view kIsolation = "default";

Status check_mode(ServiceMode& mode) {
  const int count = (mode.replicated ? 1 : 0) + (mode.global ? 1 : 0) +
                    (mode.replicated_job ? 1 : 0) + (mode.global_job ? 1 : 0);
  if (count > 1) return invalid("Mode: must specify only one service mode");
  if (count == 0) mode.replicated.emplace();
  if (mode.replicated && !mode.replicated->replicas) mode.replicated->replicas = 1;
  // Docker's client reads both members without checking that they exist.
  if (mode.replicated_job) {
    ReplicatedJobMode& job = *mode.replicated_job;
    if (!job.max_concurrent) job.max_concurrent = 1;
    if (!job.total_completions) job.total_completions = job.max_concurrent;
  }
  return {};
}

// Limits and reservations are one struct in the model and two in Docker's API.
Status check_resources(const ResourceRequirements& resources) {
  if (!resources.limits.generic.empty())
    return invalid(
        "TaskTemplate.Resources.Limits.GenericResources: generic resources can only be reserved");
  if (resources.reservations.pids != 0)
    return invalid("TaskTemplate.Resources.Reservations.Pids: processes can only be limited");
  return {};
}

// Checks settings that support only one value so far. Clients can set this value, and get it back.
Status check_fixed_settings(const ServiceSpec& spec) {
  const auto is_other = [](const std::string& given, std::string_view only) {
    return !given.empty() && given != only;
  };
  const ContainerSpec& container = spec.task->container;
  if (is_other(spec.task->runtime, kRuntime))
    return unsupported("TaskTemplate.Runtime: only the runtime \"container\" is supported");
  if (is_other(container.isolation, kIsolation))
    return unsupported(
        "TaskTemplate.ContainerSpec.Isolation: only the default isolation is supported");
  return {};
}

void add_schedule_status(const Service& service, Json& out) {
  if (!service.job_status) return;
  const auto schedule = schedule_of(service.spec);
  if (const auto next = schedule ? next_run_of(*schedule, *service.job_status) : std::nullopt)
    out["JobStatus"]["NextExecution"] = json::write(*next);
  // Without this state, Docker's client waits until the job has run.
  if (schedule || service.job_status->is_idle)
    out["UpdateStatus"] = Json{{"State", "completed"}, {"Message", "applies from the next run"}};
}

}  // namespace

// Docker's client needs the mode.
Json endpoint_spec(const ServiceSpec& spec) {
  EndpointSpec endpoint = spec.endpoint.value_or(EndpointSpec{});
  if (endpoint.mode.empty()) endpoint.mode = kVipMode;
  return json::write(endpoint);
}

std::vector<std::string> address_texts(const NetworkAddress& one, uint32_t prefix_bits) {
  std::vector<std::string> texts{ipv4_text(one.address) + "/" + std::to_string(prefix_bits)};
  if (one.ipv6_prefix != 0)
    texts.push_back(ipv6_text(ipv6_bytes(one.ipv6_prefix, one.address)) + "/64");
  return texts;
}

Json service_document(const Service& service) {
  Json out = json::write(service);
  if (service.is_spec_repeated) {
    Json spec = out["Spec"];  // adding a member invalidates references to the others
    out["PreviousSpec"] = std::move(spec);
  }
  add_schedule_status(service, out);
  Json endpoint{{"Spec", endpoint_spec(service.spec)}};
  for (const PublishedPort& port : service.endpoint.ports)
    endpoint["Ports"].push_back(json::write(port));
  for (const NetworkAddress& one : service.endpoint.vips) {
    for (const std::string& text : address_texts(one, one.prefix_bits))
      endpoint["VirtualIPs"].push_back({{"NetworkID", one.network.to_string()}, {"Addr", text}});
  }
  out["Endpoint"] = std::move(endpoint);
  return out;
}

Json service_document_with_defaults(Service service) {
  ContainerSpec& container = service.spec.task.own().container;
  if (!container.stop_grace_period) container.stop_grace_period = seconds(10);
  RestartPolicy& restart = service.spec.task.own().restart;
  if (!restart.delay) restart.delay = kDefaultRestartDelay;
  const bool is_job = service.spec.mode.replicated_job || service.spec.mode.global_job;
  for (auto* config : {&service.spec.update, &service.spec.rollback}) {
    if (is_job) continue;
    if (!*config) config->emplace();
    if (!(*config)->monitor) (*config)->monitor = seconds(5);
  }
  Json out = service_document(service);
  out["Spec"]["EndpointSpec"] = endpoint_spec(service.spec);
  // json::write() omits empty members, so add the missing ones here.
  Json& task = out["Spec"]["TaskTemplate"];
  if (!task.contains("Resources"))
    task["Resources"] = Json{{"Limits", Json::object()}, {"Reservations", Json::object()}};
  if (!task.contains("RestartPolicy")) task["RestartPolicy"] = json::write(restart);
  if (!task.contains("Placement")) task["Placement"] = Json::object();
  if (!task["ContainerSpec"].contains("DNSConfig"))
    task["ContainerSpec"]["DNSConfig"] = Json::object();
  return out;
}

Result<ServiceSpec> read_service_spec(const Json& in, json::UnknownNames& unknown) {
  ServiceSpec spec;
  const json::Path root(unknown);
  if (!in.contains("Networks")) {
    ES_CHECK(json::read(in, spec, root));
  } else {  // their place before API 1.25; docker-py still uses it
    Json rest = in;
    rest.erase("Networks");
    ES_CHECK(json::read(rest, spec, root));
    if (spec.task->networks.empty() && !in["Networks"].is_null())
      ES_CHECK(json::read(in["Networks"], spec.task.own().networks, root.member("Networks")));
  }
  // As in Docker. Traefik ignores the VIPs of a service that does not name this mode.
  if (spec.endpoint && spec.endpoint->mode.empty()) spec.endpoint->mode = kVipMode;
  ES_CHECK(check_mode(spec.mode));
  ES_CHECK(check_resources(spec.task->resources));
  ES_CHECK(check_fixed_settings(spec));
  return spec;
}

Json task_document(const Task& task) {
  Json out = json::write(task);
  out["Labels"] = Json::object();
  if (task.job_iteration) out["JobIteration"] = Json{{"Index", *task.job_iteration}};
  if (task.status.state == TaskState::kRunning) {
    for (const PublishedPort& port : task.host_ports)
      out["Status"]["PortStatus"]["Ports"].push_back(json::write(port));
  }
  if (is_unhealthy(task.status) && container_runs(task.status)) out["Status"]["Unhealthy"] = true;
  // Docker has no Restarts. A task that was never restarted has none either.
  if (const uint64_t count = task.attempt + task.status.restarts.local_count; count > 0)
    out["Status"]["Restarts"]["Count"] = count;
  if (const uint64_t streak = task.status.restarts.failure_streak; streak > 0)
    out["Status"]["Restarts"]["FailureStreak"] = streak;
  if (task.desired_state == TaskState::kReady && task.start_delay > Duration{})
    out["Status"]["Restarts"]["NextAttemptAt"] =
        json::write(task.meta.created_at + task.start_delay);
  return out;
}

}  // namespace es::daemon::api
