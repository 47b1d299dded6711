#pragma once
// Forwarding: enables IP forwarding for tasks, and keeps it apart from that of other programs, such
// as a VPN, a hotspot or a Docker engine.
//
// IPv4: we set conf/DEVICE/forwarding, and leave net.ipv4.ip_forward to others. IPv6: only
// conf/all/forwarding has an effect. Setting it also sets that of each device and conf/default,
// which we put back, so that a new 1 there comes from another program. It is on only while tasks need
// it, because Linux then no longer turns from a dead router to another one.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/kernel_watch.h"

namespace es::dataplane {

class Forwarding {
 public:
  // `path`: a file on a tmpfs, which tells the next daemon the settings from before start().
  // `was_started`: an earlier daemon has left tasks or a tunnel. If it has left no such file, all
  // settings count as ours. `changed`: the settings may have changed; call the next two again.
  Forwarding(loop::Loop& loop, std::string path, bool has_ipv6, bool was_started,
             std::function<void()> changed);

  // For each family that no other program forwards altogether: the devices whose packets it does
  // forward. Valid until the next call, or stop().
  const std::map<Family, std::set<std::string>>& devices_of_others();

  // Lets all present and future devices forward IPv4, and with `needs_ipv6` also IPv6. Without it, this
  // ends the forwarding of IPv6 as stop() does. No effect if nothing has changed.
  // Pre: devices_of_others() was called after the last stop(). Errors: kIo.
  Status start(bool needs_ipv6);
  // Switches off what start() has switched on, unless another program wants it by now.
  void stop();
  // Returns true if this daemon or an earlier one has switched the forwarding of IPv6 on.
  bool owns_ipv6() const;

  // The floating address, while it is routed to its next holder; otherwise 0.
  uint32_t handed_over() const { return handed_over_; }
  void set_handed_over(uint32_t floating_ip) { handed_over_ = floating_ip; }

 private:
  void read_settings();
  Status switch_on();
  void release_ipv6();
  bool was_on(Family family, const std::string& device) const;
  bool is_router(Family family) const;

  const std::string path_;
  const bool has_ipv6_;
  // The values that settings would have without us, by their path; those of IPv6 only while
  // owns_ipv6(). Nothing: not started.
  std::optional<std::map<std::string, bool>> original_;
  std::string saved_;  // the content of the file
  KernelWatch watch_;
  // Both hold until the settings change.
  std::optional<std::map<Family, std::set<std::string>>> others_;
  bool is_started_ = false;
  bool needs_ipv6_ = false;  // at the last start()
  uint32_t handed_over_ = 0;
};

}  // namespace es::dataplane
