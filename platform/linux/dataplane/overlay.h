#pragma once
// Overlay: routes to the tasks on other nodes. All networks share one tunnel device. A packet to a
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
  // `mark`: a file that describes the present device for the next daemon. `known`: the tasks.
  Overlay(std::string mark, const dns::NameTable& known, bool has_ipv6)
      : mark_(std::move(mark)), known_(known), has_ipv6_(has_ipv6) {}

  Status use_tunnel_key(crypto::Secret key) { return encrypted_.use_key(std::move(key)); }

  // Call this when `known` has learned the facts. `earlier`: what it knew of their tasks before.
  void learn(const std::vector<wire::NetworkFact>& facts, const std::vector<wire::FactId>& removed,
             const std::vector<wire::Endpoint>& earlier);
  // Makes the kernel do what was learned since the last call. After an error, the next call does
  // everything again. Errors: kIo.
  Status settle();
  // Somebody has damaged a tunnel, so the next settle() does everything again.
  void forget_installed();
  // The next settle() also removes routes to tasks that ended while no daemon ran. Call this only
  // with the latest facts.
  void drop_unknown_routes() { drops_unknown_ = true; }
  bool uses(int device) const { return device == device_ || device == encrypted_.device(); }

  bool is_open() const { return !ranges_.empty(); }
  // What the firewall must allow.
  Rules rules() const;
  // The largest packet that reaches other nodes in one piece.
  uint32_t mtu() const { return mtu_; }
  // The same for one network, whose users may have chosen less.
  uint32_t mtu_of(NetworkId network) const;

 private:
  void learn(const wire::NetworkRange& range) { ranges_.insert_or_assign(range.id, range); }
  void learn(const wire::NodePlace& place);
  void learn(const wire::ServiceEntry& service);
  void learn(const wire::Endpoint&) {}  // learned last
  void forget(wire::FactId fact);
  void forget_place(const wire::NodePlace& place);
  void forget_routes(const wire::Endpoint& task);
  void forget_unknown_routes();
  void open();
  void close();
  void add_routes();
  void add_place(const wire::NodePlace& place, std::vector<Message>& messages);
  void add_routes(const wire::Endpoint& task, std::vector<Message>& messages);
  void settle_encryption();
  void settle_return_paths();
  uint32_t usable_mtu(uint32_t mtu) const;
  void note(const Status& done);  // remembers the first error

  const std::string mark_;
  const dns::NameTable& known_;
  const bool has_ipv6_;
  std::map<NetworkId, wire::NetworkRange> ranges_;
  std::map<NodeId, wire::NodePlace> places_;  // of other nodes
  wire::NodePlace here_;
  NetlinkSocket routes_{NETLINK_ROUTE};
  EncryptedTunnel encrypted_;
  std::set<ServiceId> keeping_;   // the source addresses of their clients
  bool has_return_rules_ = true;  // perhaps of an earlier daemon

  // What the kernel does not know yet
  std::vector<Message> removals_;
  bool drops_unknown_ = false;
  std::set<NodeId> new_places_;
  std::set<TaskId> new_tasks_;
  std::optional<wire::NodePlace> opened_;  // what the device was made for; empty: make it again
  int device_ = 0;                         // 0: there is no tunnel
  uint32_t mtu_ = 1500;
  Status status_;  // of the present settle()
};

}  // namespace es::dataplane
