#include "core/allocator/allocator.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/allocator/address_pool.h"
#include "core/allocator/ports.h"
#include "core/allocator/subnet.h"
#include "core/model/static_address.h"

namespace es::allocator {

namespace {

using state::Draft;
using state::Ref;

bool needs_address(const Task& task) {
  return task.status.state == TaskState::kAssigned && task.addresses.empty() &&
         has_own_network(*task.spec);
}

Ref<Network> ensure_ingress(Draft& draft, Prng& prng) {
  if (const auto known = draft.network_by_name(kIngressName)) return known;
  Network network;
  network.id = NetworkId::draw(prng);
  network.spec.name = kIngressName;
  network.spec.ingress = true;
  network.spec.ipv6 = true;
  network.subnet = choose_ingress(draft);
  network.ipv6_prefix = choose_ipv6_prefix(draft, network).value();
  const NetworkId id = network.id;
  draft.put(std::move(network));
  return draft.find<Network>(id);
}

// Undoes the scheduler's choice. A task of a global service keeps its node.
void mark_pending(Draft& draft, const Task& task, const std::string& why, WallTime wall) {
  Task waiting = task;
  if (task.slot != 0) waiting.node_id = {};
  waiting.status = TaskStatus{.timestamp = wall,
                              .state = TaskState::kPending,
                              .message = "pending task scheduling",
                              .err = why,
                              .container = {}};
  if (const Ref<Task> before = draft.base().task(task.id);
      before && before->status.state == TaskState::kPending && before->status.err == why)
    waiting.status = before->status;
  draft.put(std::move(waiting));
}

// Returns the networks of `spec`, without predefined ones and those that were removed in the
// meantime.
std::vector<Ref<Network>> existing_networks(const Draft& draft, const TaskSpec& spec) {
  std::vector<Ref<Network>> networks;
  for (const NetworkId id : networks_of(spec)) {
    if (const auto network = draft.find<Network>(id)) networks.push_back(network);
  }
  return networks;
}

bool wants_vips(const Service& service) {
  return !service.spec.endpoint || service.spec.endpoint->mode != kDnsRoundRobinMode;
}

// The networks in which a service with this endpoint has a VIP, if they have a free address.
std::vector<Ref<Network>> vip_networks(const Draft& draft, const Service& service,
                                       const ServiceEndpoint& endpoint) {
  if (!wants_vips(service)) return {};
  std::vector<Ref<Network>> networks = existing_networks(draft, *service.spec.task);
  if (endpoint.has_ingress_port()) networks.push_back(draft.network_by_name(kIngressName));
  return networks;
}

// A service that got no VIP in a full network gets it before its next task gets an address.
void add_services_without_vip(const Draft& draft, const std::vector<Ref<Task>>& tasks,
                              std::vector<Ref<Service>>& services) {
  for (const Ref<Task>& task : tasks) {
    const Ref<Service> service = draft.service(task->service_id);
    const bool lacks_one = service && service->endpoint.vips.size() <
                                          vip_networks(draft, *service, service->endpoint).size();
    if (lacks_one &&
        std::ranges::none_of(services, [&](const auto& one) { return one->id == service->id; }))
      services.push_back(service);
  }
}

// After a rollback, a service may ask for an address that another one releases only later.
void add_services_without_static_address(const Draft& draft, std::vector<Ref<Service>>& services) {
  for (const Ref<Service>& service : draft.services()) {
    const auto is_missing = [&](uint32_t address) {
      return std::ranges::count(service->endpoint.vips, address, &NetworkAddress::address) == 0;
    };
    if (std::ranges::any_of(addresses_in(service->spec.labels, kAddressesLabel), is_missing) &&
        std::ranges::count(services, service->id, &Service::id) == 0)
      services.push_back(service);
  }
}

uint32_t highest_in_use(const Draft& draft, const Network& network) {
  const auto used = draft.base().addresses().find(network.id);
  return used == draft.base().addresses().end() ? 0 : used->second.rbegin()->first;
}

}  // namespace

Status check_static_addresses(const Draft& draft, ServiceId id, const ServiceSpec& spec) {
  const std::vector<Ref<Network>> networks = existing_networks(draft, *spec.task);
  for (const uint32_t address : addresses_in(spec.labels, kAddressesLabel)) {
    const std::string subject = "address " + ipv4_text(address);
    const auto found = std::ranges::find_if(networks, [&](const Ref<Network>& one) {
      return static_address_in(*one, spec.labels) == address;
    });
    if (found == networks.end())
      return invalid(subject +
                     " is no host address in a network of the service, or its second one there; "
                     "give the network that subnet");
    if (spec.endpoint && spec.endpoint->mode == kDnsRoundRobinMode)
      return invalid(subject + " needs the endpoint mode vip");
    const auto has_it = [&](const Ref<Service>& one) {
      return std::ranges::count(one->endpoint.vips, address, &NetworkAddress::address) > 0;
    };
    if (const Ref<Service> own = draft.service(id); own && has_it(own)) continue;
    const auto wants_it = [&](const Ref<Service>& other) {
      return other->id != id && static_address_in(**found, other->spec.labels) == address;
    };
    if (std::ranges::any_of(draft.services(), wants_it) ||
        !AddressPool(draft).take(**found, address))
      return conflict(subject + " is in use in network " + (*found)->spec.name +
                      "; choose another one, or remove the stack, and deploy it again");
  }
  return {};
}

void Allocator::run(Draft& draft, Prng& prng, WallTime wall) {
  if (!draft.base().cluster()) return;
  std::vector<Ref<Node>> nodes;
  std::vector<Ref<Service>> services;
  std::vector<Ref<Task>> tasks;
  bool may_release_vip = false;
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Node>) {
      if (altered.after) nodes.push_back(altered.after);
    } else if constexpr (std::is_same_v<T, Service>) {
      if (altered.after) services.push_back(altered.after);
      if (altered.before) may_release_vip = true;
    } else if constexpr (std::is_same_v<T, Task>) {
      if (altered.after && needs_address(*altered.after)) tasks.push_back(altered.after);
    }
  });
  if (!std::exchange(has_scanned_all_, true)) {
    nodes = draft.nodes();
    services = draft.services();
  }
  const Ref<Network> ingress = ensure_ingress(draft, prng);
  add_services_without_vip(draft, tasks, services);
  if (may_release_vip) add_services_without_static_address(draft, services);
  std::erase_if(nodes, [](const Ref<Node>& node) { return node->network_address.address != 0; });
  if (nodes.empty() && services.empty() && tasks.empty()) return;

  AddressPool pool(draft);
  for (const Ref<Node>& node : nodes) {
    const auto address = allocate_address(draft, pool, *ingress);
    if (!address) continue;  // its tasks cannot reach other nodes
    Node updated = *node;
    updated.network_address = address_in(*ingress, *address);
    draft.put(std::move(updated));
  }
  for (const Ref<Service>& service : services) {
    ServiceEndpoint endpoint = allocate_endpoint(draft, pool, *service);
    if (endpoint == service->endpoint) continue;
    Service updated = *service;
    updated.endpoint = std::move(endpoint);
    draft.put(std::move(updated));
  }
  AllocatedPorts allocated;
  for (const Ref<Task>& task : tasks) {
    Task updated = *task;
    if (!choose_host_ports(draft, allocated, updated)) {
      mark_pending(draft, *task, "no host-mode port left on the node", wall);
      continue;
    }
    const Ref<Network> full = allocate_addresses(draft, pool, ingress, updated);
    if (full)
      mark_pending(draft, *task, "no address left in network " + full->spec.name, wall);
    else
      draft.put(std::move(updated));
  }
}

