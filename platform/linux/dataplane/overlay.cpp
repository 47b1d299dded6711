#include "platform/linux/dataplane/overlay.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "platform/linux/dataplane/return_path.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

constexpr uint32_t kDefaultMtu = 1500;
constexpr uint32_t kVxlanOverheadBytes = 50;  // Ethernet, IPv4, UDP and VXLAN
// WireGuard adds 60 bytes, and pads packets to a multiple of 16.
constexpr uint32_t kWireGuardOverheadBytes = 80;
constexpr uint32_t kWireGuardExtraBytes = kWireGuardOverheadBytes - kVxlanOverheadBytes;

// The MTU of the device that has this address.
uint32_t device_mtu(uint32_t address) {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return kDefaultMtu;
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
  return kDefaultMtu;
}

bool is_removed_or_down(int device) {
  ifreq request{};
  request.ifr_ifindex = device;
  const os::FileHandle socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (ioctl(socket.get(), SIOCGIFNAME, &request) != 0 ||
      ioctl(socket.get(), SIOCGIFFLAGS, &request) != 0)
    return errno == ENODEV;
  return (request.ifr_flags & IFF_UP) == 0;
}

// In network byte order; empty if it is no address.
std::string bytes_of(const std::string& ip) {
  const auto ipv4 = parse_ipv4(ip);
  return ipv4 ? IpAddress(*ipv4).bytes() : parse_ipv6(ip).value_or("");
}

}  // namespace

void Overlay::update(const std::vector<wire::NetworkState>& state,
                     const std::vector<wire::NetworkStateId>& removed,
                     const std::vector<wire::Endpoint>& earlier) {
  std::map<TaskId, const wire::Endpoint*> moved;  // or new
  for (const wire::NetworkState& item : state) {
    if (const auto* task = std::get_if<wire::Endpoint>(&item)) moved[task->id] = task;
  }
  // A task that only starts or stops keeps its routes.
  for (const wire::Endpoint& task : earlier) {
    const auto now = moved.find(task.id);
    if (now != moved.end() && now->second->addresses == task.addresses)
      moved.erase(now);
    else
      forget_routes(task);
  }
  for (const wire::NetworkStateId state_id : removed) forget(state_id);
  for (const wire::NetworkState& item : state) {
    std::visit([this](const auto& one) { update(one); }, item);
  }
  for (const auto& [id, task] : moved) {
    new_tasks_.insert(id);
    note_clear_addresses(*task);
  }
}

void Overlay::note_clear_addresses(const wire::Endpoint& task) {
  if (task.node == here_.id) return;
  for (const NetworkAddress& one : task.addresses) {
    if (one.is_encrypted || !is_shared(one)) continue;
    for (const IpAddress& address : addresses_of(one)) encrypted_.add_bypass(one.network, address);
  }
}

void Overlay::update(wire::PeerRecord peer) {
  peer.paths = {};  // a change of these must not disturb the tunnel
  if (peer.is_self) {
    here_ = peer;
    return;
  }
  const auto known = peers_.find(peer.id);
  if (known != peers_.end()) known->second.own_addresses = peer.own_addresses;  // only for rules()
  if (known != peers_.end() && known->second == peer) return;
  if (known != peers_.end()) forget_peer(known->second);
  peers_[peer.id] = peer;
  encrypted_.update_peer(peer);
  new_peers_.insert(peer.id);
}

void Overlay::update(const wire::ServiceEntry& service) {
  if (std::ranges::any_of(service.vips, &wire::ServiceVip::is_source))
    static_source_services_.insert(service.id);
  else
    static_source_services_.erase(service.id);
  const bool was_needed = !keep_source_services_.empty();
  if (std::ranges::any_of(service.ports, &PublishedPort::keeps_source))
    keep_source_services_.insert(service.id);
  else
    keep_source_services_.erase(service.id);
  if (was_needed || keep_source_services_.empty()) return;
  for (const auto& [id, peer] : peers_) new_peers_.insert(id);
}

void Overlay::forget(wire::NetworkStateId state_id) {
  keep_source_services_.erase(ServiceId{state_id.bits});
  static_source_services_.erase(ServiceId{state_id.bits});
  ranges_.erase(NetworkId{state_id.bits});
  if (const auto peer = peers_.extract(NodeId{state_id.bits})) forget_peer(peer.mapped());
  encrypted_.forget(NodeId{state_id.bits});
}

