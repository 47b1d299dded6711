#include "core/allocator/ports.h"

#include <algorithm>
#include <string>

#include "core/allocator/subnet.h"
#include "core/model/limits.h"

namespace es::allocator {

namespace {

using state::Draft;
using state::Ref;

// The range for ingress ports that the user leaves open, as in SwarmKit (portallocator.go).
constexpr uint32_t kFirstDynamicPort = 30'000;
constexpr uint32_t kLastDynamicPort = 32'767;

// Returns true for the control ports, gossip and the tunnels between nodes. A node that uses other
// ports protects them itself.
bool is_reserved_port(const Draft& draft, const PortKey& key) {
  constexpr uint32_t kGossipPort = 7'946;
  const uint32_t port = key.second;
  if (port == kGossipPort) return true;
  if (key.first == PortProtocol::kUdp)
    return port == kEncryptedPort || port == network_plan_of(draft).data_port;
  return std::ranges::any_of(draft.nodes(),
                             [&](const Ref<Node>& node) { return port == node->address.port; });
}

bool publishes(const Service& service, const PortKey& key, PublishMode mode) {
  const auto has = [&](const std::vector<PublishedPort>& ports) {
    return std::ranges::any_of(
        ports, [&](const auto& port) { return key_of(port) == key && port.mode == mode; });
  };
  return has(service.endpoint.ports) ||
         (service.spec.endpoint && has(service.spec.endpoint->ports));
}

// Another service that publishes the port on all nodes, after the draft.
Ref<Service> ingress_owner_of(const Draft& draft, const PortKey& key, ServiceId except) {
  const auto known = draft.base().published_ports().find(key);
  if (known != draft.base().published_ports().end() && known->second != except) {
    const Ref<Service> owner = draft.service(known->second);
    if (owner && publishes(*owner, key, PublishMode::kIngress)) return owner;
  }
  Ref<Service> owner;
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Service>) {
      if (altered.after && altered.after->id != except &&
          publishes(*altered.after, key, PublishMode::kIngress))
        owner = altered.after;
    }
  });
  return owner;
}

// Another service whose tasks have the port on their nodes. This scans all services, but only when
// a user publishes a port or the cluster chooses one.
Ref<Service> host_owner_of(const Draft& draft, const PortKey& key, ServiceId except) {
  for (const Ref<Service>& service : draft.services()) {
    if (service->id != except && publishes(*service, key, PublishMode::kHost)) return service;
  }
  return nullptr;
}

// A node on which a task of another service has the port, because the cluster has chosen it.
Ref<Node> node_that_uses(const Draft& draft, const PublishedPort& port, ServiceId except) {
  const bool is_chosen = port.published >= kFirstHostPort && port.published <= kLastHostPort;
  if (!is_chosen || port.mode == PublishMode::kHost) return nullptr;
  for (const Ref<Node>& node : draft.nodes()) {
    if (draft.base().usage_of(node->id).count_of(key_of(port)) == 0) continue;
    for (const Ref<Task>& task : draft.base().tasks_of_node(node->id)) {
      if (task->service_id != except &&
          std::ranges::find(task->host_ports, key_of(port), key_of) != task->host_ports.end())
        return node;
    }
  }
  return nullptr;
}

// Returns 0 if none is left.
template <class IsFree>
uint32_t choose_port(const Draft& draft, const Service& service, const PublishedPort& port,
                     IsFree is_free) {
  for (const PublishedPort& kept : service.endpoint.ports) {
    const bool is_same = kept.protocol == port.protocol && kept.target == port.target;
    if (is_same && kept.published >= kFirstDynamicPort && is_free(key_of(kept)))
      return kept.published;
  }
  for (uint32_t next = kFirstDynamicPort; next <= kLastDynamicPort; ++next) {
    const PortKey key{port.protocol, next};
    if (is_free(key) && !host_owner_of(draft, key, service.id) && !is_reserved_port(draft, key))
      return next;
  }
  return 0;
}

// A port that a release drops stays until the release ends. One with another target keeps the old
// one while only old tasks serve.
void keep_old_ports(const Draft& draft, const Service& service,
                    std::vector<PublishedPort>& chosen) {
  const auto serves = [&](bool is_new) {
    return std::ranges::any_of(draft.tasks_of_service(service.id), [&](const Ref<Task>& task) {
      return is_serving(task->status) && task->desired_state <= TaskState::kRunning &&
             (task->spec == service.spec.task) == is_new;
    });
  };
  const bool keeps_targets = is_rolling_out(service) && serves(false) && !serves(true);
  for (const PublishedPort& old : service.endpoint.ports) {
    if (old.mode != PublishMode::kIngress) continue;
    if (const auto same = std::ranges::find(chosen, key_of(old), key_of); same == chosen.end())
      chosen.push_back(old);
    else if (keeps_targets)
      *same = old;
  }
}

