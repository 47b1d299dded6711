#include "core/scheduler/filter.h"

#include <algorithm>
#include <numeric>

#include "core/model/label_registry.h"
#include "core/model/limits.h"
#include "core/model/platform.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::scheduler {

namespace {

std::string on_nodes(const char* reason, size_t count) {
  return std::string(reason) + " on " + std::to_string(count) + (count == 1 ? " node" : " nodes");
}

// A node that has just returned gets no tasks until it is decided which of its old ones resume.
bool is_ready(const Request&, const Candidate& candidate) {
  return candidate.state == NodeState::kReady && candidate.disconnected_count() == 0 &&
         candidate.node->spec.availability == NodeAvailability::kActive;
}
std::string explain_ready(size_t count) {
  return count == 1 ? "1 node not available for new tasks"
                    : std::to_string(count) + " nodes not available for new tasks";
}

bool can_reserve_memory(const Request& request, const Candidate& candidate) {
  return request.task.spec->resources.reservations.memory_bytes == 0 ||
         candidate.node->description.memory_controller;
}
std::string explain_memory(size_t count) { return on_nodes("memory controller off", count); }

bool has_resources(const Request& request, const Candidate& candidate) {
  return state::fits(candidate.free, candidate.drafted.reserved,
                     request.task.spec->resources.reservations);
}
std::string explain_resources(size_t count) { return on_nodes("insufficient resources", count); }

bool meets_constraints(const Request& request, const Candidate& candidate) {
  return state::meets_constraints(request.task.spec->placement.constraints, *candidate.node);
}
std::string explain_constraints(size_t count) {
  return on_nodes("scheduling constraints not satisfied", count);
}

bool runs_image(const Request& request, const Candidate& candidate) {
  const Platform& node = candidate.node->description.platform;
  const Placement& placement = request.task.spec->placement;
  const auto runs_named = [&](const Platform& named) {
    // Docker's clients omit the version of ARM.
    if (named.architecture != "arm" || !named.variant.empty()) return runs(node, named);
    return runs(node, {named.architecture, named.os, "v5"});
  };
  return runs_any(node, placement.image_platforms) &&
         (placement.platforms.empty() || std::ranges::any_of(placement.platforms, runs_named));
}
std::string explain_platform(size_t count) { return on_nodes("unsupported platform", count); }

bool is_new_enough(const Request& request, const Candidate& candidate) {
  return candidate.node->feature_level >=
         feature_level_of(LabelPlace::kContainer, request.task.spec->container.labels);
}
std::string explain_version(size_t count) { return on_nodes("edgeswarm needs an update", count); }

bool has_networks(const Request& request, const Candidate& candidate) {
  const NodeDescription& node = candidate.node->description;
  if (!has_own_network(*request.task.spec)) return true;
  return node.task_networks && (node.overlay_networks || !request.needs_tunnel);
}
std::string explain_networks(size_t count) {
  return on_nodes("kernel does not support the task's networks", count);
}

bool has_data_path(const Request& request, const Candidate& candidate) {
  return !candidate.is_isolated || !has_own_network(*request.task.spec);
}
std::string explain_data_path(size_t count) {
  return on_nodes("no data path to the rest of the cluster", count);
}

bool can_encrypt(const Request& request, const Candidate& candidate) {
  return !request.is_encrypted || !candidate.node->description.tunnel_key.empty();
}
std::string explain_encryption(size_t count) {
  return on_nodes("no WireGuard in the kernel, which encrypted networks need,", count);
}

bool has_ipv6(const Request& request, const Candidate& candidate) {
  return !request.has_ipv6 || candidate.node->description.ipv6_networks;
}
std::string explain_ipv6(size_t count) {
  return on_nodes("no IPv6, which the task's networks need,", count);
}

bool has_free_ports(const Request& request, const Candidate& candidate) {
  return std::ranges::all_of(request.task.host_ports, [&](const PublishedPort& port) {
    return port.published == 0 ||
           candidate.committed->count_of(key_of(port)) + candidate.drafted.count_of(key_of(port)) <=
               0;
  });
}
std::string explain_ports(size_t count) { return on_nodes("host-mode port already in use", count); }

bool below_max_replicas(const Request& request, const Candidate& candidate) {
  const uint64_t limit = request.task.spec->placement.max_replicas;
  return limit == 0 || static_cast<uint64_t>(candidate.count_of(request.task.service_id)) < limit;
}
std::string explain_max_replicas(size_t) { return "max replicas per node limit exceed"; }

bool has_volumes(const Request& request, const Candidate& candidate) {
  return request.volumes.allows(candidate.node->id) &&
         (candidate.has_inventory || !request.volumes.needs_inventory);
}
std::string explain_volumes(size_t count) {
  return on_nodes("volumes not yet reported or set aside", count);
}

bool has_devices(const Request& request, const Candidate& candidate) {
  return request.devices.is_present_on(*candidate.node);
}
std::string explain_devices(size_t count) { return on_nodes("missing device", count); }

bool has_free_devices(const Request& request, const Candidate& candidate) {
  return !request.devices.in_use.contains(candidate.node->id);
}
std::string explain_device_use(size_t count) { return on_nodes("serial device in use", count); }

bool below_max_tasks(const Request&, const Candidate& candidate) {
  return candidate.held_count() < int64_t{kMaxTasksPerNode};
}
std::string explain_max_tasks(size_t count) {
  return on_nodes(("limit of " + std::to_string(kMaxTasksPerNode) + " tasks reached").c_str(),
                  count);
}

}  // namespace

