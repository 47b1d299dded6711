#pragma once
// AddressProbe: finds out by ARP whether an address is free, before it becomes the floating address
// (RFC 5227 §2.1).

#include <memory>

#include "core/base/done.h"
#include "core/model/floating_address.h"
#include "platform/linux/dataplane/arp_socket.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class AddressProbe {
 public:
  explicit AddressProbe(loop::Loop& loop) : loop_(loop), timer_(loop, [this] { send(); }) {}

  // Calls `done` within a second, possibly at once, unless this object is destroyed. Errors:
  // kNotFound if this machine is not in that network; kInvalid if the address is in use, or its
  // prefix length is not that of the network; kUnavailable during another probe; kIo.
  void start(const FloatingAddress& address, Done<void> done);

 private:
  Status open(const FloatingAddress& address);
  void send();
  void finish(Status status);

  loop::Loop& loop_;
  loop::Timer timer_;
  std::unique_ptr<ArpSocket> socket_;  // null between probes
  uint32_t ip_ = 0;
  int sent_ = 0;
  Done<void> done_;
};

}  // namespace es::dataplane
