#pragma once
// TaskNetwork: gives each task a network namespace with one veth device, which has the task's
// addresses. The node routes packets to and from this device. See
// docs/internals/design/networks.md#routing.
//
// Each address has a host route and a permanent neighbour entry, so there is no ARP.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/log.h"
#include "core/base/result.h"
#include "core/model/network.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/balancer.h"
#include "platform/linux/dataplane/connection_reaper.h"
#include "platform/linux/dataplane/forwarding.h"
#include "platform/linux/dataplane/handshake_watch.h"
#include "platform/linux/dataplane/kernel_watch.h"
#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/overlay.h"
#include "platform/linux/dataplane/probe_plan.h"
#include "platform/linux/dataplane/state_journal.h"
#include "platform/linux/dataplane/task_routes.h"
#include "platform/linux/dns/name_server.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class TaskNetwork {
 public:
  // Returns the name servers that the service of a task names, as in resolv.conf(5); empty: none.
  using OwnServers = std::function<std::string(TaskId task)>;

  // `directory`: absolute; holds a file for each namespace. `has_ipv6`: this kernel has it.
  // Otherwise, the IPv6 addresses in the network state are ignored.
  TaskNetwork(loop::Loop& loop, std::string directory, OwnServers own_servers, Logger log,
              bool has_ipv6);

  // Without a key, packets of encrypted networks do not leave the node.
  void use_tunnel_key(crypto::Secret key);

  // Serves a task that an earlier daemon has started. `name_socket`: see dns::Sockets::open(). No
  // effect if the task has no network.
  void adopt(TaskId task, os::FileHandle name_socket);

  // Returns the file of the namespace. The first one also lets the node forward packets, and
  // installs the firewall. Errors: kIo. Leaves nothing behind after an error.
  Result<std::string> create(TaskId task, std::vector<NetworkAddress> addresses);
  // Returns the file of the namespace, which exists from create() until remove().
  std::string path_of(TaskId task) const;
  // No effect if there is none. The last one also removes the firewall.
  void remove(TaskId task);

  // See Balancer::drain_time().
  Duration drain_time(TaskId task) const { return balancer_.drain_time(task); }

  // Connections no longer go to tasks on a node that this one has lost, as long as there are
  // others. Those that exist end as dns::StaleConnections decides.
  void mark_node(NodeId node, bool is_lost, bool may_answer = false);
  // The packets that tasks or clients have sent to other nodes. New rules count from 0.
  uint64_t tunnel_packets();
  // Call this when another program has changed a routing rule.
  void routing_changed();
  // Sets up the probe namespace, which then stays as long as the firewall. Returns nothing if the
  // node has no networks and no tasks, or after an error. See ports::Runtime::probe_paths().
  std::optional<ProbePlan> plan_probe(const std::vector<NodeId>& nodes, bool all_have_tunnels);
  // Lets the node route packets for this address, which it has just given up; 0 ends that.
  void set_handed_over(uint32_t floating_ip);
  // Replaces the last one. The flows of the ports that this affects begin anew.
  void set_floating_source(FloatingSource source);
  const dns::NameServer& name_server() const { return names_; }
  // Published ports that another program of this node uses, such as "8080/tcp"; at most
  // kMaxRefusedPorts.
  std::vector<std::string> refused_ports() const;
  // Conditions that may break the connections of tasks, one sentence each.
  std::vector<std::string> warnings() const;

  // Applies changes of the network state to DNS, routes, the firewall and published ports. After an
  // error, retries by itself. Errors: kIo.
  Status update(const std::vector<wire::NetworkState>& state,
                const std::vector<wire::NetworkStateId>& removed,
                wire::NetworkStateScope scope = wire::NetworkStateScope::kChanges);

  // With true, keeps a copy of the network state beside `directory`, from now on or as soon as the
  // state is known. With false, removes it. Costs nothing if the value stays the same.
  void keep_journal(bool is_wanted);
  // Applies the copy of an earlier daemon, if there is one, instead of update(). After an error,
  // retries by itself.
  void replay_journal();

 private:
  JournalRecord snapshot() const;
  void write_journal(const std::vector<wire::NetworkState>& state,
                     const std::vector<wire::NetworkStateId>& removed);
  void remove_existing(TaskId task);
  Status serve_names(TaskId task, const NetworkNamespace& netns, os::FileHandle inherited);
  dns::Upstream upstream_of(TaskId task, std::string own_servers) const;
  FirewallSpec wanted_rules();
  bool is_needed() const;
  Status reconcile();
  void reconcile_or_log();
  Status install_all();
  Status install_rules();
  Status install_routes();
  void check_handshake(uint32_t ip);
  void clean_up();
  bool has_tasks() const;
  Status set_up_inside(const std::vector<NetworkAddress>& addresses) const;
  Status set_up_outside(const std::string& name,
                        const std::vector<NetworkAddress>& addresses) const;
  std::string probe_path() const { return directory_ + ".probe"; }

  const std::string directory_;
  const Logger log_;
  const bool has_ipv6_;
  dns::NameServer names_;
  NetlinkSocket netfilter_{NETLINK_NETFILTER};
  Overlay overlay_;
  Balancer balancer_;
  ConnectionReaper reaper_;
  StateJournal journal_{directory_ + ".journal", [this] { return snapshot(); }};
  loop::Timer retry_;
  // What the kernel reports, and what may need a repair.
  struct {
    KernelWatch table;
    KernelWatch tunnel;
    HandshakeWatch handshakes;
  } watches_;
  UnleasedAddressWatch unleased_;
  TaskRoutes task_routes_;
  Forwarding forwarding_;
  FirewallSpec last_rules_;  // while the node had networks
  // By this daemon; an earlier one may have installed others.
  std::optional<FirewallSpec> installed_;
  // UDP flows to backends may exist. Otherwise the conntrack dump is skipped, which takes the
  // kernel longer than all other changes.
  bool has_udp_flows_ = false;
  bool has_state_ = false;  // the network state is known, not only its names
  bool is_clean_ = false;   // nothing of ours is in the kernel
};

}  // namespace es::dataplane
