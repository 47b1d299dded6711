#pragma once
// Balancer: rules with which the kernel spreads connections over the running tasks of a service.
// They come to a virtual address, or to a published port of this node. Each of these is a door,
// with a chain of its own in the firewall's table, so that a change touches only the doors of its
// service.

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
#include "platform/linux/dataplane/flows.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dataplane/reserved_ports.h"

namespace es::dataplane {

// Maps and sets of the table, which the firewall's own chains use.
constexpr const char* kVirtualAddresses = "virtual_addresses";  // nft::kAddressToChain
constexpr const char* kPublishedPorts = "published_ports";      // nft::kPortToChain
constexpr const char* kPortsAtLocalhost =
    "ports_at_localhost";  // the same, for programs of the node
// A task that a virtual address or port leads back to itself, with the source that it uses
constexpr const char* kEchoes = "echoes";  // nft::kAddressPairs
// Counts UDP connections that were led to a task.
constexpr const char* kDatagrams = "datagrams";

// The connection came to a published port.
constexpr uint32_t kPublishedMark = 1u << 17;
// Also tasks on other nodes see its source address.
constexpr uint32_t kKeepsSourceMark = 1u << 18;

class Balancer {
 public:
  // `known`: the services and tasks. `seed`: differs between nodes.
  Balancer(const dns::NameTable& known, uint32_t seed) : known_(known), first_target_(seed) {}

  // Call this before `known` learns the facts, because it then forgets the removed ones.
  void note(const std::vector<wire::NetworkFact>& facts, const std::vector<wire::FactId>& removed);
  void note(const std::set<ServiceId>& services) {
    changed_.insert(services.begin(), services.end());
  }
  // Returns what to change in the table since the last call.
  std::vector<Message> changes();
  // What the rules of changes() do not apply to, because the kernel remembers connections.
  StaleFlows take_stale() { return std::exchange(stale_, {}); }
  // The table was made again, so that changes() must return everything.
  void forget_rules();

  // How long a task that stops should go on: until all nodes lead connections elsewhere, and it has
  // answered the last ones. Zero if none come through a virtual address or a published port.
  Duration drain_time(TaskId task) const;
  // Ports that this node cannot publish, because another program uses them. retry() lets changes()
  // try again.
  const std::map<std::string, ServiceId>& refused_ports() const { return refused_; }
  void retry();

 private:
  struct Target {
    uint32_t address;
    uint16_t port;  // 0: that of the packet
    bool has_ipv6;
    bool operator==(const Target&) const = default;
  };
  // In one chain for each family.
  struct Door {
    std::string chain;
    uint32_t virtual_address = 0;  // 0: a published port of the node
    PortKey port = {};
    uint64_t ipv6_prefix = 0;     // of the virtual address and the targets; 0: none has IPv6
    std::vector<Target> targets;  // not empty
    bool is_at_localhost = false;
    bool keeps_source = false;
    Subnet only_at{0, 0};  // these addresses of the node; /0: all

    void add(const NetworkAddress& task, uint16_t to_port);
    bool operator==(const Door&) const = default;

    bool has(Family family) const;
    // The same elements of maps lead to both.
    bool stays_as(const Door& next, Family family) const;
    const char* map() const;  // in which it is found
    std::string key(Family family) const;
    bool takes_datagrams() const;
  };
  using Echo = std::pair<uint32_t, uint32_t>;  // the last 32 bits of the source and destination
  struct Rules {
    std::vector<Door> doors;
    std::vector<Echo> echoes;  // in order, each once
    std::vector<PortKey> ports;

    bool has(Family family, const Echo& echo) const;
  };

  Rules rules_for(ServiceId id);
  static void add_virtual(const wire::ServicePlace& place,
                          const std::vector<const wire::Endpoint*>& tasks, Rules& rules);
  void add_port(const PublishedPort& port, ServiceId service,
                const std::vector<const wire::Endpoint*>& tasks, Rules& rules);
  void release_ports(ServiceId id);
  void remove_old(const Rules& before, const Rules& after, std::vector<Message>& messages);
  void add_new(const Rules& before, const Rules& after, std::vector<Message>& messages);
  static void open(const Door& door, Family family, std::vector<Message>& messages);
  void replace_rule(const Door& door, Family family, std::vector<Message>& messages);
  nft::RuleMap add_targets(const Door& door, Family family, std::vector<Message>& messages);
  static void close(const Door& door, Family family, std::vector<Message>& messages);

  const dns::NameTable& known_;
  ReservedPorts reserved_;
  std::set<ServiceId> changed_;
  StaleFlows stale_;
  std::map<ServiceId, Rules> installed_;
  std::map<std::string, ServiceId> refused_;  // "80/tcp"
  uint32_t last_rule_map_ = 0;
  uint32_t first_target_;
};

}  // namespace es::dataplane
