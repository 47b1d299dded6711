#pragma once
// KernelWatch: listens to netlink notifications, to detect that another program has changed kernel
// state that we depend on, for example with `nft flush ruleset`.

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class KernelWatch {
 public:
  struct Source {
    int protocol;  // NETLINK_ROUTE or NETLINK_NETFILTER
    std::vector<int> groups;
    std::function<bool(std::string_view messages)> is_relevant;
    // While each repair is followed by another change, the delay doubles, up to 2 s.
    bool backs_off = false;
  };

  // `changed` is called soon after a change, once for several.
  KernelWatch(loop::Loop& loop, const Source& source, std::function<void()> changed);

  // True if there was a relevant change since the last restart().
  bool has_changes();
  // Reports what changes from now on, and nothing earlier. Call this after each change of our own.
  // Errors: kIo.
  Status restart();

 private:
  void on_ready();
  bool drain();

  loop::Loop& loop_;
  const Source source_;
  std::optional<loop::Readable> readable_;
  bool is_due_ = false;      // `changed` was called, but nothing has followed
  Duration delay_;           // before the last call of `changed`
  Instant contested_until_;  // an earlier change counts as a reaction to that call
  loop::Timer changed_;
};

KernelWatch::Source table_changes();       // of our nftables tables
KernelWatch::Source forwarding_changes();  // of any device
KernelWatch::Source interface_changes();   // carrier and addresses of the host's interfaces
KernelWatch::Source address_changes();     // IPv4, of any device
// What may break or repair the paths of tasks: other nftables tables; routes and routing rules,
// which also change with the addresses of the host.
KernelWatch::Source foreign_table_changes();
KernelWatch::Source routing_changes();
// One of these devices is removed, goes down, or loses a route.
KernelWatch::Source device_failures(std::function<bool(int device)> is_ours);

}  // namespace es::dataplane
