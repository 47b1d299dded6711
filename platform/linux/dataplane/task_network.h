#pragma once
// TaskNetwork: gives each task a network namespace with one device, which has the task's addresses.
// The node forwards the packets between this device and its own ones.
//
// Each address is routed on its own, so the device needs no range, and the task asks nobody where
// an address is.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/model/network.h"
#include "core/wire/network.h"
#include "platform/linux/dns/name_server.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/dataplane/balancer.h"
#include "platform/linux/dataplane/kernel_watch.h"
#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/overlay.h"

namespace es::dataplane {

class TaskNetwork {
 public:
  using Log = std::function<void(std::string_view sentence)>;
  // Returns the name servers that the service of a task names, as in resolv.conf(5); empty: none.
  using OwnServers = std::function<std::string(TaskId task)>;

  // `directory`: absolute; holds a file for each namespace. `has_ipv6`: this kernel has it.
  // Otherwise, this node knows nothing of the others' IPv6 addresses.
  TaskNetwork(loop::Loop& loop, std::string directory, OwnServers own_servers, Log log,
              bool has_ipv6);

  // Without a key, packets of encrypted networks do not leave the node.
  void use_tunnel_key(crypto::Secret key);

  // Serves a task that an earlier daemon has started. `name_socket`: see dns::Sockets::open(). No
  // effect if the task has no network.
  void adopt(TaskId task, os::FileHandle name_socket);

  // Returns the file of the namespace. The first one also lets the node forward packets, and
  // installs the firewall. Errors: kIo. Leaves nothing behind after an error.
  Result<std::string> create(TaskId task, std::vector<NetworkAddress> addresses);
  // No effect if there is none. The last one also removes the firewall.
  void remove(TaskId task);

  Duration drain_time(TaskId task) const { return balancer_.drain_time(task); }

  // Connections no longer go to tasks on a node that this one has lost, as long as there are
  // others.
  void mark_node(NodeId node, bool is_lost);
  const dns::NameServer& name_server() const { return names_; }
  // Published ports that another program of this node uses, such as "8080/tcp"; at most the first
  // ones.
  std::vector<std::string> refused_ports() const;
  // What disturbs tasks on this node, one sentence each.
  std::vector<std::string> obstacles() const;

  // Tasks find and reach others according to these facts, and this node publishes ports. Errors:
  // kIo.
  Status update(const std::vector<wire::NetworkFact>& facts,
                const std::vector<wire::FactId>& removed,
                wire::FactScope scope = wire::FactScope::kChanges);

 private:
  void learn(const std::vector<wire::NetworkFact>& facts, const std::vector<wire::FactId>& removed,
             wire::FactScope scope);
  void remove_existing(TaskId task);
  Status serve_names(TaskId task, const NetworkNamespace& space, os::FileHandle inherited);
  dns::Upstream upstream_of(TaskId task, std::string own_servers) const;
  Rules wanted_rules();
  bool is_needed() const;
  void look_at_forwarding();
  Status settle();
  Status open_up();
  Status install_rules();
  Status install_routes();
  void tell_ports();
  void clean_up();
  bool has_tasks() const;
  Status set_up_inside(const std::vector<NetworkAddress>& addresses) const;
  Status set_up_outside(const std::string& name,
                        const std::vector<NetworkAddress>& addresses) const;
  std::string path_of(TaskId task) const;

  const std::string directory_;
  const Log log_;
  const bool has_ipv6_;
  dns::NameServer names_;
  NetlinkSocket netfilter_{NETLINK_NETFILTER};
  Overlay overlay_;
  Balancer balancer_;
  loop::Timer retry_;
  std::set<std::string> told_ports_;  // that the log has named
  bool has_told_of_rules_ = false;    // that somebody else has changed them
  bool has_told_of_routes_ = false;
  KernelWatch table_watch_;
  KernelWatch forwarding_watch_;
  KernelWatch tunnel_watch_;
  Rules last_rules_;                // while the node had networks
  std::optional<Rules> installed_;  // by this daemon; an earlier one may have installed others
  // Tasks may have UDP connections through virtual addresses, or had some. To look for those of one
  // task takes the kernel longer than all other changes.
  bool has_datagrams_ = false;
  // What is known of the forwarding of packets, until somebody else changes it. Nobody else wants
  // these families forwarded.
  std::optional<std::set<Family>> only_tasks_;
  bool is_forwarding_ = false;
  bool has_heard_ = false;  // what the cluster needs
  bool is_clean_ = false;   // nothing of ours is in the kernel
};

}  // namespace es::dataplane
