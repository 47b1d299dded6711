#include "services/shared/specs/service_spec.h"

#include <string_view>

#include "services/shared/specs/shapes.h"

namespace es::specs {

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

}  // namespace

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

Json write_service_spec(const ServiceSpec& spec) { return json::write(spec); }

}  // namespace es::specs
