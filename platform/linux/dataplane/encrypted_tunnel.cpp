#include "platform/linux/dataplane/encrypted_tunnel.h"

#include <net/if.h>

#include <utility>
#include <vector>

#include "core/model/network.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/os/wall_clock.h"

namespace es::dataplane {

namespace {

constexpr const char* kFailed = "cannot change the encrypted overlay network";

}  // namespace

Status EncryptedTunnel::use_key(crypto::Secret key) {
  key_ = std::move(key);
  if (device_ == 0) return {};
  ES_TRY(WireGuard device, WireGuard::open(kEncryptedDevice));
  return device.set_key(key_.view(), kEncryptedPort);
}

void EncryptedTunnel::add(NodeId node, const IpAddress& address) {
  if (peers_[node].wanted.addresses.insert(address).second) changed_.insert(node);
}

void EncryptedTunnel::remove(NodeId node, const IpAddress& address) {
  const auto peer = peers_.find(node);
  if (peer != peers_.end() && peer->second.wanted.addresses.erase(address) > 0)
    changed_.insert(node);
}

void EncryptedTunnel::remove_bypass(NetworkId network, const IpAddress& address) {
  const auto found = bypasses_.find(network);
  if (found != bypasses_.end() && found->second.erase(address) > 0 && found->second.empty())
    bypasses_.erase(found);
}

std::set<IpAddress> EncryptedTunnel::bypasses_of(NetworkId network) const {
  const auto found = bypasses_.find(network);
  return found == bypasses_.end() ? std::set<IpAddress>() : found->second;
}

void EncryptedTunnel::update_peer(const wire::PeerRecord& record) {
  WireGuardPeer& wanted = peers_[record.id].wanted;
  const uint32_t ip = parse_ipv4(record.ip).value_or(0);
  const bool has_same_address =
      std::exchange(peers_[record.id].own_address, record.address) == record.address;
  if (wanted.key == record.tunnel_key && wanted.ip == ip && has_same_address) return;
  wanted.key = record.tunnel_key;
  wanted.ip = ip;
  wanted.port = kEncryptedPort;
  changed_.insert(record.id);
}

void EncryptedTunnel::forget(NodeId node) {
  const auto peer = peers_.extract(node);
  if (peer && !peer.mapped().installed_key.empty()) stale_keys_.insert(peer.mapped().installed_key);
}

Status EncryptedTunnel::reconcile(uint32_t mtu, bool has_ipv6) {
  if (device_ == 0) {
    const Status opened = open(mtu, has_ipv6);
    if (!opened.ok()) return opened.error().code == Errc::kUnsupported ? Status() : opened;
  }
  const Status reconciled = reconcile_peers();
  if (!reconciled.ok()) device_ = 0;  // everything again, perhaps with a new device
  return reconciled;
}

// The kernel notes a handshake by the wall clock. If that has been set meanwhile, a working peer is
// reset, which costs only another handshake.
Result<bool> EncryptedTunnel::reset_if_silent(NodeId node, Duration time) {
  const auto peer = peers_.find(node);
  if (device_ == 0 || peer == peers_.end() || peer->second.installed_key.empty()) return false;
  const std::string& key = peer->second.installed_key;
  ES_TRY(WireGuard device, WireGuard::open(kEncryptedDevice));
  ES_TRY(WireGuardKeys keys, device.keys());
  const int64_t age_s = os::wall_now().ns / seconds(1).ns - keys.last_handshakes_s[key];
  if (age_s >= 0 && age_s <= time.ns / seconds(1).ns) return false;
  Status reset = device.remove(key);
  if (reset.ok()) reset = reconcile(device, peer->second);
  if (reset.ok()) return true;
  device_ = 0;
  return reset.error();
}

Status EncryptedTunnel::reconcile_peers() {
  if (changed_.empty() && stale_keys_.empty()) return {};
  ES_TRY(WireGuard device, WireGuard::open(kEncryptedDevice));
  for (const NodeId node : std::exchange(changed_, {})) {
    const auto peer = peers_.find(node);
    if (peer != peers_.end()) ES_CHECK(reconcile(device, peer->second));
  }
  for (const std::string& key : std::exchange(stale_keys_, {})) ES_CHECK(device.remove(key));
  return {};
}

Status EncryptedTunnel::reconcile(WireGuard& device, Peer& peer) {
  const WireGuardPeer& wanted = peer.wanted;
  const bool is_reachable = !wanted.key.empty() && wanted.ip != 0 && !wanted.addresses.empty();
  if (!peer.installed_key.empty() && (!is_reachable || peer.installed_key != wanted.key))
    stale_keys_.insert(std::exchange(peer.installed_key, {}));
  if (!is_reachable) return {};
  stale_keys_.erase(wanted.key);
  WireGuardPeer allowed = wanted;
  if (peer.own_address != 0) allowed.addresses.insert(peer.own_address);
  ES_CHECK(device.put(allowed));
  peer.installed_key = wanted.key;
  std::vector<Message> routes;
  for (const IpAddress& address : wanted.addresses) routes.push_back(add_route(device_, address));
  return change_routes(std::move(routes), kFailed);
}

Status EncryptedTunnel::open(uint32_t mtu, bool has_ipv6) {
  may_exist_ = true;
  if (if_nametoindex(kEncryptedDevice) == 0)
    ES_CHECK(change_routes(create_wireguard(kEncryptedDevice), kFailed));
  ES_TRY(WireGuard device, WireGuard::open(kEncryptedDevice));
  // A locked manager does not know its key. The device keeps the one that it has.
  if (!key_.view().empty()) ES_CHECK(device.set_key(key_.view(), kEncryptedPort));
  ES_TRY(WireGuardKeys keys, device.keys());
  stale_keys_ = std::move(keys.peers);
  for (auto& [node, peer] : peers_) peer.installed_key.clear();
  ES_CHECK(prepare_device(kEncryptedDevice, has_ipv6));
  const auto index = static_cast<int>(if_nametoindex(kEncryptedDevice));
  ES_CHECK(change_routes(set_mtu(index, mtu), kFailed));
  // On a device without an address, the loose reverse path filter acts as the strict one (Linux 6.12).
  // It would drop the probes of other nodes, whose sources are routed through the other tunnel.
  ES_CHECK(change_routes(add_address(index, IpAddress(kTaskGateway)), kFailed));
  ES_CHECK(change_routes(bring_up(index), kFailed));
  device_ = index;
  for (const auto& [node, peer] : peers_) changed_.insert(node);
  return {};
}

void EncryptedTunnel::close() {
  if (!std::exchange(may_exist_, false)) return;
  device_ = 0;
  for (auto& [node, peer] : peers_) peer.installed_key.clear();
  stale_keys_.clear();
  if (if_nametoindex(kEncryptedDevice) != 0)
    static_cast<void>(change_routes(delete_device(kEncryptedDevice), kFailed).ok());
}

}  // namespace es::dataplane
