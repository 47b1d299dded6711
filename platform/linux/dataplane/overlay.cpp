#include "platform/linux/dataplane/overlay.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "platform/linux/dataplane/return_path.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

constexpr uint32_t kUsualMtu = 1500;
constexpr uint32_t kTunnelHeaders = 50;  // Ethernet, IPv4, UDP and VXLAN
// WireGuard adds 60 bytes, and fills packets up to a multiple of 16.
constexpr uint32_t kEncryptionHeaders = 80;
constexpr uint32_t kEncryptionExtra = kEncryptionHeaders - kTunnelHeaders;

// The MTU of the device that has this address.
uint32_t device_mtu(uint32_t address) {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return kUsualMtu;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(list, freeifaddrs);
  for (const ifaddrs* one = list; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    sockaddr_in found{};
    std::memcpy(&found, one->ifa_addr, sizeof found);
    if (found.sin_addr.s_addr != htonl(address)) continue;
    ifreq request{};
    std::strncpy(request.ifr_name, one->ifa_name, IFNAMSIZ - 1);
    const os::FileHandle socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    if (ioctl(socket.get(), SIOCGIFMTU, &request) == 0)
      return static_cast<uint32_t>(request.ifr_mtu);
  }
  return kUsualMtu;
}

// As in a packet; empty if it is no address.
std::string bytes_of(const std::string& ip) {
  const auto ipv4 = parse_ipv4(ip);
  return ipv4 ? IpAddress(*ipv4).bytes() : parse_ipv6(ip).value_or("");
}

}  // namespace

void Overlay::learn(const std::vector<wire::NetworkFact>& facts,
                    const std::vector<wire::FactId>& removed,
                    const std::vector<wire::Endpoint>& earlier) {
  std::map<TaskId, const wire::Endpoint*> moved;  // or new
  for (const wire::NetworkFact& fact : facts) {
    if (const auto* task = std::get_if<wire::Endpoint>(&fact)) moved[task->id] = task;
  }
  // A task that only starts or stops keeps its routes.
  for (const wire::Endpoint& task : earlier) {
    const auto now = moved.find(task.id);
    if (now != moved.end() && now->second->addresses == task.addresses)
      moved.erase(now);
    else
      forget_routes(task);
  }
  for (const wire::FactId fact : removed) forget(fact);
  for (const wire::NetworkFact& fact : facts) {
    std::visit([this](const auto& one) { learn(one); }, fact);
  }
  for (const auto& [id, task] : moved) new_tasks_.insert(id);
}

void Overlay::learn(const wire::NodePlace& place) {
  if (place.is_here) {
    here_ = place;
    return;
  }
  const auto known = places_.find(place.id);
  if (known != places_.end())
    known->second.own_addresses = place.own_addresses;  // only for rules()
  if (known != places_.end() && known->second == place) return;
  if (known != places_.end()) forget_place(known->second);
  places_[place.id] = place;
  encrypted_.place(place);
  new_places_.insert(place.id);
}

void Overlay::learn(const wire::ServiceEntry& service) {
  const bool was_needed = !keeping_.empty();
  if (std::ranges::any_of(service.ports, &PublishedPort::keeps_source))
    keeping_.insert(service.id);
  else
    keeping_.erase(service.id);
  if (was_needed || keeping_.empty()) return;
  for (const auto& [id, place] : places_) new_places_.insert(id);
}

void Overlay::forget(wire::FactId fact) {
  keeping_.erase(ServiceId{fact.bits});
  ranges_.erase(NetworkId{fact.bits});
  if (const auto place = places_.extract(NodeId{fact.bits})) forget_place(place.mapped());
  encrypted_.forget(NodeId{fact.bits});
}

void Overlay::forget_place(const wire::NodePlace& place) {
  const auto ip = parse_ipv4(place.ip);
  if (device_ != 0 && ip && place.address != 0)
    removals_.push_back(remove_tunnel_end(device_, tunnel_end_of(place).mac, *ip));
  if (keeping_.empty()) return;
  for (const IpAddress& node : addresses_of(place.address, place.ipv6_prefix)) {
    removals_.push_back(remove_return_rule(node));
    removals_.push_back(remove_return_route(node));
  }
}

void Overlay::forget_routes(const wire::Endpoint& task) {
  if (task.node == here_.id) return;
  for (const NetworkAddress& one : task.addresses) {
    for (const IpAddress& address : addresses_of(one)) {
      if (one.is_encrypted) encrypted_.remove(task.node, address);
      removals_.push_back(remove_route(address));
    }
  }
}

