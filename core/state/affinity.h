#pragma once
// An affinity group is a set of services that run on one node, because they have the same
// kAffinityLabel (docs/internals/design/releases.md#compose) or share a network
// (docs/internals/design/networks.md#guests). For a service that is in no group, all results are
// empty.

#include "core/state/draft.h"

namespace es::state {

// A view of a service, with its present specification or with that of one of its tasks.
struct NamedSpec {
  // NOLINT(google-explicit-constructor): it is only a parameter
  NamedSpec(const ServiceSpec& service) : name(service.name), spec(*service.task) {}
  NamedSpec(const Task& task) : name(task.service_name), spec(*task.spec) {}

  const std::string& name;
  const TaskSpec& spec;
};

// Returns true for a guest, and for the owner of a guest's network.
bool shares_network(const Draft& draft, NamedSpec service);
// Returns true if `service scale` has added replicas to a service with Compose's defaults and data. They
// run on one node as if a deploy had given them the label, which would restart the first.
bool has_implied_affinity(const Draft& draft, NamedSpec member);
// Services that have a key in common are in one group. No key is a path or the name of a volume.
std::vector<std::string> affinity_keys(const Draft& draft, NamedSpec service);
inline bool has_affinity(const Draft& draft, NamedSpec service) {
  return !affinity_keys(draft, service).empty();
}

// Returns all services of the group, apart from global ones.
std::vector<Ref<Service>> affinity_group(const Draft& draft, NamedSpec member);
// Returns the volumes and host paths that hold the data of the group.
std::vector<Ref<VolumeCopy>> affinity_copies(const Draft& draft, NamedSpec member);
// Returns the node of the group: that of its data, or else that of its oldest task. With a shared
// network, the newest task counts, so that one which needs another node takes the others along.
// The group has no node while it has neither data nor tasks.
NodeId affinity_node(const Draft& draft, NamedSpec member);

}  // namespace es::state
