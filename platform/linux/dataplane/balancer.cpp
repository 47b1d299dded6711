#include "platform/linux/dataplane/balancer.h"

#include <algorithm>
#include <iterator>
#include <variant>

#include "platform/linux/dataplane/firewall.h"
#include "platform/linux/dataplane/nftables/nft_set.h"
#include "platform/linux/dataplane/nftables/nftables.h"

namespace es::dataplane {

namespace {

constexpr uint32_t kTargetsPerMessage = 1'000;
constexpr Duration kDrainTime = seconds(2);  // as in Docker Swarm
// Without another task, the service is down until the next one runs.
constexpr Duration kLastDrainTime = milliseconds(300);

std::string text_of(const PublishedPort& port) {
  return std::to_string(port.published) + "/" + std::string(to_string(port.protocol));
}

std::string key_of_echo(const std::pair<uint32_t, uint32_t>& echo) {
  return IpAddress(echo.first).bytes() + IpAddress(echo.second).bytes();
}

}  // namespace

void Balancer::Door::add(const NetworkAddress& task, uint16_t to_port) {
  targets.push_back({task.address, to_port, task.ipv6_prefix != 0});
  if (task.ipv6_prefix != 0) ipv6_prefix = task.ipv6_prefix;  // all are in the same network
}

bool Balancer::Door::has(Family family) const {
  return family == Family::kIpv4 ||
         (only_at.prefix_bits == 0 && std::ranges::any_of(targets, &Target::has_ipv6));
}

bool Balancer::Door::stays_as(const Door& next, Family family) const {
  return has(family) && next.has(family) && key(family) == next.key(family) &&
         is_at_localhost == next.is_at_localhost;
}

const char* Balancer::Door::map() const {
  return virtual_address != 0 ? kVirtualAddresses : kPublishedPorts;
}

std::string Balancer::Door::key(Family family) const {
  if (virtual_address != 0) return ip_address(family, virtual_address, ipv6_prefix).bytes();
  return nft::protocol_bytes(port.first) + nft::port_bytes(static_cast<uint16_t>(port.second));
}

bool Balancer::Door::takes_datagrams() const {
  return virtual_address != 0 || port.first == PortProtocol::kUdp;
}

bool Balancer::Rules::has(Family family, const Echo& echo) const {
  const bool has_family =
      std::ranges::any_of(doors, [&](const Door& door) { return door.has(family); });
  return has_family && std::ranges::binary_search(echoes, echo);
}

void Balancer::note(const std::vector<wire::NetworkFact>& facts,
                    const std::vector<wire::FactId>& removed) {
  for (const wire::FactId fact : removed) changed_.insert(known_.service_of(fact));
  for (const wire::NetworkFact& fact : facts) {
    if (const auto* service = std::get_if<wire::ServiceEntry>(&fact)) changed_.insert(service->id);
    if (const auto* task = std::get_if<wire::Endpoint>(&fact)) changed_.insert(task->service);
  }
  changed_.erase(ServiceId());
}

Duration Balancer::drain_time(TaskId task) const {
  const wire::ServiceEntry* const service =
      known_.service(known_.service_of(wire::FactId{task.bits}));
  const bool gets_connections =
      service != nullptr &&
      (!service->ports.empty() ||
       std::ranges::any_of(service->places, &wire::ServicePlace::virtual_address));
  if (!gets_connections) return {};
  const bool has_others =
      std::ranges::any_of(known_.running_tasks(service->id),
                          [&](const wire::Endpoint* one) { return one->id != task; });
  return has_others ? kDrainTime : kLastDrainTime;
}

void Balancer::forget_rules() {
  for (const auto& [id, rules] : installed_) changed_.insert(id);
  for (auto& [id, rules] : installed_) {
    rules.doors.clear();
    rules.echoes.clear();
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
  std::vector<std::pair<Rules, Rules>> steps;  // before and after
  for (const ServiceId id : changed) {
    Rules after = rules_for(id);
    Rules before = std::exchange(installed_[id], after);
    if (after.doors.empty() && after.ports.empty()) installed_.erase(id);
    steps.emplace_back(std::move(before), std::move(after));
  }
  std::vector<Message> messages;
  for (const auto& [before, after] : steps) remove_old(before, after, messages);
  last_rule_map_ = 0;
  for (const auto& [before, after] : steps) add_new(before, after, messages);
  return messages;
}

void Balancer::release_ports(ServiceId id) {
  const auto installed = installed_.find(id);
  if (installed == installed_.end()) return;
  std::set<PortKey> gone(installed->second.ports.begin(), installed->second.ports.end());
  if (const wire::ServiceEntry* const service = known_.service(id)) {
    for (const PublishedPort& port : service->ports) gone.erase(key_of(port));
  }
  for (const wire::Endpoint* task : known_.running_tasks(id)) {
    for (const PublishedPort& port : task->host_ports) gone.erase(key_of(port));
  }
  for (const PortKey& port : gone) reserved_.release(port);
}

Balancer::Rules Balancer::rules_for(ServiceId id) {
  Rules rules;
  const std::vector<const wire::Endpoint*> tasks = known_.running_tasks(id);
  if (const wire::ServiceEntry* const service = known_.service(id)) {
    for (const wire::ServicePlace& place : service->places) add_virtual(place, tasks, rules);
    for (const PublishedPort& port : service->ports) add_port(port, id, tasks, rules);
  }
  for (const wire::Endpoint* task : tasks) {
    for (const PublishedPort& port : task->host_ports) add_port(port, id, {task}, rules);
  }
  std::ranges::sort(rules.echoes);
  rules.echoes.erase(std::unique(rules.echoes.begin(), rules.echoes.end()), rules.echoes.end());
  rules.echoes.shrink_to_fit();
  return rules;
}

void Balancer::add_virtual(const wire::ServicePlace& place,
                           const std::vector<const wire::Endpoint*>& tasks, Rules& rules) {
  if (place.virtual_address == 0) return;
  Door door;
  door.chain = "to-" + ipv4_text(place.virtual_address);
  door.virtual_address = place.virtual_address;
  for (const wire::Endpoint* task : tasks) {
    for (const NetworkAddress& one : task->addresses) {
      if (one.network != place.network) continue;
      door.add(one, 0);
      rules.echoes.emplace_back(one.address, one.address);
    }
  }
  door.targets.shrink_to_fit();
  if (!door.targets.empty()) rules.doors.push_back(std::move(door));
}

void Balancer::add_port(const PublishedPort& port, ServiceId service,
                        const std::vector<const wire::Endpoint*>& tasks, Rules& rules) {
  const Availability available = reserved_.reserve(key_of(port));
  if (available == Availability::kTaken) {
    refused_[text_of(port)] = service;
    return;
  }
  rules.ports.push_back(key_of(port));
  Door door;
  door.chain =
      "port-" + std::string(to_string(port.protocol)) + "-" + std::to_string(port.published);
  door.port = key_of(port);
  door.is_at_localhost = available == Availability::kFree;
  door.keeps_source = port.keeps_source;
  door.only_at = parse_subnet(port.address).value_or(door.only_at);
  for (const wire::Endpoint* task : tasks) {
    const auto ingress = std::ranges::find_if_not(task->addresses, is_shared);
    if (ingress == task->addresses.end()) continue;
    door.add(*ingress, static_cast<uint16_t>(port.target));
    for (const NetworkAddress& own : task->addresses)
      rules.echoes.emplace_back(own.address, ingress->address);
  }
  door.targets.shrink_to_fit();
  if (!door.targets.empty()) rules.doors.push_back(std::move(door));
}

void Balancer::remove_old(const Rules& before, const Rules& after, std::vector<Message>& messages) {
  for (const Door& door : before.doors) {
    const auto now = std::ranges::find(after.doors, door.chain, &Door::chain);
    for (const Target& target : door.targets) {
      if (!door.takes_datagrams()) break;
      if (now == after.doors.end() || std::ranges::find(now->targets, target) == now->targets.end())
        stale_.tasks.insert(target.address);
    }
    for (const Family family : kFamilies) {
      const bool stays = now != after.doors.end() && door.stays_as(*now, family);
      if (door.has(family) && !stays) close(door, family, messages);
    }
  }
  for (const Family family : kFamilies) {
    for (const Echo& echo : before.echoes) {
      if (!before.has(family, echo) || after.has(family, echo)) continue;
      messages.push_back(
          std::move(nft::Elements::remove_from(family, kEchoes).put(key_of_echo(echo))).take());
    }
  }
}

void Balancer::add_new(const Rules& before, const Rules& after, std::vector<Message>& messages) {
  for (const Door& door : after.doors) {
    const auto old = std::ranges::find(before.doors, door.chain, &Door::chain);
    const bool is_new = old == before.doors.end();
    if (!is_new && *old == door) continue;
    for (const Family family : kFamilies) {
      if (!door.has(family)) continue;
      if (is_new || !old->stays_as(door, family)) open(door, family, messages);
      replace_rule(door, family, messages);
    }
    if (is_new && door.virtual_address == 0 && door.takes_datagrams())
      stale_.ports.insert(static_cast<uint16_t>(door.port.second));
  }
  for (const Family family : kFamilies) {
    for (const Echo& echo : after.echoes) {
      if (!after.has(family, echo) || before.has(family, echo)) continue;
      messages.push_back(
          std::move(nft::Elements::add_to(family, kEchoes).put(key_of_echo(echo))).take());
    }
  }
}

void Balancer::open(const Door& door, Family family, std::vector<Message>& messages) {
  messages.push_back(nft::new_chain(family, door.chain));
  const auto lead_in = [&](const char* map) {
    messages.push_back(
        std::move(nft::Elements::add_to(family, map).put_chain(door.key(family), door.chain))
            .take());
  };
  lead_in(door.map());
  if (door.is_at_localhost) lead_in(kPortsAtLocalhost);
}

// Established connections keep their targets.
void Balancer::replace_rule(const Door& door, Family family, std::vector<Message>& messages) {
  messages.push_back(nft::delete_rules(family, door.chain));
  const nft::RuleMap targets = add_targets(door, family, messages);
  nft::Rule rule(family, door.chain);
  if (door.only_at.prefix_bits != 0) rule.to_range(door.only_at);
  if (targets.has_ports) rule.set_mark(kPublishedMark | (door.keeps_source ? kKeepsSourceMark : 0));
  messages.push_back(std::move(rule.send_to_next(targets)).take());
}

nft::RuleMap Balancer::add_targets(const Door& door, Family family,
                                   std::vector<Message>& messages) {
  const bool has_ports = door.virtual_address == 0;
  std::vector<std::string> targets;
  Hash64 digest;
  for (const Target& target : door.targets) {
    if (family == Family::kIpv6 && !target.has_ipv6) continue;
    targets.push_back(ip_address(family, target.address, door.ipv6_prefix).bytes() +
                      (has_ports ? nft::port_bytes(target.port) : std::string()));
    digest.add(targets.back());
  }
  const nft::RuleMap map{++last_rule_map_, static_cast<uint32_t>(targets.size()), has_ports,
                         digest.value()};
  messages.push_back(nft::new_rule_map(
      family, has_ports ? nft::kNumberToTarget : nft::kNumberToAddress, map.number, map.size));
  // The kernel begins with the first one after each change. It must not always be the same task,
  // and not the same on all nodes.
  const uint32_t start = first_target_++;
  for (uint32_t first = 0; first < map.size; first += kTargetsPerMessage) {
    nft::Elements elements = nft::Elements::add_to(family, nft::kRuleMap, map.number);
    for (uint32_t i = first; i < std::min(map.size, first + kTargetsPerMessage); ++i)
      elements.put(nft::number_bytes(i), targets[(start + i) % map.size]);
    messages.push_back(std::move(elements).take());
  }
  return map;
}

void Balancer::close(const Door& door, Family family, std::vector<Message>& messages) {
  const auto remove_from = [&](const char* map) {
    messages.push_back(
        std::move(nft::Elements::remove_from(family, map).put(door.key(family))).take());
  };
  remove_from(door.map());
  if (door.is_at_localhost) remove_from(kPortsAtLocalhost);
  messages.push_back(nft::delete_rules(family, door.chain));
  messages.push_back(nft::delete_chain(family, door.chain));
}

}  // namespace es::dataplane
