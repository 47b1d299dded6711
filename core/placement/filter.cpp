#include "core/placement/filter.h"

#include <algorithm>
#include <numeric>

#include "core/base/amount.h"
#include "core/model/label_registry.h"
#include "core/model/limits.h"
#include "core/model/platform.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::placement {

namespace {

bool is_available(const Request&, const Candidate& candidate) { return candidate.is_available(); }

bool can_reserve_memory(const Request& request, const Candidate& candidate) {
  return request.task.spec->resources.reservations.memory_bytes == 0 ||
         candidate.node->description.memory_controller;
}

bool has_resources(const Request& request, const Candidate& candidate) {
  return state::fits(candidate.free_for(request.task), candidate.drafted.reserved,
                     request.task.spec->resources.reservations);
}

bool meets_constraints(const Request& request, const Candidate& candidate) {
  return state::meets_constraints(request.task.spec->placement.constraints, *candidate.node);
}

bool runs_image(const Request& request, const Candidate& candidate) {
  return suits_platform(request.task.spec->placement, *candidate.node);
}

bool is_new_enough(const Request& request, const Candidate& candidate) {
  return candidate.node->feature_level >=
         feature_level_of(LabelPlace::kContainer, request.task.spec->container.labels);
}

bool has_networks(const Request& request, const Candidate& candidate) {
  const NodeDescription& node = candidate.node->description;
  if (!has_own_network(*request.task.spec)) return true;
  return node.task_networks && (node.overlay_networks || !request.needs_tunnel);
}

bool has_data_path(const Request& request, const Candidate& candidate) {
  if (!candidate.is_isolated || !has_own_network(*request.task.spec)) return true;
  return !request.needs_tunnel && !candidate.node->description.paths.is_lan_dead;
}

bool can_encrypt(const Request& request, const Candidate& candidate) {
  return !request.is_encrypted || !candidate.node->description.tunnel_key.empty();
}

bool has_ipv6(const Request& request, const Candidate& candidate) {
  return !request.has_ipv6 || candidate.node->description.ipv6_networks;
}

bool has_free_ports(const Request& request, const Candidate& candidate) {
  return std::ranges::all_of(request.task.host_ports, [&](const PublishedPort& port) {
    return port.published == 0 ||
           candidate.committed->count_of(key_of(port)) + candidate.drafted.count_of(key_of(port)) <=
               0;
  });
}

bool below_max_replicas(const Request& request, const Candidate& candidate) {
  const uint64_t limit = request.task.spec->placement.max_replicas;
  return limit == 0 || static_cast<uint64_t>(candidate.count_of(request.task.service_id)) < limit;
}

bool has_volumes(const Request& request, const Candidate& candidate) {
  return request.volumes.allows(candidate.node->id) &&
         (candidate.has_inventory || !request.volumes.needs_inventory);
}

bool has_devices(const Request& request, const Candidate& candidate) {
  return request.devices.is_present_on(*candidate.node);
}

bool has_free_devices(const Request& request, const Candidate& candidate) {
  return !request.devices.in_use.contains(candidate.node->id);
}

bool below_max_tasks(const Request&, const Candidate& candidate) {
  return candidate.held_count() < int64_t{kMaxTasksPerNode};
}

struct FilterRow {
  bool (*passes)(const Request& request, const Candidate& candidate);
  // Docker Swarm's words for the failure, which " on 2 nodes" follows.
  const char* summary;
  // What the node does or lacks, which " service db" follows.
  const char* fault;
};

// The rows have the order of the enumeration Filter.
static_assert(kMaxTasksPerNode == 2000, "change the summary below");
constexpr std::array<FilterRow, kFilterCount> kFilters = {{
    {is_available, "", ""},
    {can_reserve_memory, "memory controller off",
     "has no memory controller for the reservation of"},
    {has_resources, "insufficient resources", "has no room for the reservations of"},
    {meets_constraints, "scheduling constraints not satisfied", "does not meet the constraints of"},
    {runs_image, "unsupported platform", "cannot run the image of"},
    {is_new_enough, "edgeswarm needs an update", "needs a newer edgeswarm for"},
    {has_devices, "missing device", "lacks a device of"},
    {has_free_devices, "serial device in use", "has given another task a serial device of"},
    {has_networks, "kernel does not support the task's networks",
     "has a kernel that does not support the networks of"},
    {has_data_path, "no data path to the rest of the cluster",
     "has no data path to the other nodes for"},
    {can_encrypt, "no WireGuard in the kernel, which encrypted networks need,",
     "has no WireGuard for the encrypted networks of"},
    {has_ipv6, "no IPv6, which the task's networks need,", "has no IPv6 for the networks of"},
    {has_free_ports, "host-mode port already in use", "has given another task a host-mode port of"},
    {below_max_replicas, "", "has the most replicas that a node may have of"},
    {below_max_tasks, "limit of 2000 tasks reached", "has too many tasks to take one of"},
    // The scheduler explains the other causes of this failure itself.
    {has_volumes, "volumes not yet reported or set aside", "does not have the volumes of"},
}};

std::string explain(Filter failed, size_t node_count) {
  const std::string nodes = std::to_string(node_count) + (node_count == 1 ? " node" : " nodes");
  if (failed == Filter::kAvailable) return nodes + " not available for new tasks";
  if (failed == Filter::kMaxReplicas) return "max replicas per node limit exceed";
  return kFilters[static_cast<size_t>(failed)].summary + (" on " + nodes);
}

using FilterMask = uint32_t;

FilterMask mask_of(std::initializer_list<Filter> filters) {
  FilterMask mask = 0;
  for (const Filter one : filters) mask |= FilterMask{1} << static_cast<size_t>(one);
  return mask;
}

std::optional<Filter> first_failure_outside(FilterMask skipped, const Request& request,
                                            const Candidate& candidate) {
  for (size_t i = 0; i < kFilterCount; ++i) {
    if ((skipped >> i & 1) == 0 && !kFilters[i].passes(request, candidate))
      return static_cast<Filter>(i);
  }
  return std::nullopt;
}

}  // namespace

