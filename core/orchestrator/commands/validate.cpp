// Checks service specifications. Errors use SwarmKit's messages where users know them
// (manager/controlapi/service.go).

#include "core/orchestrator/commands/validate.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/ipv6.h"
#include "core/model/job_schedule.h"
#include "core/model/limits.h"
#include "core/model/placeholders.h"
#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/commands/guest_rules.h"
#include "core/state/constraint.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

// As in SwarmKit; a name must fit into a DNS label (RFC 1035 §2.3.4).
constexpr size_t kMaxNameLength = 63;
constexpr int64_t kMinCpuNano = 1'000'000;
constexpr int64_t kMinMemoryBytes = 4 * 1024 * 1024;
// Must stay far below state::kMaxRows, because each slot also keeps ended tasks.
constexpr uint64_t kMaxReplicas = 10'000;
constexpr size_t kMaxSpecBytes = 512 * 1024;  // a change must hold a service and its previous spec
constexpr size_t kMaxTasksBytes = 64 << 20;   // each task of a service contains its specification
constexpr size_t kMaxNodeSpecBytes = 128 * 1024;  // also for a cluster

// Far above normal use, but low enough that reading a list for every node or task stays cheap. All
// limits are below wire::kMaxElements, so that accepted specifications can be read again.
constexpr size_t kMaxLabels = 4'096;
constexpr size_t kMaxStrings = 4'096;  // command words, arguments, variables, hosts
constexpr size_t kMaxMounts = 256;
constexpr size_t kMaxConstraints = 128;  // each is compared with every node
constexpr size_t kMaxPreferences = 32;
// Groups, ulimits, sysctls, capabilities, resources, log options
constexpr size_t kMaxSettings = 256;
constexpr size_t kMaxPlatforms = 64;
constexpr size_t kMaxAliases = 256;
constexpr size_t kMaxNetworks = 64;
constexpr size_t kMaxPorts = 1'024;
// Each task whose placeholders read the labels gets a copy
constexpr size_t kMaxLabelBytesPerTask = 16 * 1024;

Status check_max_duration(const std::string& what, Duration value) {
  if (value <= kMaxDuration) return {};
  return invalid(what + " cannot be " + std::to_string(value.ns) + " ns; the limit is " +
                 std::to_string(kMaxDuration.ns) + " ns (100 years)");
}

// Returns true if `name` has only letters, digits and characters of `inner`, and the latter not at
// its ends. Pre: not empty.
bool is_word(std::string_view name, std::string_view inner) {
  const auto fits = [&](char c) { return is_alphanumeric(c) || inner.find(c) != inner.npos; };
  return is_alphanumeric(name.front()) && is_alphanumeric(name.back()) &&
         std::ranges::all_of(name, fits);
}

struct Count {
  size_t actual;
  size_t limit;
  const char* what;
};

Status check_counts(const char* of, std::initializer_list<Count> counts) {
  for (const Count& count : counts) {
    if (count.actual <= count.limit) continue;
    return invalid(std::string(of) + " can have at most " + std::to_string(count.limit) + " " +
                   count.what + ", not " + std::to_string(count.actual));
  }
  return {};
}

// Swarm's ^[a-zA-Z0-9]+(?:[a-zA-Z0-9-_]*[a-zA-Z0-9])?$: services are reached by their names.
Status validate_name(const std::string& name, std::string_view inner = "-_") {
  if (name.empty()) return invalid("meta: name must be provided");
  if (name.size() > kMaxNameLength) return invalid("meta: name must be 63 characters or fewer");
  if (!is_word(name, inner)) return invalid("name must be valid as a DNS name component");
  return {};
}

Status validate_quantities(const Resources& resources) {
  if (resources.cpu_nano != 0 && resources.cpu_nano < kMinCpuNano)
    return invalid("invalid cpu value " + std::to_string(resources.cpu_nano) +
                   " nano: Must be at least 0.001");
  if (resources.memory_bytes != 0 && resources.memory_bytes < kMinMemoryBytes)
    return invalid("invalid memory value " + std::to_string(resources.memory_bytes) +
                   ": Must be at least 4MiB");
  if (resources.pids < 0)
    return invalid("invalid pids limit " + std::to_string(resources.pids) +
                   ": Must not be negative");
  for (const auto& [kind, count] : resources.generic) {
    if (kind.empty()) return invalid("generic resource without a kind");
    if (count < 0)
      return invalid("invalid count of generic resource " + kind + ": Must not be negative");
  }
  return {};
}