void Overlay::forget_peer(const wire::PeerRecord& peer) {
  const auto ip = parse_ipv4(peer.ip);
  if (device_ != 0 && ip && peer.address != 0)
    removals_.push_back(remove_fdb_entry(device_, vtep_of(peer).mac, *ip));
  if (keep_source_services_.empty()) return;
  for (const IpAddress& node : addresses_of(peer.address, peer.ipv6_prefix)) {
    removals_.push_back(remove_return_rule(node));
    removals_.push_back(remove_return_route(node));
  }
}

void Overlay::forget_routes(const wire::Endpoint& task) {
  if (task.node == here_.id) return;
  for (const NetworkAddress& one : task.addresses) {
    for (const IpAddress& address : addresses_of(one)) {
      if (one.is_encrypted) encrypted_.remove(task.node, address);
      encrypted_.remove_bypass(one.network, address);
      removals_.push_back(remove_route(address));
    }
  }
}

void Overlay::forget_unknown_routes() {
  std::set<uint32_t> nodes{here_.address};
  for (const auto& [id, peer] : peers_) nodes.insert(peer.address);
  for (const char* device : {kOverlayDevice, kEncryptedDevice}) {
    for (const auto& [address, prefix_bits] : routes_through(device, RouteTables::kMain)) {
      if (prefix_bits == address.bits() && !nodes.contains(address.last) &&
          !names_.has_task_at(address.last))
        removals_.push_back(remove_route(address));
    }
  }
}

void Overlay::forget_installed() {
  opened_.reset();
  encrypted_.forget_installed();
}

bool Overlay::has_failed_device() const {
  return std::ranges::any_of(std::array{device_, encrypted_.device()},
                             [](int device) { return device != 0 && is_removed_or_down(device); });
}

Status Overlay::reconcile() {
  status_ = {};
  if (ranges_.empty())
    close();
  else if (opened_ != here_)
    open();
  if (std::exchange(drops_unknown_, false)) forget_unknown_routes();
  // An address may have moved from one task to another. What is gone already is no error.
  if (!removals_.empty()) static_cast<void>(routes_.request(std::exchange(removals_, {}), "").ok());
  reconcile_return_paths();
  add_routes();
  reconcile_encryption();
  if (!status_.ok()) opened_.reset();
  return std::exchange(status_, {});
}

void Overlay::add_routes() {
  std::vector<Message> messages;
  for (const NodeId id : std::exchange(new_peers_, {})) {
    const auto peer = peers_.find(id);
    if (peer != peers_.end()) add_peer(peer->second, messages);
  }
  for (const TaskId id : std::exchange(new_tasks_, {})) {
    if (const wire::Endpoint* const task = names_.task(id)) add_routes(*task, messages);
  }
  if (!messages.empty())
    record_error(routes_.request(std::move(messages), "cannot route to tasks on other nodes"));
}

// Neither a client nor a task knows that a published port leads through the tunnel, and Linux forbids the
// fragmentation of its datagrams. So these routes take a full frame, and the tunnel's own packet is split.
Message Overlay::for_clients(Message route, const IpAddress& destination) const {
  if (destination.family != Family::kIpv4) return route;
  return with_locked_mtu(std::move(route), link_mtu());
}

void Overlay::add_peer(const wire::PeerRecord& peer, std::vector<Message>& messages) {
  for (const wire::Endpoint* task : names_.tasks_on(peer.id)) new_tasks_.insert(task->id);
  const auto ip = parse_ipv4(peer.ip);
  if (device_ == 0 || !ip || peer.address == 0) return;
  const Mac mac = vtep_of(peer).mac;
  messages.push_back(add_fdb_entry(device_, mac, *ip));
  for (const IpAddress& address : addresses_of(peer.address, peer.ipv6_prefix)) {
    messages.push_back(add_neighbour(device_, address, mac));
    messages.push_back(for_clients(add_route(device_, address), address));
  }
}

void Overlay::add_routes(const wire::Endpoint& task, std::vector<Message>& messages) {
  if (task.node == here_.id) return;
  const auto peer = peers_.find(task.node);
  const bool has_tunnel = device_ != 0 && peer != peers_.end() && peer->second.address != 0;
  const auto node = [&](Family family) {
    return ip_address(family, peer->second.address, peer->second.ipv6_prefix);
  };
  for (const NetworkAddress& one : task.addresses) {
    for (const IpAddress& address : addresses_of(one)) {
      if (one.is_encrypted) {
        encrypted_.add(task.node, address);
      } else if (has_tunnel) {
        Message route = add_tunnel_route(device_, address, node(address.family));
        messages.push_back(is_shared(one) ? std::move(route)
                                          : for_clients(std::move(route), address));
      }
    }
  }
}

