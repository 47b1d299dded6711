#include "core/dns/name_table.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/model/container_name.h"

namespace es::dns {

namespace {

constexpr std::string_view kTasksPrefix = "tasks.";
constexpr std::string_view kInAddrArpa = ".in-addr.arpa";
constexpr std::string_view kIp6Arpa = ".ip6.arpa";
constexpr int kShortIdLength = 12;

bool may_be_cluster_name(std::string_view name) {
  return name.find('.') == std::string_view::npos || name.starts_with(kTasksPrefix) ||
         TaskId::parse(name.substr(name.rfind('.') + 1)).has_value();
}

// The address in a PTR query.
struct ReverseQuery {
  uint32_t address;
  uint64_t ipv6_prefix;  // 0: it is an IPv4 address
};

// A digit for each 4 bits, the last one first: "1.0.0.…0.0.d.f.ip6.arpa". RFC 3596 §2.5
std::optional<ReverseQuery> parse_ip6_arpa(std::string_view digits) {
  constexpr size_t kDigits = 32;
  if (digits.size() != 2 * kDigits - 1) return std::nullopt;
  uint64_t halves[2] = {};  // the first one is the last of the address
  for (size_t i = 0; i < kDigits; ++i) {
    constexpr std::string_view kHex = "0123456789abcdef";
    const size_t digit = kHex.find(digits[2 * i]);
    if (digit == kHex.npos || (i + 1 < kDigits && digits[2 * i + 1] != '.')) return std::nullopt;
    halves[i / 16] |= uint64_t{digit} << (4 * (i % 16));
  }
  if (halves[0] >> 32 != 0 || halves[1] == 0) return std::nullopt;
  return ReverseQuery{static_cast<uint32_t>(halves[0]), halves[1]};
}

// "4.3.2.1.in-addr.arpa" is 1.2.3.4. RFC 1035 §3.5
std::optional<ReverseQuery> parse_reverse_name(std::string_view name) {
  if (name.ends_with(kIp6Arpa))
    return parse_ip6_arpa(name.substr(0, name.size() - kIp6Arpa.size()));
  if (!name.ends_with(kInAddrArpa)) return std::nullopt;
  name.remove_suffix(kInAddrArpa.size());
  const auto found = parse_ipv4(name);
  if (!found) return std::nullopt;
  const uint32_t address =
      *found << 24 | (*found & 0xff00) << 8 | (*found >> 8 & 0xff00) | *found >> 24;
  return ReverseQuery{address, 0};
}

const NetworkAddress* address_in(const std::vector<NetworkAddress>& addresses, NetworkId network) {
  const auto found = std::ranges::find(addresses, network, &NetworkAddress::network);
  return found == addresses.end() ? nullptr : &*found;
}

// The endpoint's address in the first network that it shares with `attachments`; null: none.
const NetworkAddress* common_address(const wire::Endpoint& endpoint,
                                     const std::vector<NetworkAddress>& attachments) {
  for (const NetworkAddress& attachment : attachments) {
    const auto* found = address_in(endpoint.addresses, attachment.network);
    if (found != nullptr && is_shared(*found)) return found;
  }
  return nullptr;
}

}  // namespace

std::vector<wire::Endpoint> NameTable::update(const std::vector<wire::NetworkState>& state,
                                              const std::vector<wire::NetworkStateId>& removed,
                                              wire::NetworkStateScope scope) {
  is_ready_ = scope != wire::NetworkStateScope::kDnsOnly;
  // An address may have moved from one task to another.
  for (const wire::NetworkStateId state_id : removed) remove(state_id);
  for (const wire::NetworkState& item : state) {
    std::visit([this](const auto& one) { add(one); }, item);
  }
  return std::exchange(replaced_, {});
}

std::vector<wire::NetworkState> NameTable::state() const {
  std::vector<wire::NetworkState> all;
  for (const auto& [id, range] : ranges_) all.emplace_back(range);
  for (const auto& [id, entry] : services_) all.emplace_back(entry);
  for (const auto& endpoint : endpoints_) all.emplace_back(*endpoint);
  return all;
}

void NameTable::add(wire::ServiceEntry entry) {
  remove(wire::NetworkStateId{entry.id.bits});
  for (const wire::ServiceVip& vip : entry.vips) {
    names_.insert({vip.network, lowered(entry.name), entry.id});
    for (const std::string& alias : vip.aliases)
      names_.insert({vip.network, lowered(alias), entry.id});
  }
  const ServiceId id = entry.id;
  services_.insert_or_assign(id, std::move(entry));
}

void NameTable::add(const wire::Endpoint& endpoint) {
  remove(wire::NetworkStateId{endpoint.id.bits});
  const wire::Endpoint* const added =
      endpoints_.insert(lower_bound_of(endpoint.id), std::make_unique<wire::Endpoint>(endpoint))
          ->get();
  for (const NetworkAddress& one : added->addresses) {
    const auto position = owner_of(one.address);
    if (position != owners_.end() && position->first == one.address)
      position->second = added;
    else
      owners_.insert(position, {one.address, added});
  }
  ipv6_task_count_ += std::ranges::any_of(added->addresses, &NetworkAddress::ipv6_prefix) ? 1 : 0;
  if (!added->hostname.empty()) hostnames_.emplace(added->hostname, added->id);
  auto& tasks = tasks_[added->service];
  tasks.reserve(tasks.size() + 1);  // no more: there may be many services
  tasks.insert(std::ranges::lower_bound(tasks, added->id, {}, &wire::Endpoint::id), added);
}

void NameTable::remove(wire::NetworkStateId state_id) {
  ranges_.erase(NetworkId{state_id.bits});
  lost_nodes_.erase(NodeId{state_id.bits});
  answering_nodes_.erase(NodeId{state_id.bits});
  if (const wire::Endpoint* const endpoint = task(TaskId{state_id.bits})) {
    const auto tasks = tasks_.find(endpoint->service);
    std::erase(tasks->second, endpoint);
    if (tasks->second.empty()) tasks_.erase(tasks);
    for (const NetworkAddress& one : endpoint->addresses) {
      const auto owner = owner_of(one.address);
      if (owner != owners_.end() && *owner == Owner(one.address, endpoint)) owners_.erase(owner);
    }
    ipv6_task_count_ -=
        std::ranges::any_of(endpoint->addresses, &NetworkAddress::ipv6_prefix) ? 1 : 0;
    hostnames_.erase({endpoint->hostname, endpoint->id});
    replaced_.push_back(*endpoint);
    endpoints_.erase(lower_bound_of(endpoint->id));
  }
  if (const auto service = services_.extract(ServiceId{state_id.bits})) {
    for (const wire::ServiceVip& vip : service.mapped().vips) {
      names_.erase({vip.network, lowered(service.mapped().name), service.key()});
      for (const std::string& alias : vip.aliases)
        names_.erase({vip.network, lowered(alias), service.key()});
    }
  }
}

bool NameTable::has_task_at(uint32_t address) const {
  return std::ranges::binary_search(owners_, address, {}, &Owner::first);
}

bool NameTable::has_published_ports() const {
  return std::ranges::any_of(services_, [](const auto& one) { return !one.second.ports.empty(); });
}

uint64_t NameTable::ipv6_prefix(NetworkId id) const {
  const auto range = ranges_.find(id);
  return range == ranges_.end() ? 0 : range->second.ipv6_prefix;
}

const wire::ServiceEntry* NameTable::service(ServiceId id) const {
  const auto found = services_.find(id);
  return found == services_.end() ? nullptr : &found->second;
}

NameTable::Endpoints::const_iterator NameTable::lower_bound_of(TaskId id) const {
  return std::ranges::lower_bound(endpoints_, id, {}, &wire::Endpoint::id);
}

const wire::Endpoint* NameTable::task(TaskId id) const {
  const auto found = lower_bound_of(id);
  return found == endpoints_.end() || (*found)->id != id ? nullptr : found->get();
}

std::span<const wire::Endpoint* const> NameTable::tasks_of(ServiceId id) const {
  const auto tasks = tasks_.find(id);
  if (tasks == tasks_.end()) return {};
  return tasks->second;
}

// See running_tasks().
void NameTable::keep_serving(std::vector<const wire::Endpoint*>& tasks) const {
  constexpr int kNoTraffic = 4;
  const auto rank = [&](const wire::Endpoint* task) {
    if (!task->may_get_traffic()) return kNoTraffic;
    if (!lost_nodes_.contains(task->node)) return task->is_running ? 0 : 1;
    return task->is_running ? 2 : answering_nodes_.contains(task->node) ? 3 : kNoTraffic;
  };
  int best = kNoTraffic - 1;
  for (const wire::Endpoint* task : tasks) best = std::min(best, rank(task));
  std::erase_if(tasks, [&](const auto* task) { return rank(task) != best; });
}

// The members of a cluster such as etcd pass their health checks only after they have found each other.
void NameTable::keep_reachable(std::vector<const wire::Endpoint*>& tasks) const {
  std::vector<const wire::Endpoint*> starting = tasks;
  std::erase_if(starting, [&](const wire::Endpoint* task) {
    return !task->is_starting || lost_nodes_.contains(task->node);
  });
  keep_serving(tasks);
  const bool is_lost = tasks.empty() || lost_nodes_.contains(tasks.front()->node);
  if (is_lost && !starting.empty()) tasks = std::move(starting);
}

std::vector<const wire::Endpoint*> NameTable::running_tasks(ServiceId id) const {
  const auto all = tasks_of(id);
  std::vector<const wire::Endpoint*> running(all.begin(), all.end());
  keep_serving(running);
  return running;
}

std::set<ServiceId> NameTable::mark_node(NodeId node, bool is_lost, bool may_answer) {
  const auto mark = [&](std::set<NodeId>& nodes, bool is_in) {
    return is_in ? nodes.insert(node).second : nodes.erase(node) > 0;
  };
  const bool has_new_answer = mark(answering_nodes_, is_lost && may_answer);
  const bool has_changed = mark(lost_nodes_, is_lost) || has_new_answer;
  std::set<ServiceId> services;
  if (!has_changed) return services;
  for (const wire::Endpoint* task : tasks_on(node)) services.insert(task->service);
  return services;
}

std::vector<const wire::Endpoint*> NameTable::tasks_on(NodeId node) const {
  std::vector<const wire::Endpoint*> tasks;
  for (const auto& endpoint : endpoints_) {
    if (endpoint->node == node) tasks.push_back(endpoint.get());
  }
  return tasks;
}

// The position of this address in owners_, or where it would be inserted.
std::vector<NameTable::Owner>::iterator NameTable::owner_of(uint32_t address) {
  return std::ranges::lower_bound(owners_, address, {}, &Owner::first);
}

bool NameTable::is_in_stack(ServiceId id, std::string_view stack) const {
  const wire::ServiceEntry* const entry = service(id);
  return stack.empty() || (entry != nullptr && entry->stack == stack);
}

std::vector<ServiceId> NameTable::services_named(Scope scope, std::string_view name) const {
  std::vector<ServiceId> services;
  for (auto one = names_.lower_bound({scope.network, std::string(name), {}});
       one != names_.end() && one->network == scope.network && one->text == name; ++one) {
    if (is_in_stack(one->service, scope.stack)) services.push_back(one->service);
  }
  return services;
}

ServiceId NameTable::service_of(wire::NetworkStateId state_id) const {
  if (services_.contains(ServiceId{state_id.bits})) return ServiceId{state_id.bits};
  const wire::Endpoint* const endpoint = task(TaskId{state_id.bits});
  return endpoint == nullptr ? ServiceId() : endpoint->service;
}

std::optional<std::string> NameTable::respond(TaskId client, std::string_view message,
                                              size_t max_size) {
  if (!is_query(message)) return std::string();
  const auto read = parse_query(message);
  if (const Rcode* rcode = std::get_if<Rcode>(&read)) return error_response(message, *rcode);
  const Query& query = std::get<Query>(read);
  const auto found = resolve(client, query);
  if (!found) return std::nullopt;
  return make_response(message, query, *found, std::max(max_size, query.udp_payload_size));
}

std::optional<Answer> NameTable::resolve(TaskId client, const Query& query) {
  std::optional<Answer> found;
  if (const wire::Endpoint* known = task(client)) found = find(*known, query.name);
  // The daemon has just started, and upstream servers would respond with NXDOMAIN.
  if (!found && !is_ready_ && may_be_cluster_name(query.name))
    return Answer{Rcode::kServFail, {}, {}};
  if (!found) return std::nullopt;
  // NODATA (RFC 2308 §2.2) if the name has no record of the requested type.
  const bool wants_ipv6 = query.type == kTypeAaaa;
  const bool has_address_records =
      wants_ipv6 ? found->ipv6_prefix != 0 : query.type == kTypeA || query.type == kTypeAny;
  if (!has_address_records) found->addresses.clear();
  if (!wants_ipv6) found->ipv6_prefix = 0;
  if (query.type != kTypeAny && query.type != kTypePtr) found->ptr_name.clear();
  return found;
}

std::optional<Answer> NameTable::find(const wire::Endpoint& client, std::string_view name) {
  if (auto found = find_task(client.addresses, name)) return found;
  if (auto found = find_ptr(client.addresses, name)) return found;
  const auto find_in_stack = [&](std::string_view stack) -> std::optional<Answer> {
    for (const Finder finder :
         {&NameTable::find_service, &NameTable::find_container, &NameTable::find_hostname}) {
      if (auto found = find_in_networks(client.addresses, stack, name, finder)) return found;
    }
    return std::nullopt;
  };
  const wire::ServiceEntry* const own = service(client.service);
  if (own != nullptr && !own->stack.empty()) {
    if (auto found = find_in_stack(own->stack)) return found;
  }
  return find_in_stack({});
}

// Looks for "name" in each network, and then for "name.network".
std::optional<Answer> NameTable::find_in_networks(const std::vector<NetworkAddress>& attachments,
                                                  std::string_view stack, std::string_view name,
                                                  Finder finder) {
  for (const NetworkAddress& attachment : attachments) {
    if (auto found = (this->*finder)({attachment.network, stack}, name)) return found;
  }
  for (const NetworkAddress& attachment : attachments) {
    const auto range = ranges_.find(attachment.network);
    if (range == ranges_.end()) continue;
    const std::string suffix = "." + lowered(range->second.name);
    if (!name.ends_with(suffix)) continue;
    if (auto found = (this->*finder)({attachment.network, stack},
                                     name.substr(0, name.size() - suffix.size())))
      return found;
  }
  return std::nullopt;
}

std::optional<Answer> NameTable::find_service(Scope scope, std::string_view name) {
  const NetworkId network = scope.network;
  std::vector<ServiceId> services = services_named(scope, name);
  const bool wants_tasks = services.empty() && name.starts_with(kTasksPrefix);
  if (wants_tasks) services = services_named(scope, name.substr(kTasksPrefix.size()));
  if (services.empty()) return std::nullopt;
  Answer answer;
  answer.ipv6_prefix = ipv6_prefix(network);
  for (const ServiceId service : services) {
    const auto& vips = services_.at(service).vips;
    const auto vip = std::ranges::find(vips, network, &wire::ServiceVip::network);
    if (!wants_tasks && vip->address != 0) {
      answer.addresses.push_back(vip->address);
      continue;
    }
    for (const wire::Endpoint* endpoint : running_tasks(service)) {
      const auto* address = address_in(endpoint->addresses, network);
      if (address != nullptr) answer.addresses.push_back(address->address);
    }
  }
  rotate(answer);
  return answer;
}

std::optional<Answer> NameTable::find_container(Scope scope, std::string_view name) {
  std::vector<const wire::Endpoint*> tasks;
  bool is_first_slot = false;  // whose name exists also without a task
  for (const auto& [id, entry] : services_) {
    const std::string& pattern = entry.container_name;
    if (pattern.empty() || !name.starts_with(cut_at(pattern, '#').first)) continue;
    if (!is_in_stack(id, scope.stack)) continue;
    if (std::ranges::count(entry.vips, scope.network, &wire::ServiceVip::network) == 0) continue;
    is_first_slot = is_first_slot || container_name_in_slot(pattern, 1) == name;
    for (const wire::Endpoint* endpoint : tasks_of(id)) {
      if (container_name_in_slot(pattern, endpoint->slot) == name) tasks.push_back(endpoint);
    }
  }
  if (tasks.empty() && !is_first_slot) return std::nullopt;
  keep_reachable(tasks);
  return answer_with(tasks, scope.network);
}

std::optional<Answer> NameTable::find_hostname(Scope scope, std::string_view name) {
  std::vector<const wire::Endpoint*> tasks;
  for (auto one = hostnames_.lower_bound({name, TaskId()});
       one != hostnames_.end() && one->first == name; ++one) {
    const wire::Endpoint* const endpoint = task(one->second);
    if (!is_in_stack(endpoint->service, scope.stack)) continue;
    const NetworkAddress* const address = address_in(endpoint->addresses, scope.network);
    if (address != nullptr && is_shared(*address)) tasks.push_back(endpoint);
  }
  keep_reachable(tasks);
  if (tasks.empty()) return std::nullopt;
  return answer_with(tasks, scope.network);
}

Answer NameTable::answer_with(const std::vector<const wire::Endpoint*>& tasks, NetworkId network) {
  Answer answer;
  answer.ipv6_prefix = ipv6_prefix(network);
  for (const wire::Endpoint* endpoint : tasks) {
    for (const NetworkAddress& one : endpoint->addresses) {
      if (one.network == network) answer.addresses.push_back(one.address);
    }
  }
  rotate(answer);
  return answer;
}

void NameTable::rotate(Answer& answer) {
  if (answer.addresses.empty()) return;
  const auto first = static_cast<std::ptrdiff_t>(rotation_++ % answer.addresses.size());
  std::rotate(answer.addresses.begin(), answer.addresses.begin() + first, answer.addresses.end());
}

std::optional<Answer> NameTable::find_task(const std::vector<NetworkAddress>& attachments,
                                           std::string_view name) {
  std::string id(name.substr(name.rfind('.') + 1));
  const bool is_short = id.size() == kShortIdLength && id.size() == name.size();
  if (is_short) id.resize(kIdLength, '0');
  const auto first = TaskId::parse(id);
  const auto found = first ? lower_bound_of(*first) : endpoints_.cend();
  if (found == endpoints_.end()) return std::nullopt;
  const wire::Endpoint& endpoint = **found;
  const std::string full_id = endpoint.id.to_string();
  const bool matches =
      is_short ? full_id.starts_with(name) : name == full_id || name == lowered(name_of(endpoint));
  const auto* address = common_address(endpoint, attachments);
  if (!matches || address == nullptr) return std::nullopt;
  Answer answer;
  answer.ipv6_prefix = ipv6_prefix(address->network);
  if (endpoint.may_get_traffic()) answer.addresses.push_back(address->address);
  return answer;
}

std::optional<Answer> NameTable::find_ptr(const std::vector<NetworkAddress>& attachments,
                                          std::string_view name) {
  const auto reversed = parse_reverse_name(name);
  if (!reversed) return std::nullopt;
  const uint32_t address = reversed->address;
  const uint64_t prefix = reversed->ipv6_prefix;
  // Addresses of our subnets are not relayed: no upstream server knows them, and a program may look
  // up each of its clients.
  const auto range = std::ranges::find_if(ranges_, [&](const auto& one) {
    return one.second.subnet.contains(address) && (prefix == 0 || prefix == one.second.ipv6_prefix);
  });
  const auto owner = owner_of(address);
  if (owner != owners_.end() && owner->first == address &&
      (prefix == 0 || range != ranges_.end())) {
    const wire::Endpoint& endpoint = *owner->second;
    if (const NetworkAddress* const common = common_address(endpoint, attachments)) {
      const bool is_attached = range != ranges_.end() && !range->second.is_ingress &&
                               address_in(attachments, range->first) != nullptr;
      return Answer{
          Rcode::kNoError, {}, ptr_name_of(endpoint, is_attached ? range->first : common->network)};
    }
  }
  if (range == ranges_.end()) return std::nullopt;
  for (const auto& [id, entry] : services_) {
    for (const wire::ServiceVip& vip : entry.vips) {
      if (vip.is_source && vip.address == address &&
          address_in(attachments, vip.network) != nullptr)
        return Answer{Rcode::kNoError, {}, entry.name};
    }
  }
  return Answer{Rcode::kNxDomain, {}, {}};
}

std::string NameTable::name_of(const wire::Endpoint& endpoint) const {
  const std::string id = endpoint.id.to_string();
  const auto service = services_.find(endpoint.service);
  if (service == services_.end()) return id;
  const std::string slot =
      endpoint.slot != 0 ? std::to_string(endpoint.slot) : endpoint.node.to_string();
  return service->second.name + "." + slot + "." + id;
}

// "shop-db-1.shop_default", as with Docker. Not every name of a container fits into DNS.
std::string NameTable::ptr_name_of(const wire::Endpoint& endpoint, NetworkId network) const {
  const wire::ServiceEntry* const entry = service(endpoint.service);
  const auto range = ranges_.find(network);
  if (entry == nullptr || entry->container_name.empty() || range == ranges_.end())
    return name_of(endpoint);
  const std::string name =
      container_name_in_slot(entry->container_name, endpoint.slot) + "." + range->second.name;
  return is_encodable_name(name) ? name : name_of(endpoint);
}

}  // namespace es::dns