Status validate_resources(const ResourceRequirements& resources) {
  const Resources& limits = resources.limits;
  const Resources& reservations = resources.reservations;
  ES_CHECK(validate_quantities(limits));
  ES_CHECK(validate_quantities(reservations));
  // A reservation above the limit would keep resources from other tasks without any use.
  if (limits.memory_bytes != 0 && reservations.memory_bytes > limits.memory_bytes)
    return invalid("the memory reservation exceeds the memory limit");
  if (limits.cpu_nano != 0 && reservations.cpu_nano > limits.cpu_nano)
    return invalid("the CPU reservation exceeds the CPU limit");
  if (!limits.generic.empty())
    return invalid("generic resources can only be reserved, not limited");
  return {};
}

Status validate_restart(const RestartPolicy& policy) {
  if (policy.condition > RestartCondition::kNone)
    return invalid("TaskSpec: unknown restart condition");
  ES_CHECK(check_duration("TaskSpec: restart-delay", policy.delay.value_or(Duration{})));
  return check_duration("TaskSpec: restart-window", policy.window.value_or(Duration{}));
}

Status validate_placement(const Placement& placement) {
  ES_TRY([[maybe_unused]] const auto constraints, state::parse_constraints(placement.constraints));
  for (const PlacementPreference& preference : placement.preferences) {
    if (preference.spread.descriptor.empty())
      return invalid("a placement preference needs a label to spread over");
  }
  return {};
}

// Returns the container that the first task of the service could have, so that the values of its
// placeholders are checked like everything else.
Result<ContainerSpec> sample_container(const ServiceSpec& spec) {
  ContainerSpec container = spec.task->container;
  const PlaceholderValues values{.service_id = "serviceid",
                                 .service_name = spec.name,
                                 .service_labels = spec.labels,
                                 .node_id = "nodeid",
                                 .node_hostname = "nodename",
                                 .node_architecture = "architecture",
                                 .node_os = "os",
                                 .task_id = "taskid",
                                 .task_name = spec.name + ".1.taskid",
                                 .task_slot = "1"};
  ES_CHECK(replace_placeholders(container, values));
  if (reads_service_labels(spec.task->container)) ES_CHECK(check_template_labels(spec.labels));
  return container;
}

Status validate_update(const std::optional<UpdateConfig>& config, const std::string& which) {
  if (!config) return {};
  ES_CHECK(check_duration("TaskSpec: " + which + "-delay", config->delay));
  ES_CHECK(check_duration("TaskSpec: " + which + "-monitor", config->monitor.value_or(Duration{})));
  if (config->max_failure_ratio_millionths > 1'000'000)
    return invalid("TaskSpec: " + which +
                   "-maxfailureratio cannot be less than 0 or bigger than 1");
  return {};
}

// The number of tasks in the specification; 0 for global services.
uint64_t tasks_of(const ServiceMode& mode) {
  if (mode.replicated) return mode.replicated->replicas.value_or(1);
  if (!mode.replicated_job) return 0;
  return std::max(mode.replicated_job->max_concurrent.value_or(1),
                  mode.replicated_job->total_completions.value_or(1));
}

Status validate_mode(const ServiceSpec& spec) {
  const ServiceMode& mode = spec.mode;
  const int given = mode.replicated.has_value() + mode.global.has_value() +
                    mode.replicated_job.has_value() + mode.global_job.has_value();
  if (given != 1) return invalid("exactly one service mode must be given");
  const bool job = mode.replicated_job || mode.global_job;
  if (job && (spec.update || spec.rollback))
    return invalid("job-mode services cannot have update or rollback options");
  if (mode.replicated_job && mode.replicated_job->max_concurrent == 0u &&
      mode.replicated_job->total_completions.value_or(1) > 0) {
    return invalid("a replicated job needs at least 1 concurrent task");
  }
  if (tasks_of(mode) > kMaxReplicas)
    return invalid("a service can have at most " + std::to_string(kMaxReplicas) + " replicas");
  return {};
}

