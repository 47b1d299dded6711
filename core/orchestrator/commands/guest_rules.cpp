#include "core/orchestrator/commands/guest_rules.h"

#include <algorithm>

namespace es::orchestrator {

namespace {

// Returns null if the guest has no such setting.
const char* setting_for_owner(const ServiceSpec& guest) {
  const ContainerSpec& container = guest.task->container;
  if (!guest.task->networks.empty()) return "networks";
  if (guest.endpoint && !guest.endpoint->ports.empty()) return "ports";
  if (!container.hostname.empty()) return "hostname";
  if (container.dns && !container.dns->servers.empty()) return "dns";
  return container.hosts.empty() ? nullptr : "extra_hosts";
}

Status check_network_owner(const ServiceSpec& owner, const std::string& guest) {
  const std::string subject = "service " + guest + " uses the network of " + owner.name;
  if (!has_own_network(*owner.task))
    return invalid(subject + ", which would have none of its own; give both the same network_mode");
  if (!owner.mode.replicated || slot_count_of(owner.mode) > 1)
    return invalid(
        subject +
        ", which can therefore have only one task; give it the mode replicated, and one replica");
  return {};
}

}  // namespace

Status validate_guest(const ServiceSpec& spec) {
  const std::string owner(network_owner_of(*spec.task));
  if (owner.empty()) return {};
  const std::string subject = "with network_mode service:" + owner + ", a service cannot ";
  if (const char* const setting = setting_for_owner(spec))
    return invalid(subject + "have its own " + setting + "; move that setting to " + owner);
  if (spec.mode.global || spec.mode.global_job)
    return invalid(subject + "be global, because it runs on the node of " + owner +
                   "; make it replicated");
  return {};
}

Status check_shared_network(const state::Draft& draft, const ServiceSpec& spec,
                            const std::vector<std::string>& leaving) {
  for (const state::Ref<Service>& guest : draft.guests_of(spec.name)) {
    if (std::ranges::count(leaving, guest->spec.name) == 0)
      return check_network_owner(spec, guest->spec.name);
  }
  if (!is_guest(*spec.task)) return {};
  const state::Ref<Service> owner = draft.service_by_name(network_owner_of(*spec.task));
  return owner ? check_network_owner(owner->spec, spec.name) : Status();
}

}  // namespace es::orchestrator
