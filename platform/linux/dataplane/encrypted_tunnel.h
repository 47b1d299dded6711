#pragma once
// EncryptedTunnel: carries the packets of encrypted networks to other nodes, through a WireGuard
// device beside the VXLAN device of all other networks.

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/wire/network.h"
#include "platform/linux/crypto/secret.h"
#include "platform/linux/dataplane/netlink/wireguard.h"

namespace es::dataplane {

class EncryptedTunnel {
 public:
  // Sets this node's private key. Errors: kIo.
  Status use_key(crypto::Secret key);

  // Adds or removes the address of a task on `node` (an allowed IP of that peer).
  void add(NodeId node, const IpAddress& address);
  void remove(NodeId node, const IpAddress& address);
  // Adds or removes the address of another node's task that is reached through the plain tunnel.
  void add_bypass(NetworkId network, const IpAddress& address) {
    bypasses_[network].insert(address);
  }
  void remove_bypass(NetworkId network, const IpAddress& address);
  std::set<IpAddress> bypasses_of(NetworkId network) const;
  // Sets the endpoint and public key of a peer. forget() removes the peer.
  void update_peer(const wire::PeerRecord& record);
  void forget(NodeId node);

  // Applies the changes since the last call to the kernel. Takes over the device of an earlier
  // daemon with its sessions. After an error, the next call does everything again. Does nothing
  // without WireGuard, so that the tasks of this node still reach each other. Errors: kIo.
  Status reconcile(uint32_t mtu, bool has_ipv6);
  // Creates the peer anew, unless it has completed a handshake within `time`. Returns true if it has
  // done so. After an error, the next reconcile() does everything again. Errors: kIo.
  Result<bool> reset_if_silent(NodeId node, Duration time);
  void close();
  // The next reconcile() does everything again.
  void forget_installed() { device_ = 0; }
  int device() const { return device_; }

 private:
  struct Peer {
    WireGuardPeer wanted;
    uint32_t own_address = 0;   // in the ingress network; its probes come from there
    std::string installed_key;  // empty: the device does not know it
  };

  Status open(uint32_t mtu, bool has_ipv6);
  Status reconcile_peers();
  Status reconcile(WireGuard& device, Peer& peer);

  crypto::Secret key_;
  std::map<NodeId, Peer> peers_;
  std::map<NetworkId, std::set<IpAddress>> bypasses_;
  std::set<NodeId> changed_;
  std::set<std::string> stale_keys_;  // that the device has, but no peer
  int device_ = 0;                    // 0: closed
  bool may_exist_ = true;             // the device, perhaps from an earlier daemon
};

}  // namespace es::dataplane