Status validate_log_driver(const TaskSpec& task) {
  const auto size = requested_log_size(task.log_driver.value_or(LogDriver{}));
  return size.ok() ? Status() : invalid("TaskTemplate.LogDriver: " + size.error().message);
}

Status validate_networks(const std::vector<NetworkAttachmentConfig>& networks) {
  std::set<std::string_view> names;
  for (const NetworkAttachmentConfig& network : networks) {
    const std::string& name = network.target;
    if (!names.insert(name).second)
      return invalid("network " + shortened(name) + " is named twice");
    const bool is_predefined = name == kBridgeNetwork || name == kHostNetwork || name == kNoNetwork;
    if (is_predefined && networks.size() > 1)
      return invalid("network " + name + " cannot be combined with other networks");
    if (!is_predefined && !NetworkId::parse(name))
      return not_found("network " + shortened(name) + " not found");
  }
  return {};
}

Status validate_port_ranges(const std::string& text) {
  constexpr size_t kMaxRanges = 8;  // Each is a firewall rule on every node.
  if (text.empty()) return {};
  const auto ranges = split_nonempty(text, ',');
  const bool has_empty_range = std::ssize(ranges) <= std::ranges::count(text, ',');
  if (has_empty_range || std::ranges::any_of(ranges, [](auto one) { return !parse_subnet(one); }))
    return invalid("EndpointSpec: \"" + shortened(text) +
                   "\" is not a range of IPv4 addresses such as 192.168.1.0/24");
  return check_counts("a port", {{ranges.size(), kMaxRanges, "addresses"}});
}

Status validate_endpoint(const ServiceSpec& spec) {
  if (!spec.endpoint) return {};
  const auto& [mode, ports] = *spec.endpoint;
  if (!mode.empty() && mode != kVipMode && mode != kDnsRoundRobinMode)
    return invalid("EndpointSpec: \"" + shortened(mode) +
                   "\" is not an endpoint mode; use vip or dnsrr");
  if (ports.empty()) return {};
  const bool has_ingress_port = std::ranges::any_of(
      ports, [](const auto& port) { return port.mode == PublishMode::kIngress; });
  if (mode == kDnsRoundRobinMode && has_ingress_port)
    return invalid("EndpointSpec: port published with ingress mode can't be used with dnsrr mode");
  if (!has_own_network(*spec.task))
    return invalid("EndpointSpec: tasks in network host or none have no ports to publish");
  std::set<std::pair<PortProtocol, uint32_t>> published;
  for (const PublishedPort& port : ports) {
    if (port.target == 0 || port.target > UINT16_MAX || port.published > UINT16_MAX)
      return invalid("EndpointSpec: ports must be between 1 and 65535");
    ES_CHECK(validate_port_ranges(port.address));
    if (port.published != 0 && !published.insert({port.protocol, port.published}).second)
      return invalid("EndpointSpec: duplicate published ports provided");
  }
  return {};
}

