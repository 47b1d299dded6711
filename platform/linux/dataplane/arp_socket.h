#pragma once
// ArpSocket: sends ARP packets on one interface, and receives those that concern one address. See
// packet(7).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/arp.h"
#include "core/model/ipv4.h"
#include "platform/linux/loop/readable.h"

namespace es::dataplane {

// An interface that uses ARP and has a carrier.
struct ArpInterface {
  std::string name;
  int index = 0;  // 0: there is none
  uint64_t mac = 0;
  uint32_t own_ip = 0;
  Subnet subnet;
  bool is_wireless = false;

  bool operator==(const ArpInterface&) const = default;
};

// Returns the best interface in whose network `ip` lies: one with a kept address ranks last, and
// otherwise a wired one first. Errors: kConflict if `ip` is an address of this machine, other than
// as the floating address; kIo.
Result<ArpInterface> arp_interface_for(uint32_t ip);

class ArpSocket {
 public:
  using Receiver = std::function<void(const ArpPacket&)>;

  // `receiver` gets the packets that other machines send from `ip`, and their probes for it. It may
  // destroy the socket. Errors: kIo, kUnsupported.
  static Result<std::unique_ptr<ArpSocket>> open(loop::Loop& loop, const ArpInterface& interface,
                                                 uint32_t ip, Receiver receiver);

  // Sets the sender's MAC address. A packet that cannot be sent is lost.
  void broadcast(ArpPacket packet) const;
  // The receiver also gets the next packet from an address in `senders`, and perhaps a few that
  // follow it closely. Replaces the previous call.
  void receive_next_from(const Subnet& senders);

 private:
  ArpSocket(loop::Loop& loop, os::FileHandle socket, const ArpInterface& interface, uint32_t ip,
            Receiver receiver);
  void read();

  const int index_;
  const uint64_t mac_;
  const uint32_t ip_;
  std::optional<Subnet> awaited_senders_;
  // A board with Ethernet and Wi-Fi in one LAN receives its own broadcasts (RFC 5227 §2.4).
  const std::vector<uint64_t> own_macs_;
  Receiver receiver_;
  loop::Readable readable_;
};

}  // namespace es::dataplane
