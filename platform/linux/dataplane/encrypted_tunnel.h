#pragma once
// EncryptedTunnel: takes the packets of encrypted networks to other nodes. It has a device of its
// own, next to that of all other networks.

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/wire/network.h"
#include "platform/linux/crypto/secret.h"
#include "platform/linux/dataplane/netlink/wireguard.h"

namespace es::dataplane {

class EncryptedTunnel {
 public:
  // This node's private key. Errors: kIo.
  Status use_key(crypto::Secret key);

  // `address` belongs to a task on the node, or no longer does.
  void add(NodeId node, const IpAddress& address);
  void remove(NodeId node, const IpAddress& address);
  // The node is reached there, or not at all.
  void place(const wire::NodePlace& place);
  void forget(NodeId node);

  // Makes the kernel do what was said since the last call. Takes over the device of an earlier
  // daemon with its sessions. After an error, the next call does everything again. Errors: kIo,
  // kNotFound without WireGuard.
  Status settle(uint32_t mtu, bool has_ipv6);
  void close();
  // The next settle() does everything again.
  void forget_installed() { device_ = 0; }
  int device() const { return device_; }

 private:
  struct Peer {
    WireGuardPeer wanted;
    std::string installed_key;  // empty: the device does not know it
  };

  Status open(uint32_t mtu, bool has_ipv6);
  Status settle_peers();
  Status settle(WireGuard& device, Peer& peer);

  crypto::Secret key_;
  std::map<NodeId, Peer> peers_;
  std::set<NodeId> changed_;
  std::set<std::string> strange_keys_;  // that the device has, but no peer
  int device_ = 0;                      // 0: closed
  bool may_exist_ = true;               // the device, perhaps from an earlier daemon
};

}  // namespace es::dataplane