size_t count_ingress_ports(const EndpointSpec& spec) {
  return static_cast<size_t>(
      std::ranges::count(spec.ports, PublishMode::kIngress, &PublishedPort::mode));
}

size_t count_ingress_ports(const Ref<Service>& service) {
  return service && service->spec.endpoint ? count_ingress_ports(*service->spec.endpoint) : 0;
}

Status check_port_limit(const Draft& draft, ServiceId id, const EndpointSpec& spec) {
  size_t total = count_ingress_ports(spec);
  if (total <= count_ingress_ports(draft.service(id))) return {};
  for (const Ref<Service>& other : draft.services()) {
    if (other->id != id) total += count_ingress_ports(other);
  }
  if (total <= kMaxPortsPerCluster) return {};
  return over_limit("the cluster would publish " + std::to_string(total) +
                    " ports, but its limit is " + std::to_string(kMaxPortsPerCluster) +
                    "; use --network host for large ranges");
}

}  // namespace

Status check_ports(const Draft& draft, ServiceId id, const EndpointSpec& spec) {
  ES_CHECK(check_port_limit(draft, id, spec));
  for (const PublishedPort& port : spec.ports) {
    if (port.published == 0) continue;
    const std::string number = std::to_string(port.published);
    const auto in_use_by = [&](const std::string& user) {
      return Error{Errc::kInvalid, "port '" + number + "' is already in use by " + user,
                   Reason::kPortInUse};
    };
    const auto refuse = [&](const Ref<Service>& owner, const char* as) {
      return in_use_by("service '" + owner->spec.name + "' (" + owner->id.to_string() + ") as " +
                       as + " port; to use it on different boards, publish both with `mode: host`");
    };
    if (const auto owner = ingress_owner_of(draft, key_of(port), id))
      return refuse(owner, "an ingress");
    if (port.mode == PublishMode::kIngress) {
      if (const auto owner = host_owner_of(draft, key_of(port), id))
        return refuse(owner, "a host-published");
    }
    if (const auto node = node_that_uses(draft, port, id))
      return in_use_by("a task on node " + node->description.hostname);
    if (is_reserved_port(draft, key_of(port)))
      return invalid("port '" + number + "' cannot be published: the nodes of the cluster use it");
  }
  return {};
}

std::vector<PublishedPort> choose_ports(const Draft& draft, const Service& service) {
  std::vector<PublishedPort> chosen;

  const auto is_free = [&](const PortKey& key) {
    return std::ranges::find(chosen, key, key_of) == chosen.end() &&
           !ingress_owner_of(draft, key, service.id);
  };
  // Those that the user has chosen first, because the others can use any.
  std::vector<PublishedPort> wanted = service.spec.endpoint.value_or(EndpointSpec()).ports;
  std::stable_partition(wanted.begin(), wanted.end(),
                        [](const PublishedPort& port) { return port.published != 0; });
  for (PublishedPort& port : wanted) {
    if (port.mode == PublishMode::kHost) {
      chosen.push_back(port);
      continue;
    }
    if (port.published == 0) port.published = choose_port(draft, service, port, is_free);
    if (port.published != 0 && is_free(key_of(port))) chosen.push_back(port);
  }
  if (service.rollout) keep_old_ports(draft, service, chosen);
  return chosen;
}

bool choose_host_ports(const Draft& draft, AllocatedPorts& allocated, Task& task) {
  const state::NodeUsage& use = draft.base().usage_of(task.node_id);
  for (PublishedPort& port : task.host_ports) {
    for (uint32_t next = kFirstHostPort; port.published == 0 && next <= kLastHostPort; ++next) {
      const PortKey key{port.protocol, next};
      const bool is_free = use.count_of(key) == 0 && !allocated.contains({task.node_id, key}) &&
                           !ingress_owner_of(draft, key, {}) && !host_owner_of(draft, key, {}) &&
                           !is_reserved_port(draft, key);
      if (is_free) port.published = next;
    }
    if (port.published == 0) return false;
    allocated.insert({task.node_id, key_of(port)});
  }
  return true;
}

}  // namespace es::allocator
