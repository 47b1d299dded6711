#include "platform/linux/dataplane/kernel_watch.h"

#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

// One command causes many notifications; this delay merges them into one repair. It adds to the
// time for which tasks are without their rules.
constexpr Duration kDebounceDelay = milliseconds(50);
// Against a program that undoes each repair within kReactionTime, these bound the processor time.
constexpr Duration kMaxRepairDelay = seconds(2);
constexpr Duration kReactionTime = milliseconds(500);

}  // namespace

KernelWatch::Source table_changes() {
  return {NETLINK_NETFILTER, {NFNLGRP_NFTABLES}, is_about_table};
}

KernelWatch::Source forwarding_changes() {
  return {NETLINK_ROUTE, {RTNLGRP_IPV4_NETCONF, RTNLGRP_IPV6_NETCONF}, [](std::string_view) {
            return true;
          }};
}

KernelWatch::Source interface_changes() {
  return {NETLINK_ROUTE,
          {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR},
          is_about_host_interface};
}

KernelWatch::Source address_changes() {
  return {NETLINK_ROUTE, {RTNLGRP_IPV4_IFADDR}, is_about_own_address};
}

KernelWatch::Source foreign_table_changes() {
  return {NETLINK_NETFILTER, {NFNLGRP_NFTABLES}, is_about_foreign_table};
}

KernelWatch::Source routing_changes() {
  // Routes to other nodes come by the hundred, all through one device.
  auto name_of = [last = 0, name = std::string()](int device) mutable {
    if (std::exchange(last, device) == device) return name;
    char found[IF_NAMESIZE] = {};
    name = if_indextoname(static_cast<unsigned>(device), found) == nullptr ? "" : found;
    return name;
  };
  return {NETLINK_ROUTE,
          {RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE},
          [cached = std::function<std::string(int)>(std::move(name_of))](
              std::string_view messages) { return may_affect_data_paths(messages, cached); }};
}

KernelWatch::Source device_failures(std::function<bool(int device)> is_ours) {
  return {NETLINK_ROUTE,
          {RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE},
          [is_ours = std::move(is_ours)](std::string_view messages) {
            return std::ranges::any_of(failed_devices(messages), is_ours);
          },
          true};
}

// Reads all pending notifications. Returns whether any is relevant.
bool KernelWatch::drain() {
  std::array<char, 16 << 10> messages;
  bool has_changed = false;
  for (;;) {
    const ssize_t size = ::recv(readable_->file().get(), messages.data(), messages.size(), 0);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0 && errno != ENOBUFS) return has_changed;
    // After an overrun, assume a change.
    has_changed = has_changed || size < 0 ||
                  source_.is_relevant({messages.data(), static_cast<size_t>(size)});
  }
}

KernelWatch::KernelWatch(loop::Loop& loop, const Source& source, std::function<void()> changed)
    : loop_(loop), source_(source), changed_(loop, [this, changed = std::move(changed)] {
        is_due_ = true;
        contested_until_ = loop_.now() + kReactionTime;
        changed();
      }) {}

bool KernelWatch::has_changes() { return (readable_ && drain()) || changed_.armed() || is_due_; }

Status KernelWatch::restart() {
  changed_.cancel();
  is_due_ = false;
  if (readable_) {
    drain();
    return {};
  }
  os::FileHandle socket(
      ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, source_.protocol));
  sockaddr_nl any{};
  any.nl_family = AF_NETLINK;
  const auto joins = [&](int group) {
    return setsockopt(socket.get(), SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) == 0;
  };
  if (!socket || bind(socket.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0 ||
      !std::ranges::all_of(source_.groups, joins))
    return os::os_error("cannot watch the network settings of the kernel");
  readable_.emplace(loop_, std::move(socket), [this] { on_ready(); });
  return {};
}

void KernelWatch::on_ready() {
  if (!drain() || changed_.armed()) return;
  const bool is_contested = source_.backs_off && loop_.now() < contested_until_;
  delay_ = is_contested ? std::min(delay_ + delay_, kMaxRepairDelay) : kDebounceDelay;
  changed_.after(delay_);
}

}  // namespace es::dataplane
