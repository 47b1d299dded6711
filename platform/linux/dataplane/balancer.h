#pragma once
// Balancer: the nftables rules that balance connections over the running tasks of a service, with
// DNAT and round robin. A frontend is a VIP or a published port of this node; its backends are
// tasks. Each frontend has its own chain, so that a change touches only one service. See
// docs/internals/design/networks.md#load-balancing.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/dns/name_table.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/conntrack.h"
#include "platform/linux/dataplane/floating_source.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dataplane/reserved_ports.h"

namespace es::dataplane {

// Maps and sets of the table, which the firewall's own chains use.
constexpr const char* kVipMap = "virtual_addresses";          // nft::kAddressToChain
constexpr const char* kPublishedPortMap = "published_ports";  // nft::kPortToChain
// Published ports for clients at localhost (nft::kPortToChain).
constexpr const char* kLocalhostPortMap = "ports_at_localhost";
// Hairpin connections, whose backend is the client itself: pairs of source and backend address.
constexpr const char* kHairpinSet = "echoes";  // nft::kAddressPairs
// Where other nodes may pass connections to published ports on to: the target ports, at the ingress
// addresses of this node's tasks, and at those to which this node translates them.
constexpr const char* kTargetPortSet = "target_ports";  // nft::kAddressesAndPorts
// Counts UDP flows that were sent to a backend.
constexpr const char* kUdpCounter = "datagrams";

// Bits of the conntrack mark. The connection came to a published port.
constexpr uint32_t kPublishedMark = 1u << 17;
// The connection keeps its source address even if the backend is on another node.
constexpr uint32_t kKeepsSourceMark = 1u << 18;

class Balancer {
 public:
  // `names`: the services and tasks. `seed`: differs between nodes.
  Balancer(const dns::NameTable& names, uint32_t seed) : names_(names), first_backend_(seed) {}

  // Marks the services that a change of the network state affects. Call this before `names` is
  // updated, because it then no longer knows the removed tasks.
  void mark_changed(const std::vector<wire::NetworkState>& state,
                    const std::vector<wire::NetworkStateId>& removed);
  void mark_changed(const std::set<ServiceId>& services) {
    changed_.insert(services.begin(), services.end());
  }
  // Returns the messages that update the table for the services marked since the last call.
  std::vector<Message> changes();
  // Returns the conntrack entries that would bypass the rules of changes(), and must be deleted.
  ConntrackFilter take_stale() { return std::exchange(stale_, {}); }
  // Makes the next changes() return all rules, for a table that is created again.
  void forget_rules();

  // How long a stopping task should keep running, so that all nodes can remove it from their
  // backends and it can finish its requests. Zero if it is behind no VIP or published port.
  Duration drain_time(TaskId task) const;
  // Ports that this node cannot publish, because another program uses them. retry() lets changes()
  // try again.
  const std::map<std::string, ServiceId>& refused_ports() const { return refused_; }
  // Returns those of refused_ports() that were not refused at the last call.
  std::vector<std::string> take_newly_refused_ports();
  void retry();

  // Sets the address from which an adopted task sends; 0 forgets it. A task keeps the routes that its
  // daemon has given it, and those of feature level 12 name its ingress address.
  void set_default_source(TaskId task, uint32_t address);

  // The reverse of a published port. Its rules are the firewall's.
  void set_floating_source(FloatingSource source) { floating_ = std::move(source); }
  const FloatingSource& floating_source() const { return floating_; }
  std::set<PortTranslation> floating_ports() const {
    return translations_for(floating_, names_, self_);
  }

 private:
  struct Backend {
    uint32_t address;
    uint16_t port;  // 0: that of the packet
    bool has_ipv6;
    uint32_t ipv4_address;  // `address`, or another one of the same task
    bool operator==(const Backend&) const = default;
  };
  // A VIP or a published port. It has one chain for each family.
  struct Frontend {
    std::string chain;
    uint32_t vip = 0;  // 0: a published port of the node
    PortKey port = {};
    uint64_t ipv6_prefix = 0;       // of the VIP and the backends; 0: none has IPv6
    std::vector<Backend> backends;  // not empty
    bool is_at_localhost = false;
    bool keeps_source = false;
    bool is_static_source = false;
    bool is_tcp_only = false;         // for a VIP
    std::vector<Subnet> host_ranges;  // these addresses of the node; empty: all

    void add(const NetworkAddress& task, uint16_t target_port);
    bool operator==(const Frontend&) const = default;

    bool has(Family family) const;
    // True if both need the same elements in the verdict maps.
    bool has_same_elements(const Frontend& next, Family family) const;
    const char* map() const;  // the verdict map that leads to its chain
    std::string key(Family family) const;
    bool accepts_udp() const;
  };
  using Hairpin = std::pair<uint32_t, uint32_t>;  // the last 32 bits of the source and destination
  using Target = std::pair<IpAddress, PortKey>;   // an element of kTargetPortSet
  struct ServiceRules {
    std::vector<Frontend> frontends;
    std::vector<Hairpin> hairpins;  // in order, each once
    std::vector<PortKey> ports;
    std::vector<Target> targets;  // in order, each once

    bool has(Family family, const Hairpin& hairpin) const;
  };

  ServiceRules rules_for(ServiceId id);
  static void add_vip(const wire::ServiceVip& service_vip,
                      const std::vector<const wire::Endpoint*>& tasks, ServiceRules& rules);
  void add_port(const PublishedPort& port, ServiceId service,
                const std::vector<const wire::Endpoint*>& tasks, ServiceRules& rules);
  void add_own_ingress_addresses(const wire::ServiceEntry& service, ServiceRules& rules) const;
  uint32_t address_of(const wire::Endpoint& task, const NetworkAddress& ingress,
                      PortProtocol protocol) const;
  std::vector<Target> targets_of(const wire::ServiceEntry& service) const;
  void release_ports(ServiceId id);
  void remove_old(const ServiceRules& before, const ServiceRules& after,
                  std::vector<Message>& messages);
  void add_new(const ServiceRules& before, const ServiceRules& after,
               std::vector<Message>& messages);
  static void add_frontend(const Frontend& frontend, Family family, std::vector<Message>& messages);
  void replace_rule(const Frontend& frontend, Family family, std::vector<Message>& messages);
  nft::AnonymousMap add_backends(const Frontend& frontend, Family family,
                                 std::vector<Message>& messages);
  static void remove_frontend(const Frontend& frontend, Family family,
                              std::vector<Message>& messages);

  const dns::NameTable& names_;
  NodeId self_;
  FloatingSource floating_;
  std::map<TaskId, uint32_t> default_sources_;
  ReservedPorts reserved_;
  std::set<ServiceId> changed_;
  ConntrackFilter stale_;
  std::map<ServiceId, ServiceRules> installed_;
  std::map<std::string, ServiceId> refused_;  // "80/tcp"
  std::set<std::string> taken_refused_;       // by take_newly_refused_ports()
  uint32_t last_map_id_ = 0;
  uint32_t first_backend_;
};

}  // namespace es::dataplane
