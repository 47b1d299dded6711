#include "core/allocator/allocator.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/allocator/address_book.h"
#include "core/allocator/ports.h"
#include "core/allocator/subnet.h"

namespace es::allocator {

namespace {

using state::Draft;
using state::Ref;

// A task that is older than this rule may already run without an address.
bool needs_address(const Task& task) {
  return task.status.state == TaskState::kAssigned && task.addresses.empty() &&
         has_own_network(*task.spec);
}

Ref<Network> ingress_of(Draft& draft, Prng& prng) {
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
void pend(Draft& draft, const Task& task, const std::string& why, WallTime wall) {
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

// Without the predefined ones, and those that were removed in the meantime.
std::vector<Ref<Network>> existing_networks(const Draft& draft, const TaskSpec& spec) {
  std::vector<Ref<Network>> networks;
  for (const NetworkId id : networks_of(spec)) {
    if (const auto network = draft.find<Network>(id)) networks.push_back(network);
  }
  return networks;
}

NetworkAddress address_in(const Network& network, uint32_t address) {
  const uint32_t reach = network.spec.ingress ? 32 : network.subnet.prefix_bits;
  return {network.id,
          address,
          static_cast<uint16_t>(reach),
          network.spec.internal,
          network.spec.encrypted,
          network.ipv6_prefix};
}

bool wants_virtual_addresses(const Service& service) {
  return !service.spec.endpoint || service.spec.endpoint->mode != kRoundRobinMode;
}

// A service that found a network full gets its address there before its next task does.
void add_services_without_address(const Draft& draft, const std::vector<Ref<Task>>& tasks,
                                  std::vector<Ref<Service>>& services) {
  for (const Ref<Task>& task : tasks) {
    const Ref<Service> service = draft.service(task->service_id);
    const bool lacks_one = service && wants_virtual_addresses(*service) &&
                           service->endpoint.virtual_addresses.size() <
                               existing_networks(draft, *service->spec.task).size();
    if (lacks_one &&
        std::ranges::none_of(services, [&](const auto& one) { return one->id == service->id; }))
      services.push_back(service);
  }
}

uint32_t highest_in_use(const Draft& draft, const Network& network) {
  const auto used = draft.base().addresses().find(network.id);
  return used == draft.base().addresses().end() ? 0 : used->second.rbegin()->first;
}

}  // namespace

void Allocator::run(Draft& draft, Prng& prng, WallTime wall) {
  // The draft itself may raise the level, which then counts from the next change on.
  const auto cluster = draft.base().cluster();
  if (!cluster || cluster->feature_level < Network::kSince) return;
  std::vector<Ref<Node>> nodes;
  std::vector<Ref<Service>> services;
  std::vector<Ref<Task>> tasks;
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Node>) {
      if (altered.after) nodes.push_back(altered.after);
    } else if constexpr (std::is_same_v<T, Service>) {
      if (altered.after) services.push_back(altered.after);
    } else if constexpr (std::is_same_v<T, Task>) {
      if (altered.after && needs_address(*altered.after)) tasks.push_back(altered.after);
    }
  });
  if (!std::exchange(has_seen_all_, true)) {
    nodes = draft.nodes();
    services = draft.services();
  }
  add_services_without_address(draft, tasks, services);
  std::erase_if(nodes, [](const Ref<Node>& node) { return node->network_address.address != 0; });
  const Ref<Network> ingress = ingress_of(draft, prng);
  if (nodes.empty() && services.empty() && tasks.empty()) return;

  AddressBook book(draft);
  for (const Ref<Node>& node : nodes) {
    const auto address = give_address(draft, book, *ingress);
    if (!address) continue;  // its tasks then reach none on other nodes
    Node reachable = *node;
    reachable.network_address = address_in(*ingress, *address);
    draft.put(std::move(reachable));
  }
  for (const Ref<Service>& service : services) {
    ServiceEndpoint endpoint = endpoint_for(draft, book, *service);
    if (endpoint == service->endpoint) continue;
    Service reachable = *service;
    reachable.endpoint = std::move(endpoint);
    draft.put(std::move(reachable));
  }
  GivenPorts given;
  for (const Ref<Task>& task : tasks) {
    Task reachable = *task;
    if (!choose_host_ports(draft, given, reachable)) {
      pend(draft, *task, "no host-mode port left on the node", wall);
      continue;
    }
    const Ref<Network> full = give_addresses(draft, book, ingress, reachable);
    if (full)
      pend(draft, *task, "no address left in network " + full->spec.name, wall);
    else
      draft.put(std::move(reachable));
  }
}

// A service keeps what it has. In a network without a free address, clients find its tasks by name.
ServiceEndpoint Allocator::endpoint_for(const Draft& draft, AddressBook& book,
                                        const Service& service) {
  ServiceEndpoint endpoint{{}, choose_ports(draft, service)};
  if (!wants_virtual_addresses(service)) return endpoint;
  for (const Ref<Network>& network : existing_networks(draft, *service.spec.task)) {
    const auto& before = service.endpoint.virtual_addresses;
    const auto kept = std::ranges::find(before, network->id, &NetworkAddress::network);
    if (kept != before.end()) {
      endpoint.virtual_addresses.push_back(*kept);
    } else if (const auto address = give_address(draft, book, *network)) {
      endpoint.virtual_addresses.push_back(address_in(*network, *address));
    }
  }
  return endpoint;
}

// Returns the network that has none left, if there is one.
Ref<Network> Allocator::give_addresses(const Draft& draft, AddressBook& book,
                                       const Ref<Network>& ingress, Task& task) {
  std::vector<Ref<Network>> networks = existing_networks(draft, *task.spec);
  // Published ports reach the task there.
  networks.push_back(ingress);
  for (const Ref<Network>& network : networks) {
    const auto address = give_address(draft, book, *network);
    if (!address) return network;
    task.addresses.push_back(address_in(*network, *address));
  }
  return nullptr;
}

std::optional<uint32_t> Allocator::give_address(const Draft& draft, AddressBook& book,
                                                const Network& network) {
  uint32_t& last =
      last_given_.try_emplace(network.id, highest_in_use(draft, network)).first->second;
  const auto address = book.take(network, last);
  if (address) last = *address;
  return address;
}

}  // namespace es::allocator