void Overlay::forget_unknown_routes() {
  std::set<uint32_t> nodes{here_.address};
  for (const auto& [id, place] : places_) nodes.insert(place.address);
  for (const char* device : {kOverlayDevice, kEncryptedDevice}) {
    for (const auto& [address, prefix_bits] : routes_through(device)) {
      if (prefix_bits == address.bits() && !nodes.contains(address.last) &&
          !known_.has_task_at(address.last))
        removals_.push_back(remove_route(address));
    }
  }
}

void Overlay::forget_installed() {
  opened_.reset();
  encrypted_.forget_installed();
}

Status Overlay::settle() {
  status_ = {};
  if (ranges_.empty())
    close();
  else if (opened_ != here_)
    open();
  if (std::exchange(drops_unknown_, false)) forget_unknown_routes();
  // An address may have moved from one task to another. What is gone already is no error.
  if (!removals_.empty()) static_cast<void>(routes_.request(std::exchange(removals_, {}), "").ok());
  settle_return_paths();
  add_routes();
  settle_encryption();
  if (!status_.ok()) opened_.reset();
  return std::exchange(status_, {});
}

void Overlay::add_routes() {
  std::vector<Message> messages;
  for (const NodeId id : std::exchange(new_places_, {})) {
    const auto place = places_.find(id);
    if (place != places_.end()) add_place(place->second, messages);
  }
  for (const TaskId id : std::exchange(new_tasks_, {})) {
    if (const wire::Endpoint* const task = known_.task(id)) add_routes(*task, messages);
  }
  if (!messages.empty())
    note(routes_.request(std::move(messages), "cannot route to tasks on other nodes"));
}

void Overlay::add_place(const wire::NodePlace& place, std::vector<Message>& messages) {
  for (const wire::Endpoint* task : known_.tasks_on(place.id)) new_tasks_.insert(task->id);
  const auto ip = parse_ipv4(place.ip);
  if (device_ == 0 || !ip || place.address == 0) return;
  const Mac mac = tunnel_end_of(place).mac;
  messages.push_back(add_tunnel_end(device_, mac, *ip));
  for (const IpAddress& address : addresses_of(place.address, place.ipv6_prefix)) {
    messages.push_back(add_neighbour(device_, address, mac));
    messages.push_back(add_route(device_, address));
  }
}

void Overlay::add_routes(const wire::Endpoint& task, std::vector<Message>& messages) {
  if (task.node == here_.id) return;
  const auto place = places_.find(task.node);
  const bool has_tunnel = device_ != 0 && place != places_.end() && place->second.address != 0;
  const auto node = [&](Family family) {
    return ip_address(family, place->second.address, place->second.ipv6_prefix);
  };
  for (const NetworkAddress& one : task.addresses) {
    for (const IpAddress& address : addresses_of(one)) {
      if (one.is_encrypted)
        encrypted_.add(task.node, address);
      else if (has_tunnel)
        messages.push_back(add_tunnel_route(device_, address, node(address.family)));
    }
  }
}

void Overlay::settle_return_paths() {
  if (keeping_.empty()) {
    if (!std::exchange(has_return_rules_, false)) return;
    remove_return_rules();
    for (const auto& [id, place] : places_) {
      for (const IpAddress& node : addresses_of(place.address, place.ipv6_prefix))
        static_cast<void>(routes_.request(remove_return_route(node), "").ok());
    }
    return;
  }
  has_return_rules_ = true;
  std::vector<Message> routes;
  for (const NodeId id : new_places_) {
    const auto place = places_.find(id);
    if (device_ == 0 || place == places_.end() || place->second.address == 0) continue;
    for (const IpAddress& node : addresses_of(place->second.address, place->second.ipv6_prefix)) {
      const Status added =
          routes_.request(add_return_rule(node), "cannot route to the clients of published ports");
      // A kernel without routing rules has only one table, where this route would replace the
      // default one.
      if (added.ok() || added.error().code == Errc::kConflict)
        routes.push_back(add_return_route(device_, node));
      else
        note(added);
    }
  }
  if (!routes.empty())
    note(routes_.request(std::move(routes), "cannot route to the clients of published ports"));
}

