#include "platform/linux/dataplane/address_probe.h"

#include <utility>

namespace es::dataplane {

void AddressProbe::start(const FloatingAddress& address, Done<void> done) {
  if (socket_) return done(unavailable("another floating address is being probed; try again"));
  if (Status opened = open(address); !opened.ok()) return done(std::move(opened));
  done_ = std::move(done);
  sent_ = 0;
  send();
}

Status AddressProbe::open(const FloatingAddress& address) {
  ip_ = address.ip;
  const std::string subject = "the floating address " + ipv4_text(ip_);
  const Result<ArpInterface> interface = arp_interface_for(ip_);
  if (!interface.ok()) return invalid(interface.error().message);
  if (interface->index == 0)
    return not_found(subject + " is outside the network of this node; choose a free address in it");
  if (interface->subnet != address.subnet)
    return invalid(subject + " needs the prefix length of the network " +
                   interface->subnet.to_string() + " on " + interface->name);
  ES_TRY(socket_, ArpSocket::open(loop_, *interface, ip_, [this, subject](const ArpPacket& packet) {
           if (packet.sender_ip != ip_) return;
           finish(invalid(subject + " is in use by the host with the MAC address " +
                          mac_text(packet.sender_mac) + "; choose a free address"));
         }));
  return {};
}

void AddressProbe::send() {
  if (sent_++ == kArpProbeCount) return finish({});
  socket_->broadcast({.target_ip = ip_});
  timer_.after(kArpProbeInterval);
}

void AddressProbe::finish(Status status) {
  timer_.cancel();
  socket_.reset();
  std::exchange(done_, nullptr)(std::move(status));
}

}  // namespace es::dataplane
