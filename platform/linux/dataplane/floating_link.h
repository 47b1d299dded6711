#pragma once
// FloatingLink: ports::Lan for Linux. If it is destroyed, an assigned address stays for the rest of
// its lifetime, so that a daemon that restarts quickly interrupts no connection.

#include <linux/netlink.h>

#include <cstdint>
#include <memory>

#include "core/ports/lan.h"
#include "platform/linux/dataplane/arp_socket.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/task_network.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class FloatingLink final : public ports::Lan {
 public:
  // Both must outlive this object.
  FloatingLink(loop::Loop& loop, TaskNetwork& tasks);

  void watch(uint32_t floating_ip, Listener& listener) override;
  void broadcast(ArpPacket packet) override;
  void ask_neighbours(ports::Neighbours whom) override;
  void assign(Duration lifetime) override;
  void send_from_address(ServiceId service) override;

  // Looks for the interface again. Call it when interfaces or addresses have changed, and now and
  // then to recover from an error.
  void refresh();

 private:
  Status open(const ArpInterface& interface);
  void close();
  Status change_address(Duration lifetime);

  loop::Loop& loop_;
  TaskNetwork& tasks_;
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