void Overlay::settle_encryption() {
  const bool is_needed =
      std::ranges::any_of(ranges_, [](const auto& range) { return range.second.is_encrypted; });
  if (is_needed)
    note(encrypted_.settle(usable_mtu(mtu_ - kEncryptionExtra), has_ipv6_));
  else
    encrypted_.close();
}

void Overlay::note(const Status& done) {
  if (!done.ok() && status_.ok()) status_ = done;
}

Rules Overlay::rules() const {
  Rules rules;
  rules.tunnel = tunnel_end_of(here_);
  if (!keeping_.empty()) rules.keeps_sources = {Family::kIpv4, Family::kIpv6};
  for (const auto& [id, range] : ranges_) {
    std::set<IpRange> both{range.subnet};
    if (range.ipv6_prefix != 0) both.insert(IpRange(range.ipv6_prefix));
    (range.is_ingress ? rules.ingress : rules.networks).insert(both.begin(), both.end());
    if (range.is_encrypted) rules.encrypted.insert(both.begin(), both.end());
  }
  for (const auto& [id, place] : places_) {
    if (const auto ip = parse_ipv4(place.ip)) rules.nodes.insert(*ip);
    if (keeping_.empty()) continue;
    rules.own_addresses.insert(bytes_of(place.ip));
    for (const std::string& ip : place.own_addresses) rules.own_addresses.insert(bytes_of(ip));
    // A node of an older version knows no return paths for IPv6.
    if (place.own_addresses.empty()) rules.keeps_sources.erase(Family::kIpv6);
  }
  return rules;
}

uint32_t Overlay::mtu_of(NetworkId network) const {
  const auto range = ranges_.find(network);
  if (range == ranges_.end()) return mtu_;
  const uint32_t largest = range->second.is_encrypted ? usable_mtu(mtu_ - kEncryptionExtra) : mtu_;
  return range->second.mtu == 0 ? largest : std::min(range->second.mtu, largest);
}

// On a network with a small MTU, such as a VPN, the kernel splits the packets of the tunnel.
uint32_t Overlay::usable_mtu(uint32_t mtu) const {
  return has_ipv6_ ? std::max(mtu, kMinIpv6Mtu) : mtu;
}

// The tunnel's own address belongs to its device, so a node that moves gets a new one.
void Overlay::open() {
  opened_ = here_;
  for (const auto& [id, place] : places_) new_places_.insert(id);
  const auto ip = parse_ipv4(here_.ip);
  if (!ip || here_.address == 0) return close();
  const uint32_t mtu = usable_mtu(device_mtu(*ip) - kTunnelHeaders);
  const Tunnel tunnel{kOverlayDevice, tunnel_end_of(here_), mtu, *ip};
  // An earlier daemon may have left the same device, with connections that go on.
  const std::string mark =
      ipv4_text(here_.address) + " " + here_.ip + " " + std::to_string(mtu) +
      (here_.tunnel_secret == 0 ? "" : " " + std::to_string(tunnel.end.number)) + "\n";
  if (os::read_small_file(mark_).value_or("") != mark) close();
  mtu_ = mtu;
  if (if_nametoindex(kOverlayDevice) == 0) {
    const Status created =
        routes_.request(create_tunnel(tunnel), "cannot create the device of the overlay network");
    // Without VXLAN, the node still serves its own tasks. The daemon has said so at its start.
    if (!created.ok() && created.error().code != Errc::kUnsupported) note(created);
  }
  device_ = static_cast<int>(if_nametoindex(kOverlayDevice));
  if (device_ == 0) return;
  static_cast<void>(os::write_file_atomically(mark_, mark, 0600).ok());
  note(prepare_device(kOverlayDevice, has_ipv6_));
  note(routes_.request(bring_up(device_), "cannot start the overlay network"));
  if (has_ipv6_)
    note(routes_.request(add_ipv6_loopback(device_), "cannot start the overlay network"));
  for (const IpAddress& address : addresses_of(here_.address, here_.ipv6_prefix))
    note(routes_.request(add_address(device_, address), "cannot start the overlay network"));
}

void Overlay::close() {
  unlink(mark_.c_str());
  if (if_nametoindex(kOverlayDevice) != 0)
    note(routes_.request(delete_device(kOverlayDevice),
                         "cannot remove the device of the overlay network"));
  device_ = 0;
  mtu_ = kUsualMtu;
  if (ranges_.empty()) opened_.reset();
}

}  // namespace es::dataplane