bool Overlay::reorder_return_rules() {
  if (return_priority_ == 0 || return_rule_priority() == return_priority_) return false;
  remove_return_rules();
  return_priority_ = 0;
  for (const auto& [id, peer] : peers_) new_peers_.insert(id);
  return true;
}

void Overlay::reconcile_return_paths() {
  if (keep_source_services_.empty()) {
    return_priority_ = 0;
    if (!std::exchange(has_return_rules_, false)) return;
    remove_return_rules();
    for (const auto& [id, peer] : peers_) {
      for (const IpAddress& node : addresses_of(peer.address, peer.ipv6_prefix))
        static_cast<void>(routes_.request(remove_return_route(node), "").ok());
    }
    return;
  }
  has_return_rules_ = true;
  if (return_priority_ == 0) return_priority_ = return_rule_priority();
  for (const Family family : families(has_ipv6_)) {  // the rules below report errors
    if (!new_peers_.empty())
      static_cast<void>(routes_.request(add_tunnel_rule(family, return_priority_), "").ok());
  }
  std::vector<Message> routes;
  for (const NodeId id : new_peers_) {
    const auto peer = peers_.find(id);
    if (device_ == 0 || peer == peers_.end() || peer->second.address == 0) continue;
    for (const IpAddress& node : addresses_of(peer->second.address, peer->second.ipv6_prefix)) {
      const Status added = routes_.request(add_return_rule(node, return_priority_),
                                           "cannot route to the clients of published ports");
      // A kernel without routing rules has only one table, where this route would replace the
      // default one. The other nodes masquerade their clients for it.
      if (added.ok() || added.error().code == Errc::kConflict)
        routes.push_back(for_clients(add_return_route(device_, node), node));
      else if (added.error().code != Errc::kUnsupported)
        record_error(added);
    }
  }
  if (!routes.empty())
    record_error(
        routes_.request(std::move(routes), "cannot route to the clients of published ports"));
}

void Overlay::reconcile_encryption() {
  const bool is_needed =
      std::ranges::any_of(ranges_, [](const auto& range) { return range.second.is_encrypted; });
  if (is_needed)
    record_error(encrypted_.reconcile(usable_mtu(mtu_ - kWireGuardExtraBytes), has_ipv6_));
  else
    encrypted_.close();
}

// A node with several interfaces may send from any of its addresses.
Result<bool> Overlay::reset_silent_peer(uint32_t ip, Duration time) {
  const std::string text = ipv4_text(ip);
  bool has_reset = false;
  for (const auto& [id, peer] : peers_) {
    if (peer.ip != text && std::ranges::count(peer.own_addresses, text) == 0) continue;
    ES_TRY(const bool is_reset, encrypted_.reset_if_silent(id, time));
    has_reset = has_reset || is_reset;
  }
  return has_reset;
}

void Overlay::record_error(const Status& done) {
  if (!done.ok() && status_.ok()) status_ = done;
}

std::vector<wire::PeerRecord> Overlay::nodes() const {
  std::vector<wire::PeerRecord> all;
  if (here_.is_self) all.push_back(here_);
  for (const auto& [id, peer] : peers_) all.push_back(peer);
  return all;
}

FirewallSpec Overlay::rules() const {
  FirewallSpec rules;
  rules.tunnel = vtep_of(here_);
  rules.tunnel_address = here_.address;
  rules.tunnel_mtu = static_cast<uint16_t>(mtu_);
  if (!keep_source_services_.empty()) rules.keeps_sources = {Family::kIpv4, Family::kIpv6};
  for (const auto& [id, range] : ranges_) {
    std::set<IpRange> both{range.subnet};
    if (range.ipv6_prefix != 0) both.insert(IpRange(range.ipv6_prefix));
    (range.is_ingress ? rules.ingress : rules.networks).insert(both.begin(), both.end());
    if (range.is_encrypted) rules.encrypted.insert(both.begin(), both.end());
    if (range.is_encrypted_by_default) rules.clear_tasks.merge(encrypted_.bypasses_of(id));
  }
  for (const auto& [id, peer] : peers_) {
    if (const auto ip = parse_ipv4(peer.ip)) rules.nodes.insert(*ip);
    if (keep_source_services_.empty()) continue;
    rules.own_addresses.insert(bytes_of(peer.ip));
    for (const std::string& ip : peer.own_addresses) rules.own_addresses.insert(bytes_of(ip));
  }
  for (const ServiceId id : static_source_services_) add_static_sources(*names_.service(id), rules);
  return rules;
}