// Called first, because later checks may read the lists more than once.
Status validate_sizes(const ServiceSpec& spec) {
  const ContainerSpec& container = spec.task->container;
  const Placement& placement = spec.task->placement;
  ES_CHECK(check_counts("a service",
                        {{spec.labels.size(), kMaxLabels, "labels"},
                         {placement.constraints.size(), kMaxConstraints, "constraints"},
                         {placement.preferences.size(), kMaxPreferences, "placement preferences"},
                         {placement.platforms.size(), kMaxPlatforms, "platforms"}}));
  if (std::ranges::any_of(placement.platforms, &Platform::runs_32_bit))
    return invalid("Runs32Bit describes a node; remove it from the platforms of the service");
  for (const NetworkAttachmentConfig& network : spec.task->networks) {
    ES_CHECK(check_counts("a network", {{network.aliases.size(), kMaxAliases, "aliases"}}));
  }
  for (const Resources* one : {&spec.task->resources.limits, &spec.task->resources.reservations}) {
    ES_CHECK(check_counts("a service", {{one->generic.size(), kMaxSettings, "generic resources"}}));
  }
  if (spec.task->log_driver)
    ES_CHECK(check_counts("a log driver",
                          {{spec.task->log_driver->options.size(), kMaxSettings, "options"}}));
  return check_counts(
      "a container",
      {{container.labels.size(), kMaxLabels, "labels"},
       {container.env.size(), kMaxStrings, "environment variables"},
       {container.command.size(), kMaxStrings, "words in its command"},
       {container.args.size(), kMaxStrings, "arguments"},
       {container.mounts.size(), kMaxMounts, "mounts"},
       {container.secrets.size(), kMaxMounts, "secrets"},
       {container.configs.size(), kMaxMounts, "configs"},
       {container.hosts.size(), kMaxStrings, "hosts"},
       {container.groups.size(), kMaxSettings, "groups"},
       {container.dns ? container.dns->servers.size() : 0, kMaxSettings, "name servers"},
       {container.dns ? container.dns->search.size() : 0, kMaxSettings, "search domains"},
       {container.dns ? container.dns->options.size() : 0, kMaxSettings, "DNS options"},
       {container.ulimits.size(), kMaxSettings, "ulimits"},
       {container.sysctls.size(), kMaxSettings, "sysctls"},
       {container.capability_add.size(), kMaxSettings, "added capabilities"},
       {container.capability_drop.size(), kMaxSettings, "dropped capabilities"}});
}

Status check_size(const char* what, size_t bytes) {
  if (bytes <= kMaxNodeSpecBytes) return {};
  return invalid(std::string(what) + " would have " + std::to_string(bytes) +
                 " bytes; the limit is " + std::to_string(kMaxNodeSpecBytes));
}

// RFC 791 §3.2: every host accepts packets of this size.
constexpr uint32_t kMinMtu = 576;
constexpr uint32_t kMaxMtu = 65'535;

Status validate_range(const NetworkSpec& spec) {
  const std::string subnet = spec.subnet ? "subnet " + spec.subnet->to_string() : "a chosen subnet";
  if (spec.ip_range && !(spec.subnet && spec.subnet->contains(*spec.ip_range)))
    return invalid("IP range " + spec.ip_range->to_string() + " must be a part of " + subnet);
  const bool is_gateway =
      spec.subnet && spec.gateway > spec.subnet->address && spec.gateway < spec.subnet->last();
  if (spec.gateway != 0 && !is_gateway)
    return invalid("gateway " + ipv4_text(spec.gateway) + " must be an address of " + subnet);
  if (spec.ipv6_prefix != 0 && !spec.ipv6)
    return invalid("subnet " + ipv6_range_text(spec.ipv6_prefix) + " needs a network with IPv6");
  const uint32_t smallest = spec.ipv6 ? kMinIpv6Mtu : kMinMtu;
  if (spec.mtu == 0 || (spec.mtu >= smallest && spec.mtu <= kMaxMtu)) return {};
  return invalid(std::string("the MTU of a network") + (spec.ipv6 ? " with IPv6" : "") +
                 " must be between " + std::to_string(smallest) + " and " +
                 std::to_string(kMaxMtu));
}

}  // namespace

Status check_duration(const std::string& what, Duration value) {
  if (value.ns < 0) return invalid(what + " cannot be negative");
  return check_max_duration(what, value);
}

Status validate(const NodeSpec& spec) {
  ES_CHECK(check_counts("a node", {{spec.labels.size(), kMaxLabels, "labels"}}));
  if (spec.role > NodeRole::kManager) return invalid("unknown node role");
  if (spec.availability > NodeAvailability::kDrain) return invalid("unknown node availability");
  return check_size("the node's specification", wire::encoded_size(spec));
}

Status validate(const NetworkSpec& spec) {
  ES_CHECK(check_counts("a network", {{spec.labels.size(), kMaxLabels, "labels"},
                                      {spec.bridge_options.size(), kMaxLabels, "options"}}));
  ES_CHECK(validate_name(spec.name, "-_."));
  for (const char* predefined : {kBridgeNetwork, kHostNetwork, kNoNetwork, kIngressName}) {
    if (spec.name == predefined)
      return Error{Errc::kUnauthorized,
                   "operation is not permitted on predefined " + spec.name + " network"};
  }
  ES_CHECK(validate_range(spec));
  return check_size("the network's specification", wire::encoded_size(spec));
}