// A service keeps its VIPs, except a static one that it no longer asks for. In a network without a
// free address, it has none, and its name resolves to its tasks.
ServiceEndpoint Allocator::allocate_endpoint(const Draft& draft, AddressPool& pool,
                                             const Service& service) {
  ServiceEndpoint endpoint{{}, choose_ports(draft, service)};
  for (const Ref<Network>& network : vip_networks(draft, service, endpoint)) {
    const auto& before = service.endpoint.vips;
    const auto kept = std::ranges::find(before, network->id, &NetworkAddress::network);
    std::optional<uint32_t> address = static_address_in(*network, service.spec.labels);
    if (address && !pool.take(*network, *address)) address.reset();
    if (!address && kept != before.end() && !has_given_up(draft, service, kept->address)) {
      endpoint.vips.push_back(*kept);
    } else if (address || (address = allocate_address(draft, pool, *network))) {
      NetworkAddress& vip = endpoint.vips.emplace_back(address_in(*network, *address));
      vip.prefix_bits = static_cast<uint16_t>(network->subnet.prefix_bits);
      if (network->spec.ingress) vip.ipv6_prefix = 0;
    }
  }
  return endpoint;
}

// Returns the first network without a free address, or null on success.
Ref<Network> Allocator::allocate_addresses(const Draft& draft, AddressPool& pool,
                                           const Ref<Network>& ingress, Task& task) {
  std::vector<Ref<Network>> networks = existing_networks(draft, *task.spec);
  // Published ports reach the task through the ingress network.
  networks.push_back(ingress);
  for (const Ref<Network>& network : networks) {
    const auto address = allocate_address(draft, pool, *network);
    if (!address) return network;
    NetworkAddress one = address_in(*network, *address);
    // With any IPv6 address, programs would prefer this family, also for localhost.
    if (network == ingress && std::ranges::none_of(task.addresses, &NetworkAddress::ipv6_prefix))
      one.ipv6_prefix = 0;
    task.addresses.push_back(one);
  }
  return nullptr;
}

std::optional<uint32_t> Allocator::allocate_address(const Draft& draft, AddressPool& pool,
                                                    const Network& network) {
  uint32_t& last =
      last_allocated_.try_emplace(network.id, highest_in_use(draft, network)).first->second;
  const auto address = pool.allocate(network, last);
  if (address) last = *address;
  return address;
}

}  // namespace es::allocator
