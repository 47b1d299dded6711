#pragma once
// MemberSupervisor: starts and stops the Member. While it runs, tells it about changes of the host,
// and keeps the disk's lock current.

#include <functional>
#include <string>
#include <vector>

#include "platform/linux/dataplane/host_routes.h"
#include "platform/linux/dataplane/kernel_watch.h"
#include "services/daemon/host/reboot.h"
#include "services/daemon/membership/autolock.h"

namespace es::daemon {

class MemberSupervisor {
 public:
  // `on_end`: as in MemberPorts.
  MemberSupervisor(const Resources& resources, std::function<void(std::string reason)> on_end);
  ~MemberSupervisor();

  // Pre: the store and the runtime are open, and `loaded` contains a membership. Errors: those of
  // Member::start().
  Status start(crypto::NodeIdentity identity, const ports::Loaded& loaded,
               const std::vector<ports::AdoptedContainer>& containers);
  // Does nothing if there is no member.
  void stop() { node_.member.set(nullptr); }
  // Call this when the membership ends. They outlast stop(), because tasks use them.
  void remove_routes() { route_to_managers({}, {}); }

 private:
  std::string use_tunnel_key(crypto::Secret key);
  void reconcile_lock();
  void poll_host();
  void interfaces_changed();
  void check_link();
  void route_to_managers(const std::vector<wire::ManagerAddress>& managers,
                         const std::string& own_ip);
  void network_changed();

  const Resources& node_;
  Rebooter rebooter_{node_.post, node_.member, node_.log.with_component("host")};
  std::function<void(std::string)> on_end_;
  Autolock autolock_;
  loop::Timer poll_timer_;
  dataplane::KernelWatch interface_watch_;
  dataplane::HostRoutes manager_routes_;
  dataplane::KernelWatch firewall_watch_{node_.loop, dataplane::foreign_table_changes(),
                                         [this] { network_changed(); }};
  dataplane::KernelWatch routing_watch_{node_.loop, dataplane::routing_changes(),
                                        [this] { network_changed(); }};
  size_t host_only_addresses_;   // how many the board had at the last change of an interface
  bool has_link_ = true;         // as the member knows it
  uint64_t tunnel_packets_ = 0;  // at the last poll
};

}  // namespace es::daemon
