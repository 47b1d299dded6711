#pragma once
// Lan: the interface of this machine in whose network the floating address lies.

#include <cstdint>
#include <string>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/arp.h"

namespace es::ports {

struct LanLink {
  uint32_t own_ip = 0;     // of the interface; 0: none has a carrier, or it cannot be used
  std::string error = {};  // why it cannot be used; empty if there is none
  bool is_wireless = false;
};

// The machines that Lan::ask_neighbours() asks. kAll: the gateway, and those in the ARP cache.
enum class Neighbours : uint8_t { kGateway, kAll };

class Lan {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // The floating address is not assigned after this.
    virtual void on_lan_changed(const LanLink& link) = 0;
    // Another machine has sent a packet from the floating address, or a probe for it, or the packet
    // that ask_neighbours() waits for.
    virtual void on_arp(const ArpPacket& packet, bool is_from_gateway) = 0;
  };

  virtual ~Lan() = default;

  // Replaces the floating address; 0: none. The link counts as missing until `listener` is told
  // otherwise, which may happen at once. Pre: the previous address is not assigned.
  virtual void watch(uint32_t floating_ip, Listener& listener) = 0;
  // Broadcasts the packet, with the interface's MAC address as its sender. May fail silently.
  virtual void broadcast(ArpPacket packet) = 0;
  // Sends ARP requests to a bounded number of these machines. The listener gets the next packet of
  // the gateway or, for kAll, of any other machine, whatever address it is about.
  virtual void ask_neighbours(Neighbours whom) = 0;
  // Assigns the floating address to the interface, which loses it after `lifetime` (whole seconds)
  // even if this process is dead. 0 removes it now; packets that still arrive for it are then
  // routed on to the next holder for two seconds. A failure is reported as a change of the link.
  virtual void assign(Duration lifetime) = 0;
  // From now on, the flows that this node's tasks of `service` open from their published UDP ports have
  // the floating address as their source. An empty ID ends that.
  virtual void send_from_address(ServiceId service) = 0;
};

}  // namespace es::ports
