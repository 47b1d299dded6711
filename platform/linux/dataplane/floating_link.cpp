#include "platform/linux/dataplane/floating_link.h"

#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/neighbours.h"

namespace es::dataplane {

namespace {

constexpr size_t kMaxAskedNeighbours = 16;  // at a time

// The kernel never chooses an address with the scope "host" as a source. With the prefix of the
// LAN, it would be a secondary address, and be promoted when the lease of the primary one ends.
Message floating_address_message(const ArpInterface& interface, uint32_t ip, Duration lifetime) {
  ifaddrmsg header{};
  header.ifa_family = AF_INET;
  header.ifa_prefixlen = 32;
  header.ifa_scope = RT_SCOPE_HOST;
  header.ifa_index = static_cast<uint32_t>(interface.index);
  const auto lifetime_s = static_cast<uint32_t>(lifetime.ms() / 1'000);
  Message message = lifetime_s == 0 ? Message(RTM_DELADDR, 0, header)
                                    : Message(RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, header);
  message.add(IFA_LOCAL, IpAddress(ip).bytes());
  message.add(IFA_ADDRESS, IpAddress(ip).bytes());
  std::string label = interface.name.substr(0, IFNAMSIZ - 1 - kFloatingLabelSuffix.size());
  message.add_text(IFA_LABEL, label.append(kFloatingLabelSuffix));
  const ifa_cacheinfo times{lifetime_s, lifetime_s, 0, 0};
  if (lifetime_s != 0)
    message.add(IFA_CACHEINFO, {reinterpret_cast<const char*>(&times), sizeof times});
  return message;
}

}  // namespace

FloatingLink::FloatingLink(loop::Loop& loop, TaskNetwork& tasks)
    : loop_(loop), tasks_(tasks), handover_end_(loop, [this] { tasks_.set_handed_over(0); }) {}

void FloatingLink::watch(uint32_t floating_ip, Listener& listener) {
  close();
  ip_ = floating_ip;
  listener_ = &listener;
  refresh();
}

void FloatingLink::refresh() {
  if (ip_ == 0) return;
  const Result<ArpInterface> found = arp_interface_for(ip_);
  if (found.ok() && *found == interface_ && !has_failed_) return;
  close();
  const Status opened = found.ok() ? open(*found) : Status(found.error());
  has_failed_ = !opened.ok();
  listener_->on_lan_changed(
      {interface_.own_ip, has_failed_ ? opened.error().message : "", interface_.is_wireless});
}

Status FloatingLink::open(const ArpInterface& interface) {
  if (interface.index == 0) return {};
  ES_TRY(socket_, ArpSocket::open(loop_, interface, ip_, [this](const ArpPacket& packet) {
           listener_->on_arp(packet, gateway_ != 0 && packet.sender_ip == gateway_);
         }));
  interface_ = interface;
  return {};
}

void FloatingLink::close() {
  if (socket_) static_cast<void>(change_address({}).ok());  // it may not be assigned
  socket_.reset();
  interface_ = {};
}

void FloatingLink::broadcast(ArpPacket packet) {
  if (socket_) socket_->broadcast(packet);
}

void FloatingLink::ask_neighbours(ports::Neighbours whom) {
  if (!socket_) return;
  const auto ask = [this](uint32_t ip) {
    if (ip != 0 && ip != ip_) socket_->broadcast({.sender_ip = interface_.own_ip, .target_ip = ip});
  };
  const bool asks_all = whom == ports::Neighbours::kAll;
  gateway_ = default_gateway(interface_.name);
  if (gateway_ == 0 && !asks_all) return;
  socket_->receive_next_from(asks_all ? Subnet{0, 0} : Subnet{gateway_, 32});
  ask(gateway_);
  if (!asks_all) return;
  std::vector<uint32_t> neighbours = cached_neighbours(interface_.name);
  std::erase(neighbours, gateway_);
  for (size_t i = 0; i < std::min(neighbours.size(), kMaxAskedNeighbours); ++i)
    ask(neighbours[next_neighbour_++ % neighbours.size()]);
}

Status FloatingLink::change_address(Duration lifetime) {
  return netlink_.request(floating_address_message(interface_, ip_, lifetime),
                          "cannot assign the floating address");
}

void FloatingLink::assign(Duration lifetime) {
  if (!socket_) return;
  if (lifetime == Duration()) {
    tasks_.set_handed_over(ip_);  // first, so that no packet is dropped in between
    handover_end_.after(seconds(2));
  }
  const Status assigned = change_address(lifetime);
  if (assigned.ok() || lifetime == Duration()) return;  // it may have expired
  socket_.reset();
  interface_ = {};
  has_failed_ = true;
  listener_->on_lan_changed({0, assigned.error().message});
}

void FloatingLink::send_from_address(ServiceId service) {
  tasks_.set_floating_source(service.empty() || !socket_
                                 ? FloatingSource()
                                 : FloatingSource{ip_, interface_.name, service});
}

}  // namespace es::dataplane
