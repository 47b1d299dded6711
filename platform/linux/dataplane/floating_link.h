#pragma once
// FloatingLink: ports::Lan for Linux. If it is destroyed, an assigned address stays for the rest of
// its lifetime, so that a daemon that restarts quickly interrupts no connection.

#include <linux/netlink.h>

#include <cstdint>
#include <functional>
#include <memory>

#include "core/ports/lan.h"
#include "platform/linux/dataplane/arp_socket.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class FloatingLink final : public ports::Lan {
 public:
  // `set_handed_over`: see TaskNetwork::set_handed_over().
  FloatingLink(loop::Loop& loop, std::function<void(uint32_t)> set_handed_over);

  void watch(uint32_t floating_ip, Listener& listener) override;
  void broadcast(ArpPacket packet) override;
  void ask_neighbours(ports::Neighbours whom) override;
  void assign(Duration lifetime) override;

  // Looks for the interface again. Call it when interfaces or addresses have changed, and now and
  // then to recover from an error.
  void refresh();

 private:
  Status open(const ArpInterface& interface);
  void close();
  Status change_address(Duration lifetime);

  loop::Loop& loop_;
  const std::function<void(uint32_t)> set_handed_over_;
  loop::Timer handover_end_;
  Listener* listener_ = nullptr;
  uint32_t ip_ = 0;
  ArpInterface interface_;
  uint32_t gateway_ = 0;               // as of the last ask_neighbours(); 0: none
  size_t next_neighbour_ = 0;          // a long ARP cache is asked in turns
  std::unique_ptr<ArpSocket> socket_;  // null without an interface
  NetlinkSocket netlink_{NETLINK_ROUTE};
  bool has_failed_ = false;  // the listener was last told of an error
};

}  // namespace es::dataplane