// A task sends before it counts as running, and while it stops.
void Overlay::add_static_sources(const wire::ServiceEntry& service, FirewallSpec& rules) const {
  for (const wire::ServiceVip& vip : service.vips) {
    if (!vip.is_source) continue;
    for (const wire::Endpoint* task : names_.tasks_of(service.id)) {
      const auto own = std::ranges::find(task->addresses, vip.network, &NetworkAddress::network);
      if (own != task->addresses.end())
        rules.static_sources.push_back(
            {vip.address, *own, task->node == here_.id ? task->id : TaskId()});
    }
  }
}

// The tunnel may use a VPN, whose MTU is below that of the LAN.
uint32_t Overlay::link_mtu() const {
  return device_ == 0 ? kDefaultMtu : std::max(kDefaultMtu, mtu_ + kVxlanOverheadBytes);
}

uint32_t Overlay::mtu_of(NetworkId network) const {
  const auto range = ranges_.find(network);
  if (range == ranges_.end()) return mtu_;
  const uint32_t largest =
      range->second.is_encrypted ? usable_mtu(mtu_ - kWireGuardExtraBytes) : mtu_;
  return range->second.mtu == 0 ? largest : std::min(range->second.mtu, largest);
}

// On a network with a small MTU, such as a VPN, the kernel fragments the packets of the tunnel.
uint32_t Overlay::usable_mtu(uint32_t mtu) const {
  return has_ipv6_ ? std::max(mtu, kMinIpv6Mtu) : mtu;
}

// The tunnel's own address belongs to its device, so a node that moves gets a new one.
void Overlay::open() {
  opened_ = here_;
  for (const auto& [id, peer] : peers_) new_peers_.insert(id);
  const auto ip = parse_ipv4(here_.ip);
  if (!ip || here_.address == 0) return close();
  const uint32_t mtu = usable_mtu(device_mtu(*ip) - kVxlanOverheadBytes);
  const VxlanDevice tunnel{kOverlayDevice, vtep_of(here_), mtu, *ip};
  // An earlier daemon may have left the same device, with connections that go on.
  const std::string marker = ipv4_text(here_.address) + " " + here_.ip + " " + std::to_string(mtu) +
                             " " + std::to_string(tunnel.vtep.vni) + "\n";
  if (os::read_small_file(marker_path_).value_or("") != marker) close();
  mtu_ = mtu;
  if (if_nametoindex(kOverlayDevice) == 0) {
    const Status created =
        routes_.request(create_vxlan(tunnel), "cannot create the device of the overlay network");
    // Without VXLAN, the node still serves its own tasks. The daemon has logged a warning at its
    // start.
    if (!created.ok() && created.error().code != Errc::kUnsupported) record_error(created);
  }
  device_ = static_cast<int>(if_nametoindex(kOverlayDevice));
  if (device_ == 0) return;
  static_cast<void>(os::write_file_atomically(marker_path_, marker, 0600).ok());
  record_error(prepare_device(kOverlayDevice, has_ipv6_));
  // The return path may be this node's only route to a client, so the reverse path filter must use it.
  record_error(os::write_small_file(
      std::string("/proc/sys/net/ipv4/conf/") + kOverlayDevice + "/src_valid_mark", "1"));
  record_error(routes_.request(bring_up(device_), "cannot start the overlay network"));
  if (has_ipv6_)
    record_error(routes_.request(add_ipv6_loopback(device_), "cannot start the overlay network"));
  for (const IpAddress& address : addresses_of(here_.address, here_.ipv6_prefix))
    record_error(
        routes_.request(add_address(device_, address), "cannot start the overlay network"));
}

void Overlay::close() {
  unlink(marker_path_.c_str());
  if (if_nametoindex(kOverlayDevice) != 0)
    record_error(routes_.request(delete_device(kOverlayDevice),
                                 "cannot remove the device of the overlay network"));
  device_ = 0;
  mtu_ = kDefaultMtu;
  if (ranges_.empty()) opened_.reset();
}

}  // namespace es::dataplane