Status check_template_labels(const Labels& labels) {
  size_t bytes = 0;
  for (const auto& [key, value] : labels) bytes += key.size() + value.size();
  if (bytes <= kMaxLabelBytesPerTask) return {};
  return invalid("placeholders can read the labels of a service that has at most " +
                 std::to_string(kMaxLabelBytesPerTask) + " bytes of them, not " +
                 std::to_string(bytes));
}

Status validate(const FileSpec& spec) {
  constexpr size_t kMaxFileNameLength = 64;
  if (spec.kind > FileKind::kConfig) return invalid("unknown kind of file");
  const std::string kind(to_string(spec.kind));
  if (spec.name.empty()) return invalid("name must be provided");
  if (spec.name.size() > kMaxFileNameLength || !is_word(spec.name, "-_.")) {
    return invalid(
        "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character "
        "must be [a-zA-Z0-9]");
  }
  const size_t limit_bytes = (spec.kind == FileKind::kSecret ? 500 : 1'000) << 10;
  if (spec.data.empty() || spec.data.size() >= limit_bytes)
    return invalid(kind + " data must be larger than 0 and less than " +
                   std::to_string(limit_bytes) + " bytes");
  ES_CHECK(check_counts(("a " + kind).c_str(), {{spec.labels.size(), kMaxLabels, "labels"}}));
  ES_CHECK(check_size("the list of labels", wire::encoded_size(spec) - spec.data.size()));
  Status valid = spec.is_template ? check_template(spec.data) : Status();
  if (valid.ok() || spec.kind != FileKind::kSecret) return valid;
  // The error would quote the secret, and may go into the site's report.
  return invalid("the template of the secret is wrong; check each {{ }} in it");
}

Status validate(const ClusterSpec& spec) {
  ES_CHECK(check_counts("a cluster", {{spec.labels.size(), kMaxLabels, "labels"}}));
  if (spec.node_certificate_validity < hours(1))
    return invalid("certificate expiry must be at least 1 hour");
  if (spec.heartbeat < seconds(1) || spec.heartbeat > hours(24))
    return invalid("the dispatcher heartbeat must be between 1s and 24h");
  ES_CHECK(check_max_duration("certificate expiry", spec.node_certificate_validity));
  return check_size("the cluster's specification", wire::encoded_size(spec));
}

Status validate(const ServiceSpec& spec) {
  ES_CHECK(validate_sizes(spec));
  ES_CHECK(validate_name(spec.name));
  ES_CHECK(validate_resources(spec.task->resources));
  ES_CHECK(validate_restart(spec.task->restart));
  ES_CHECK(validate_placement(spec.task->placement));
  ES_TRY(const ContainerSpec container, sample_container(spec));
  ES_CHECK(validate_container(container, is_attached_to(*spec.task, kHostNetwork)));
  ES_CHECK(check_counts("a service", {{spec.task->networks.size(), kMaxNetworks, "networks"}}));
  ES_CHECK(validate_networks(spec.task->networks));
  if (spec.endpoint)
    ES_CHECK(check_counts("a service", {{spec.endpoint->ports.size(), kMaxPorts, "ports"}}));
  ES_CHECK(validate_guest(spec));
  ES_CHECK(validate_endpoint(spec));
  ES_CHECK(validate_log_driver(*spec.task));
  ES_CHECK(validate_mode(spec));
  ES_CHECK(check_schedule_use(spec));
  ES_CHECK(validate_update(spec.update, "update"));
  ES_CHECK(validate_update(spec.rollback, "rollback"));
  const size_t bytes = wire::encoded_size(spec);
  if (bytes > kMaxSpecBytes)
    return invalid("service " + spec.name + " would have a specification of " +
                   std::to_string(bytes) + " bytes; the limit is " + std::to_string(kMaxSpecBytes));
  if (bytes * tasks_of(spec.mode) > kMaxTasksBytes) {
    return invalid(std::to_string(tasks_of(spec.mode)) + " tasks with a specification of " +
                   std::to_string(bytes / 1024) +
                   " KiB need more than 64 MiB of memory on each manager");
  }
  return {};
}

}  // namespace es::orchestrator
