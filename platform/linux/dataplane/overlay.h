#pragma once
// Overlay: routes to the tasks on other nodes. All networks share one VXLAN device. A packet to a
// task goes to the node that the cluster has named; nothing is learned from traffic.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/dns/name_table.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/encrypted_tunnel.h"
#include "platform/linux/dataplane/firewall.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

class Overlay {
 public:
  // `marker_path`: a file that describes the present device for the next daemon. `names`: the
  // tasks.
  Overlay(std::string marker_path, const dns::NameTable& names, bool has_ipv6)
      : marker_path_(std::move(marker_path)), names_(names), has_ipv6_(has_ipv6) {}

  Status use_tunnel_key(crypto::Secret key) { return encrypted_.use_key(std::move(key)); }

  // Call this after `names` has been updated with the same change. `earlier`: the endpoints that
  // NameTable::update() returned.
  void update(const std::vector<wire::NetworkState>& state,
              const std::vector<wire::NetworkStateId>& removed,
              const std::vector<wire::Endpoint>& earlier);
  // Applies the changes since the last call to the kernel. After an error, the next call does
  // everything again. Errors: kIo.
  Status reconcile();
  // Makes the next reconcile() install everything again, after another program has changed a
  // tunnel.
  void forget_installed();
  // The next reconcile() also removes routes to tasks that ended while no daemon ran. Call this
  // only with the complete network state from the leader.
  void drop_unknown_routes() { drops_unknown_ = true; }
  // Returns true if another program's routing rules have changed the place of ours. The next
  // reconcile() then installs them again.
  bool reorder_return_rules();
  bool is_encrypting() const { return encrypted_.device() != 0; }
  // Creates the WireGuard peer with this address anew, unless it has completed a handshake within
  // `time`. Returns true if it has done so. Errors: kIo.
  Result<bool> reset_silent_peer(uint32_t ip, Duration time);
  bool uses(int device) const { return device == device_ || device == encrypted_.device(); }
  // Asks the kernel whether one of those devices is removed or down.
  bool has_failed_device() const;

  bool is_open() const { return !ranges_.empty(); }
  // Returns a copy of the records of all nodes, including this one.
  std::vector<wire::PeerRecord> nodes() const;
  // What the firewall must allow.
  FirewallSpec rules() const;
  // The MTU of the overlay, in bytes: the largest packet that reaches other nodes unfragmented.
  uint32_t mtu() const { return mtu_; }
  // Returns the largest packet that a device on the LAN may send to a task, in bytes.
  uint32_t link_mtu() const;
  // Returns the MTU of `network` in bytes: the overlay's (less WireGuard's overhead if encrypted),
  // or its MTU option if that is lower.
  uint32_t mtu_of(NetworkId network) const;

 private:
  void update(const wire::NetworkRange& range) { ranges_.insert_or_assign(range.id, range); }
  void update(wire::PeerRecord peer);
  void update(const wire::ServiceEntry& service);
  void update(const wire::Endpoint&) {}  // handled by the public update()
  void forget(wire::NetworkStateId state_id);
  void forget_peer(const wire::PeerRecord& peer);
  void forget_routes(const wire::Endpoint& task);
  void note_clear_addresses(const wire::Endpoint& task);
  void forget_unknown_routes();
  void add_static_sources(const wire::ServiceEntry& service, FirewallSpec& rules) const;
  void open();
  void close();
  void add_routes();
  Message for_clients(Message route, const IpAddress& destination) const;
  void add_peer(const wire::PeerRecord& peer, std::vector<Message>& messages);
  void add_routes(const wire::Endpoint& task, std::vector<Message>& messages);
  void reconcile_encryption();
  void reconcile_return_paths();
  uint32_t usable_mtu(uint32_t mtu) const;
  void record_error(const Status& done);  // keeps the first one

  const std::string marker_path_;
  const dns::NameTable& names_;
  const bool has_ipv6_;
  std::map<NetworkId, wire::NetworkRange> ranges_;
  std::map<NodeId, wire::PeerRecord> peers_;  // of other nodes
  wire::PeerRecord here_;
  NetlinkSocket routes_{NETLINK_ROUTE};
  EncryptedTunnel encrypted_;
  std::set<ServiceId> static_source_services_;  // see wire::ServiceVip::is_source
  std::set<ServiceId> keep_source_services_;    // with source=keep
  bool has_return_rules_ = true;                // perhaps of an earlier daemon

  uint32_t return_priority_ = 0;  // of those rules; 0: not chosen yet

  // Changes that are not in the kernel yet.
  std::vector<Message> removals_;
  bool drops_unknown_ = false;
  std::set<NodeId> new_peers_;
  std::set<TaskId> new_tasks_;
  std::optional<wire::PeerRecord> opened_;  // what the device was made for; empty: make it again
  int device_ = 0;                          // 0: there is no tunnel
  uint32_t mtu_ = 1500;
  Status status_;  // of the present reconcile()
};

}  // namespace es::dataplane
