#include "core/orchestrator/commands/warnings.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/dependency.h"
#include "core/model/floating_address.h"
#include "core/model/stack.h"
#include "core/model/static_address.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxNodesNamed = 3;  // keeps a warning short

using Controller = bool NodeDescription::*;

// Returns the nodes that may run the task, but lack the cgroup controller.
std::vector<std::string> nodes_without(Controller controller, const TaskSpec& task,
                                       const state::Draft& draft) {
  std::vector<std::string> names;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->description.*controller || !state::runs_tasks(*node)) continue;
    if (state::meets_constraints(task.placement.constraints, *node))
      names.push_back(node->description.hostname);
  }
  std::sort(names.begin(), names.end());
  return names;
}

// "2 nodes (m1, m2): their"
std::string nodes_and_their(const std::vector<std::string>& names) {
  std::string text = std::to_string(names.size()) + (names.size() == 1 ? " node (" : " nodes (");
  for (size_t i = 0; i < std::min(names.size(), kMaxNodesNamed); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  return text + (names.size() > kMaxNodesNamed ? ", …" : "") +
         (names.size() == 1 ? "): its" : "): their");
}

// Returns an empty text if the tasks see their clients on each node that may run them.
std::string masquerade_warning(const ServiceSpec& spec, const state::Draft& draft) {
  if (!spec.endpoint) return {};
  std::vector<std::string> ports;
  for (const PublishedPort& port : spec.endpoint->ports) {
    if (port.keeps_source && port.mode == PublishMode::kIngress)
      ports.push_back(std::to_string(port.published != 0 ? port.published : port.target) + "/" +
                      std::string(to_string(port.protocol)));
  }
  if (ports.empty()) return {};
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->description.lacks_policy_routing &&
        state::meets_constraints(spec.task->placement.constraints, *node))
      return "the client's address is not kept at port " + joined_with(ports, ", ") +
             " of other nodes while a task runs on " + node->description.hostname +
             ", whose kernel lacks CONFIG_IP_MULTIPLE_TABLES; exclude that node with a constraint, "
             "or publish in host mode";
  }
  return {};
}

std::vector<std::string> task_warnings(const TaskSpec& task, const state::Draft& draft) {
  const Resources& limits = task.resources.limits;
  const bool reserves_memory = task.resources.reservations.memory_bytes > 0;
  struct Use {
    bool is_used;
    const char* consequence;  // without the controller
    Controller controller;
    const char* name;
  };
  const Use uses[] = {
      {reserves_memory || limits.memory_bytes > 0,
       reserves_memory ? "memory cannot be reserved on " : "memory limits are not enforced on ",
       &NodeDescription::memory_controller, "memory"},
      {limits.cpu_nano > 0, "CPU limits are not enforced on ", &NodeDescription::cpu_controller,
       "cpu"},
      {limits.pids > 0, "PID limits are not enforced on ", &NodeDescription::pids_controller,
       "pids"},
  };
  std::vector<std::string> warnings;
  for (const Dependency& one : dependencies_of(task.container.labels)) {
    if (one.is_required && !draft.service_by_name(one.service))
      warnings.push_back("the dependency " + one.service +
                         " does not exist; no task starts until that service is created");
  }
  for (const Use& use : uses) {
    if (!use.is_used) continue;
    const std::vector<std::string> names = nodes_without(use.controller, task, draft);
    if (!names.empty())
      warnings.push_back(use.consequence + nodes_and_their(names) + " " + use.name +
                         " controller is off");
  }
  return warnings;
}

}  // namespace

std::string clear_traffic_warning(const state::Draft& draft) {
  std::vector<std::string> names;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (!encrypts_by_default(*node)) names.push_back(node->description.hostname);
  }
  if (names.empty() || draft.count<Node>() == 1) return {};
  std::ranges::sort(names);
  return "traffic between boards is in clear for the tasks on " + nodes_and_their(names) +
         " kernel has no WireGuard, or edgeswarm is older there";
}

std::vector<std::string> warnings_about(const ServiceSpec& spec, const state::Draft& draft) {
  std::vector<std::string> warnings = task_warnings(*spec.task, draft);
  const std::string addresses = label_value(spec.labels, kAddressesLabel);
  if (!addresses.empty() && !may_send_from_static_address(spec))
    warnings.push_back(
        "the service is reached at " + addresses +
        ", but does not send from it; that needs one replica and the update order stop-first");
  if (spec.labels.contains(kFollowLabel) && draft.cluster() &&
      floating_address_in(draft.cluster()->spec.labels).empty())
    warnings.push_back(
        "the cluster has no floating address that could follow the service; set one with "
        "`edgeswarm swarm update --floating-addr`");
  if (std::string warning = masquerade_warning(spec, draft); !warning.empty())
    warnings.push_back(std::move(warning));
  const auto wants_encryption = [&](const NetworkAttachmentConfig& one) {
    const auto id = NetworkId::parse(one.target);
    const auto network = id ? draft.find<Network>(*id) : draft.network_by_name(one.target);
    return network && network->spec.default_encryption == DefaultEncryption::kOn;
  };
  // The deploy of a stack says this only once.
  if (!spec.labels.contains(kStackLabel) &&
      std::ranges::any_of(spec.task->networks, wants_encryption)) {
    if (std::string warning = clear_traffic_warning(draft); !warning.empty())
      warnings.push_back(std::move(warning));
  }
  return warnings;
}

}  // namespace es::orchestrator
