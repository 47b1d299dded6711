#include "platform/linux/dataplane/balancer.h"

#include <netinet/in.h>

#include <algorithm>
#include <iterator>
#include <variant>

#include "core/base/text.h"
#include "platform/linux/dataplane/nftables/nft_set.h"

namespace es::dataplane {

namespace {

// The list of elements is one netlink attribute, which must stay below 64 KiB.
constexpr uint32_t kMaxBackendsPerMessage = 1'000;
// As in Docker Swarm. Must exceed the time in which all nodes update their rules.
constexpr Duration kDrainGracePeriod = seconds(2);
// Shorter, because without another task the service is down until the next one runs.
constexpr Duration kLastTaskDrainGracePeriod = milliseconds(300);

std::string text_of(const PublishedPort& port) {
  return std::to_string(port.published) + "/" + std::string(to_string(port.protocol));
}

std::string hairpin_key(const std::pair<uint32_t, uint32_t>& hairpin) {
  return IpAddress(hairpin.first).bytes() + IpAddress(hairpin.second).bytes();
}

std::string port_key(const PortKey& port) {
  return nft::protocol_bytes(port.first) + nft::port_bytes(static_cast<uint16_t>(port.second));
}

std::string target_key(const std::pair<IpAddress, PortKey>& target) {
  return target.first.bytes() + port_key(target.second);
}

}  // namespace

void Balancer::Frontend::add(const NetworkAddress& task, uint16_t target_port) {
  backends.push_back({task.address, target_port, task.ipv6_prefix != 0, task.address});
  if (task.ipv6_prefix != 0) ipv6_prefix = task.ipv6_prefix;  // all are in the same network
}

bool Balancer::Frontend::has(Family family) const {
  return family == Family::kIpv4 ||
         (host_ranges.empty() && std::ranges::any_of(backends, &Backend::has_ipv6));
}

bool Balancer::Frontend::has_same_elements(const Frontend& next, Family family) const {
  return has(family) && next.has(family) && key(family) == next.key(family) &&
         is_at_localhost == next.is_at_localhost;
}

const char* Balancer::Frontend::map() const { return vip != 0 ? kVipMap : kPublishedPortMap; }

std::string Balancer::Frontend::key(Family family) const {
  return vip != 0 ? ip_address(family, vip, ipv6_prefix).bytes() : port_key(port);
}

bool Balancer::Frontend::accepts_udp() const {
  return vip != 0 ? !is_tcp_only : port.first == PortProtocol::kUdp;
}

bool Balancer::ServiceRules::has(Family family, const Hairpin& hairpin) const {
  const bool has_family = std::ranges::any_of(
      frontends, [&](const Frontend& frontend) { return frontend.has(family); });
  return has_family && std::ranges::binary_search(hairpins, hairpin);
}

void Balancer::mark_changed(const std::vector<wire::NetworkState>& state,
                            const std::vector<wire::NetworkStateId>& removed) {
  for (const wire::NetworkStateId state_id : removed) changed_.insert(names_.service_of(state_id));
  for (const wire::NetworkState& item : state) {
    if (const auto* service = std::get_if<wire::ServiceEntry>(&item)) changed_.insert(service->id);
    if (const auto* task = std::get_if<wire::Endpoint>(&item)) changed_.insert(task->service);
    const auto* node = std::get_if<wire::PeerRecord>(&item);
    if (node == nullptr || !node->is_self || std::exchange(self_, node->id) == node->id) continue;
    for (const wire::Endpoint* own : names_.tasks_on(self_)) changed_.insert(own->service);
  }
  changed_.erase(ServiceId());
}

Duration Balancer::drain_time(TaskId task) const {
  const wire::ServiceEntry* const service =
      names_.service(names_.service_of(wire::NetworkStateId{task.bits}));
  const bool gets_connections =
      service != nullptr &&
      (!service->ports.empty() || std::ranges::any_of(service->vips, &wire::ServiceVip::address));
  if (!gets_connections) return {};
  const bool has_others =
      std::ranges::any_of(names_.running_tasks(service->id),
                          [&](const wire::Endpoint* one) { return one->id != task; });
  return has_others ? kDrainGracePeriod : kLastTaskDrainGracePeriod;
}

void Balancer::forget_rules() {
  for (auto& [id, rules] : installed_) {
    changed_.insert(id);
    rules.frontends.clear();
    rules.hairpins.clear();
    rules.targets.clear();
  }
}

void Balancer::retry() {
  for (const auto& [port, service] : refused_) changed_.insert(service);
}

std::vector<Message> Balancer::changes() {
  const std::set<ServiceId> changed = std::exchange(changed_, {});
  std::erase_if(refused_, [&](const auto& port) { return changed.contains(port.second); });
  // A port may move from one service to another.
  for (const ServiceId id : changed) release_ports(id);
  std::vector<std::pair<ServiceRules, ServiceRules>> steps;  // before and after
  for (const ServiceId id : changed) {
    ServiceRules after = rules_for(id);
    ServiceRules before = std::exchange(installed_[id], after);
    if (after.frontends.empty() && after.ports.empty() && after.targets.empty())
      installed_.erase(id);
    steps.emplace_back(std::move(before), std::move(after));
  }
  std::vector<Message> messages;
  for (const auto& [before, after] : steps) remove_old(before, after, messages);
  last_map_id_ = 0;
  for (const auto& [before, after] : steps) add_new(before, after, messages);
  return messages;
}

void Balancer::release_ports(ServiceId id) {
  const auto installed = installed_.find(id);
  if (installed == installed_.end()) return;
  std::set<PortKey> gone(installed->second.ports.begin(), installed->second.ports.end());
  if (const wire::ServiceEntry* const service = names_.service(id)) {
    for (const PublishedPort& port : service->ports) gone.erase(key_of(port));
  }
  for (const wire::Endpoint* task : names_.tasks_of(id)) {
    if (!task->may_get_traffic()) continue;
    for (const PublishedPort& port : task->host_ports) gone.erase(key_of(port));
  }
  for (const PortKey& port : gone) reserved_.release(port);
}

Balancer::ServiceRules Balancer::rules_for(ServiceId id) {
  ServiceRules rules;
  const std::vector<const wire::Endpoint*> tasks = names_.running_tasks(id);
  if (const wire::ServiceEntry* const service = names_.service(id)) {
    for (const wire::ServiceVip& service_vip : service->vips) add_vip(service_vip, tasks, rules);
    for (const PublishedPort& port : service->ports) add_port(port, id, tasks, rules);
    add_own_ingress_addresses(*service, rules);
    rules.targets = targets_of(*service);
  }
  for (const wire::Endpoint* task : names_.tasks_of(id)) {  // each is the only one behind its ports
    if (!task->may_get_traffic()) continue;
    for (const PublishedPort& port : task->host_ports) add_port(port, id, {task}, rules);
  }
  std::ranges::sort(rules.hairpins);
  rules.hairpins.erase(std::ranges::unique(rules.hairpins).begin(), rules.hairpins.end());
  rules.hairpins.shrink_to_fit();
  return rules;
}

void Balancer::set_default_source(TaskId task, uint32_t address) {
  if (address != 0)
    default_sources_[task] = address;
  else if (default_sources_.erase(task) == 0)
    return;
  if (const wire::Endpoint* const known = names_.task(task)) changed_.insert(known->service);
}

// A program may listen only at the address of its host name, which is the first one of its task. Only the
// task's own node is sure to have a route to that. Most UDP servers reply from their default source,
// whichever address was asked.
uint32_t Balancer::address_of(const wire::Endpoint& task, const NetworkAddress& ingress,
                              PortProtocol protocol) const {
  const auto source = default_sources_.find(task.id);
  const bool replies_from_ingress = protocol != PortProtocol::kTcp &&
                                    source != default_sources_.end() &&
                                    source->second == ingress.address;
  return task.node != self_ || replies_from_ingress ? ingress.address
                                                    : task.addresses.front().address;
}

// Leads the connections that other nodes pass on to address_of().
void Balancer::add_own_ingress_addresses(const wire::ServiceEntry& service,
                                         ServiceRules& rules) const {
  if (service.ports.empty()) return;
  for (const wire::Endpoint* task : names_.tasks_of(service.id)) {
    const auto ingress = std::ranges::find_if_not(task->addresses, is_shared);
    if (ingress == task->addresses.end()) continue;
    const uint32_t address = address_of(*task, *ingress, PortProtocol::kTcp);
    if (address == ingress->address) continue;
    Frontend& frontend = rules.frontends.emplace_back();
    frontend.chain = "to-" + ipv4_text(ingress->address);
    frontend.vip = ingress->address;
    frontend.is_tcp_only = address_of(*task, *ingress, PortProtocol::kUdp) != address;
    frontend.backends = {{address, 0, false, address}};
  }
}

// Includes tasks that start or stop, because other nodes learn of this earlier or later than this
// one. Also includes ports that this node cannot publish itself.
std::vector<Balancer::Target> Balancer::targets_of(const wire::ServiceEntry& service) const {
  std::set<Target> targets;
  for (const wire::Endpoint* task : names_.tasks_of(service.id)) {
    const auto ingress = std::ranges::find_if_not(task->addresses, is_shared);
    if (task->node != self_ || ingress == task->addresses.end()) continue;
    for (const IpAddress& address : addresses_of(*ingress)) {
      for (const PublishedPort& port : service.ports)
        targets.emplace(address, PortKey(port.protocol, port.target));
    }
    for (const PublishedPort& port : service.ports)
      targets.emplace(address_of(*task, *ingress, port.protocol),
                      PortKey(port.protocol, port.target));
  }
  return {targets.begin(), targets.end()};
}

void Balancer::add_vip(const wire::ServiceVip& service_vip,
                       const std::vector<const wire::Endpoint*>& tasks, ServiceRules& rules) {
  if (service_vip.address == 0) return;
  Frontend frontend;
  frontend.chain = "to-" + ipv4_text(service_vip.address);
  frontend.vip = service_vip.address;
  frontend.is_static_source = service_vip.is_source;
  for (const wire::Endpoint* task : tasks) {
    for (const NetworkAddress& one : task->addresses) {
      if (one.network != service_vip.network) continue;
      frontend.add(one, 0);
      rules.hairpins.emplace_back(one.address, one.address);
    }
  }
  frontend.backends.shrink_to_fit();
  if (!frontend.backends.empty()) rules.frontends.push_back(std::move(frontend));
}

void Balancer::add_port(const PublishedPort& port, ServiceId service,
                        const std::vector<const wire::Endpoint*>& tasks, ServiceRules& rules) {
  const Availability available = reserved_.reserve(key_of(port));
  if (available == Availability::kTaken) {
    refused_[text_of(port)] = service;
    return;
  }
  rules.ports.push_back(key_of(port));
  Frontend frontend;
  frontend.chain =
      "port-" + std::string(to_string(port.protocol)) + "-" + std::to_string(port.published);
  frontend.port = key_of(port);
  frontend.is_at_localhost = available == Availability::kFree;
  frontend.keeps_source =
      port.keeps_source && std::ranges::none_of(tasks, &wire::Endpoint::needs_masquerade);
  for (const std::string_view text : split_nonempty(port.address, ',')) {
    if (const auto range = parse_subnet(text)) frontend.host_ranges.push_back(*range);
  }
  if (std::ranges::count(frontend.host_ranges, 0u, &Subnet::prefix_bits) > 0)
    frontend.host_ranges.clear();
  for (const wire::Endpoint* task : tasks) {
    const auto ingress = std::ranges::find_if_not(task->addresses, is_shared);
    if (ingress == task->addresses.end()) continue;
    frontend.add(*ingress, static_cast<uint16_t>(port.target));
    uint32_t& ipv4_address = frontend.backends.back().ipv4_address;
    ipv4_address = address_of(*task, *ingress, port.protocol);
    for (const NetworkAddress& own : task->addresses) {
      rules.hairpins.emplace_back(own.address, ingress->address);
      rules.hairpins.emplace_back(own.address, ipv4_address);
    }
  }
  frontend.backends.shrink_to_fit();
  reserved_.set_backends(frontend.port, !frontend.backends.empty(), frontend.has(Family::kIpv6));
  if (!frontend.backends.empty()) rules.frontends.push_back(std::move(frontend));
}

void Balancer::remove_old(const ServiceRules& before, const ServiceRules& after,
                          std::vector<Message>& messages) {
  for (const Frontend& frontend : before.frontends) {
    const auto now = std::ranges::find(after.frontends, frontend.chain, &Frontend::chain);
    for (const Backend& backend : frontend.backends) {
      if (!frontend.accepts_udp()) break;
      if (now != after.frontends.end() && std::ranges::count(now->backends, backend) > 0) continue;
      stale_.backends.insert({backend.address, backend.ipv4_address});
      // A peer that goes on sending to the static address would never reach the next task.
      if (frontend.is_static_source) stale_.static_sources.insert(frontend.vip);
    }
    for (const Family family : kFamilies) {
      const bool stays = now != after.frontends.end() && frontend.has_same_elements(*now, family);
      if (frontend.has(family) && !stays) remove_frontend(frontend, family, messages);
    }
  }
  for (const Target& target : before.targets) {
    if (std::ranges::binary_search(after.targets, target)) continue;
    messages.push_back(
        nft::remove_element(target.first.family, kTargetPortSet, target_key(target)));
  }
  for (const Family family : kFamilies) {
    for (const Hairpin& hairpin : before.hairpins) {
      if (!before.has(family, hairpin) || after.has(family, hairpin)) continue;
      messages.push_back(nft::remove_element(family, kHairpinSet, hairpin_key(hairpin)));
    }
  }
}

void Balancer::add_new(const ServiceRules& before, const ServiceRules& after,
                       std::vector<Message>& messages) {
  for (const Frontend& frontend : after.frontends) {
    const auto old = std::ranges::find(before.frontends, frontend.chain, &Frontend::chain);
    const bool is_new = old == before.frontends.end();
    if (!is_new && *old == frontend) continue;
    for (const Family family : kFamilies) {
      if (!frontend.has(family)) continue;
      if (is_new || !old->has_same_elements(frontend, family))
        add_frontend(frontend, family, messages);
      replace_rule(frontend, family, messages);
    }
    if (is_new && frontend.vip == 0 && frontend.accepts_udp())
      stale_.ports.insert(static_cast<uint16_t>(frontend.port.second));
  }
  for (const Target& target : after.targets) {
    if (std::ranges::binary_search(before.targets, target)) continue;
    messages.push_back(nft::add_element(target.first.family, kTargetPortSet, target_key(target)));
  }
  for (const Family family : kFamilies) {
    for (const Hairpin& hairpin : after.hairpins) {
      if (!after.has(family, hairpin) || before.has(family, hairpin)) continue;
      messages.push_back(nft::add_element(family, kHairpinSet, hairpin_key(hairpin)));
    }
  }
}

void Balancer::add_frontend(const Frontend& frontend, Family family,
                            std::vector<Message>& messages) {
  messages.push_back(nft::new_chain(family, frontend.chain));
  const std::string key = frontend.key(family);
  messages.push_back(nft::add_element(family, frontend.map(), key, frontend.chain));
  if (frontend.is_at_localhost)
    messages.push_back(nft::add_element(family, kLocalhostPortMap, key, frontend.chain));
}

// Established connections keep their backends.
void Balancer::replace_rule(const Frontend& frontend, Family family,
                            std::vector<Message>& messages) {
  messages.push_back(nft::flush_chain(family, frontend.chain));
  for (size_t i = 0; i < std::max<size_t>(frontend.host_ranges.size(), 1); ++i) {
    const nft::AnonymousMap backends = add_backends(frontend, family, messages);
    nft::Rule rule(family, frontend.chain);
    if (!frontend.host_ranges.empty()) rule.daddr(frontend.host_ranges[i]);
    if (frontend.is_tcp_only) rule.l4proto(IPPROTO_TCP);
    if (backends.has_ports)
      rule.ct_mark_set_bits(kPublishedMark | (frontend.keeps_source ? kKeepsSourceMark : 0));
    messages.push_back(rule.dnat_round_robin(backends).take());
  }
}

nft::AnonymousMap Balancer::add_backends(const Frontend& frontend, Family family,
                                         std::vector<Message>& messages) {
  const bool has_ports = frontend.vip == 0;
  std::vector<std::string> backends;
  Hash64 digest;
  for (const Backend& backend : frontend.backends) {
    if (family == Family::kIpv6 && !backend.has_ipv6) continue;
    const uint32_t address = family == Family::kIpv6 ? backend.address : backend.ipv4_address;
    backends.push_back(ip_address(family, address, frontend.ipv6_prefix).bytes() +
                       (has_ports ? nft::port_bytes(backend.port) : std::string()));
    digest.add(backends.back());
  }
  const nft::AnonymousMap map{++last_map_id_, static_cast<uint32_t>(backends.size()), has_ports,
                              digest.value()};
  messages.push_back(nft::new_anonymous_map(
      family, has_ports ? nft::kNumberToAddressAndPort : nft::kNumberToAddress, map.id, map.size));
  // numgen restarts at 0 after each change. Rotate the backends, so that the first connection does
  // not always go to the same task, on all nodes.
  std::ranges::rotate(backends, backends.begin() + first_backend_++ % map.size);
  for (uint32_t first = 0; first < map.size; first += kMaxBackendsPerMessage) {
    const std::span part(&backends[first], std::min(map.size - first, kMaxBackendsPerMessage));
    messages.push_back(nft::fill_anonymous_map(family, map.id, first, part));
  }
  return map;
}

void Balancer::remove_frontend(const Frontend& frontend, Family family,
                               std::vector<Message>& messages) {
  messages.push_back(nft::remove_element(family, frontend.map(), frontend.key(family)));
  if (frontend.is_at_localhost)
    messages.push_back(nft::remove_element(family, kLocalhostPortMap, frontend.key(family)));
  messages.push_back(nft::flush_chain(family, frontend.chain));
  messages.push_back(nft::delete_chain(family, frontend.chain));
}

std::vector<std::string> Balancer::take_newly_refused_ports() {
  std::erase_if(taken_refused_, [&](const std::string& port) { return !refused_.contains(port); });
  std::vector<std::string> ports;
  for (const auto& [port, service] : refused_) {
    if (taken_refused_.insert(port).second) ports.push_back(port);
  }
  return ports;
}

}  // namespace es::dataplane
