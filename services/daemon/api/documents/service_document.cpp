#include "core/model/ipv6.h"
#include "core/model/job_schedule.h"
#include "services/daemon/api/documents/documents.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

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
