#pragma once
// KeptAddresses: runs a membership::LeaseKeeper for each link that has had a lease, and stores the
// leases. It needs neither the store nor a Member, so a locked manager can be reached, too. If it
// is destroyed, the addresses stay, and the next daemon adopts them.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/membership/lease_keeper.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/dataplane/kernel_watch.h"
#include "platform/linux/loop/jobs.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

class KeptAddresses {
 public:
  // `settings` outlives this object.
  KeptAddresses(loop::Loop& loop, loop::Post post, const config::Settings& settings, Logger log);

  // Call it when the board may have entered or left a cluster. Outside one, it keeps nothing.
  void membership_changed();

 private:
  struct Link {
    membership::LeaseKeeper keeper;
    std::unique_ptr<dataplane::ArpSocket> socket;  // while the keeper listens
  };

  void refresh();
  Status step(const std::string& device, Link& link,
              const std::vector<dataplane::HostAddress>& addresses);
  Status listen(const dataplane::ArpInterface& interface, Link& link);
  void save();

  loop::Loop& loop_;
  const config::Settings& settings_;
  Logger log_;
  bool is_enabled_;
  std::map<std::string, Link> links_;  // by the name of the device
  std::string saved_;                  // the content of the file; empty: there is none
  dataplane::KernelWatch watch_;
  loop::Timer timer_{loop_, [this] { refresh(); }};
  loop::Timer settle_timer_{loop_, [this] { refresh(); }};
  loop::Jobs writes_;
};

}  // namespace es::daemon