const std::array<Filter, kFilterCount> kFilters = {{
    {is_ready, explain_ready},
    // Before has_resources: without the controller, a node offers no memory.
    {can_reserve_memory, explain_memory},
    {has_resources, explain_resources},
    {meets_constraints, explain_constraints},
    {runs_image, explain_platform},
    {is_new_enough, explain_version},
    {has_devices, explain_devices},
    {has_free_devices, explain_device_use},
    {has_networks, explain_networks},
    {has_data_path, explain_data_path},
    {can_encrypt, explain_encryption},
    {has_ipv6, explain_ipv6},
    {has_free_ports, explain_ports},
    {below_max_replicas, explain_max_replicas},
    {below_max_tasks, explain_max_tasks},
    {has_volumes, explain_volumes},  // the scheduler explains the other causes itself
}};

Request request_for(const state::Draft& draft, const Task& task) {
  Request request{task};
  if (const auto service = draft.service(task.service_id); service && service->spec.endpoint) {
    request.needs_tunnel = draft.count<Node>() > 1 &&
                           std::ranges::count(service->spec.endpoint->ports, PublishMode::kIngress,
                                              &PublishedPort::mode) > 0;
  }
  for (const NetworkId id : networks_of(*task.spec)) {
    request.needs_tunnel = true;
    const auto network = draft.find<Network>(id);
    if (!network) continue;
    request.is_encrypted = request.is_encrypted || network->spec.encrypted;
    request.has_ipv6 = request.has_ipv6 || network->spec.ipv6;
  }
  request.volumes = volume_constraint_of(draft, task);
  request.devices = device_constraint_of(draft, task);
  return request;
}

bool FilterPipeline::passes(const Request& request, const Candidate& candidate) {
  for (size_t i = 0; i < kFilterCount; ++i) {
    if (kFilters[i].passes(request, candidate)) continue;
    ++rejections_[i];
    return false;
  }
  return true;
}

std::string FilterPipeline::explanation() const {
  std::array<size_t, kFilterCount> order;
  std::iota(order.begin(), order.end(), size_t{0});
  std::stable_sort(order.begin(), order.end(),
                   [&](size_t a, size_t b) { return rejections_[a] > rejections_[b]; });
  std::string text;
  for (const size_t i : order) {
    if (rejections_[i] == 0) continue;
    if (!text.empty()) text += "; ";
    text += kFilters[i].explain(rejections_[i]);
  }
  return text;
}

}  // namespace es::scheduler