std::optional<Filter> first_failure(const Request& request, const Candidate& candidate,
                                    std::initializer_list<Filter> skipped) {
  return first_failure_outside(mask_of(skipped), request, candidate);
}

bool may_stay(const Request& request, const Candidate& candidate,
              std::initializer_list<Filter> skipped) {
  const FilterMask only_for_new_tasks =
      mask_of({Filter::kAvailable, Filter::kNetworks, Filter::kDataPath, Filter::kEncryption,
               Filter::kIpv6, Filter::kMaxReplicas, Filter::kVolumes});
  return candidate.node->spec.availability != NodeAvailability::kDrain &&
         !first_failure_outside(only_for_new_tasks | mask_of(skipped), request, candidate);
}

bool fits_in_place_of(const state::Draft& draft, const Task& task, const Task& old) {
  const state::Ref<Node> node = draft.node(old.node_id);
  return node && state::holds_reservation(old) &&
         !first_failure(request_for(draft, task), candidate_without(draft, node, old),
                        {Filter::kFreeDevices, Filter::kDataPath});
}

bool suits_platform(const Placement& placement, const Node& node) {
  const Platform& own = node.description.platform;
  const auto runs_named = [&](const Platform& named) {
    // Docker's clients omit the version of ARM.
    if (named.architecture != "arm" || !named.variant.empty()) return runs(own, named);
    return runs(own, {named.architecture, named.os, "v5"});
  };
  return runs_any(own, placement.image_platforms) &&
         (placement.platforms.empty() || std::ranges::any_of(placement.platforms, runs_named));
}

const char* why_unavailable(const Candidate& candidate) {
  const NodeAvailability availability = candidate.node->spec.availability;
  if (candidate.state == NodeState::kDown) return "is down";
  if (availability == NodeAvailability::kDrain) return "is drained";
  return availability == NodeAvailability::kPause ? "is paused" : "is not ready";
}

std::string why_ineligible(Filter failed, const Request& request, const Candidate& candidate) {
  if (failed == Filter::kAvailable) return why_unavailable(candidate);
  return kFilters[static_cast<size_t>(failed)].fault + (" service " + request.task.service_name);
}

int64_t Resource::amount_in(const Resources& all) const {
  if (kind != Kind::kGeneric) return kind == Kind::kMemory ? all.memory_bytes : all.cpu_nano;
  const auto found = all.generic.find(name);
  return found == all.generic.end() ? 0 : found->second;
}

std::string Resource::text(int64_t amount) const {
  amount = std::max<int64_t>(amount, 0);
  if (kind == Kind::kMemory) return human_memory(static_cast<uint64_t>(amount));
  return kind == Kind::kCpu ? std::to_string(amount / 10'000'000) + " %" : std::to_string(amount);
}

Resource short_resource(const Resources& wanted, const Resources& free) {
  if (wanted.memory_bytes > std::max<int64_t>(free.memory_bytes, 0)) return {};
  for (const auto& [name, count] : wanted.generic) {
    Resource generic{Resource::Kind::kGeneric, name};
    if (count > generic.amount_in(free)) return generic;
  }
  return {Resource::Kind::kCpu};
}

static std::string shortage_text(const Resources& wanted, const Resources& free,
                                 const std::string& node) {
  using enum Resource::Kind;
  const Resource resource = short_resource(wanted, free);
  const std::string noun = resource.kind == kMemory ? "of memory"
                           : resource.kind == kCpu  ? "of a CPU"
                                                    : resource.name;
  return "it reserves " + resource.text(resource.amount_in(wanted)) + " " + noun + ", but " + node +
         " has " + resource.text(resource.amount_in(free)) + " free";
}

std::string missing_resources(const Request& request, const Candidates& candidates) {
  const Task& task = request.task;
  const Candidate* best = nullptr;
  for (const Candidate& one : candidates.all()) {
    if ((task.node_id.empty() || task.node_id == one.node->id) &&
        first_failure(request, one) == Filter::kResources &&
        !first_failure(request, one, {Filter::kResources}) &&
        (best == nullptr || one.free.memory_bytes > best->free.memory_bytes))
      best = &one;
  }
  if (best == nullptr) return {};
  return ": " +
         shortage_text(task.spec->resources.reservations, best->room_for(task),
                       best->node->description.hostname) +
         (std::ranges::any_of(best->standby, &Standby::is_for_failover)
              ? ", beside what it keeps for a failover"
              : "");
}

Request request_for(const state::Draft& draft, const Task& task) {
  Request request = request_without_volumes(draft, task);
  request.volumes = volume_constraint_of(draft, task);
  return request;
}

Request request_without_volumes(const state::Draft& draft, const Task& task) {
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
  request.devices = device_constraint_of(draft, task);
  return request;
}

bool FilterPipeline::passes(const Request& request, const Candidate& candidate) {
  const std::optional<Filter> failed = first_failure_outside(0, request, candidate);
  if (failed) ++rejections_[static_cast<size_t>(*failed)];
  return !failed;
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
    text += explain(static_cast<Filter>(i), rejections_[i]);
  }
  return text;
}

}  // namespace es::placement
