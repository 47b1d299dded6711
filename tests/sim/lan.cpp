#include "tests/sim/lan.h"

#include <algorithm>
#include <utility>

#include "core/model/ipv4.h"

namespace es::sim {

namespace {

constexpr Duration kArpDelay = microseconds(500);
constexpr Duration kAddressExpiryLag = milliseconds(250);  // Linux rounds its timer up
constexpr uint64_t kForeignMac = 0x0200'00ff'ffff;
constexpr uint64_t kGatewayMac = 0x0200'00ff'fffe;

}  // namespace

LanPort::LanPort(Segment& segment, size_t board, const std::string& ip)
    : segment_(segment), board_(board), own_ip_(parse_ipv4(ip).value_or(0)) {
  segment_.ports.push_back(this);
}

uint32_t LanPort::watched() const {
  const bool is_on_lan = has_link_ && Subnet::around(own_ip_, 16).contains(floating_ip_);
  return listener_ != nullptr && is_on_lan ? floating_ip_ : 0;
}

bool LanPort::reaches(const LanPort& other) const {
  return passes_frames() && other.passes_frames() && segment_.network.reaches(board_, other.board_);
}

bool LanPort::reaches_gateway() const {
  if (!passes_frames()) return false;
  if (reaches_gateway_) return *reaches_gateway_;
  return segment_.ports.size() < 3 ||
         std::ranges::any_of(
             segment_.ports,
             [this](const LanPort* other) {
               return other != this && segment_.network.reaches(board_, other->board_);
             });
}

bool LanPort::has_neighbour() const {
  return reaches_gateway() || std::ranges::any_of(segment_.ports, [this](const LanPort* other) {
           return other != this && other->watched() != 0 && reaches(*other);
         });
}

void LanPort::watch(uint32_t floating_ip, Listener& listener) {
  segment_.changed_at = segment_.schedule.now();
  floating_ip_ = floating_ip;
  listener_ = &listener;
  if (watched() != 0) listener.on_lan_changed({own_ip_, {}, is_wireless_});
}

void LanPort::set_interface(const std::string& ip, bool has_link) {
  own_ip_ = parse_ipv4(ip).value_or(0);
  has_link_ = has_link;
  report_link();
}

void LanPort::set_wireless(bool is_wireless) {
  is_wireless_ = is_wireless;
  report_link();
}

void LanPort::set_reaches_gateway(bool reaches) {
  segment_.changed_at = segment_.schedule.now();
  reaches_gateway_ = reaches;
}

void LanPort::stall(Duration length) { stalled_until_ = segment_.schedule.now() + length; }

void LanPort::report_link() {
  segment_.changed_at = segment_.schedule.now();
  assign({});
  if (listener_ != nullptr && floating_ip_ != 0)
    listener_->on_lan_changed({watched() != 0 ? own_ip_ : 0, {}, is_wireless_});
}

void LanPort::daemon_died() {
  source_service_ = {};
  segment_.changed_at = segment_.schedule.now();
  listener_ = nullptr;
}

void LanPort::assign(Duration lifetime) {
  const bool is_silent =
      received_at_ == kNever || segment_.schedule.now() > received_at_ + seconds(5);
  if (lifetime != Duration() && !has(floating_ip_) && is_silent) took_address_in_silence_ = true;
  assigned_ = floating_ip_;
  expires_at_ =
      lifetime == Duration() ? Instant() : segment_.schedule.now() + lifetime + kAddressExpiryLag;
}

void LanPort::broadcast(ArpPacket packet) {
  if (watched() == 0) return;
  packet.sender_mac = mac();
  after_stall([this, packet] {
    for (LanPort* other : segment_.ports) {
      if (other != this) send_to(*other, packet);
    }
    if (segment_.foreign_ip == packet.target_ip && packet.sender_ip != packet.target_ip)
      deliver({false, kForeignMac, packet.target_ip, mac(), packet.sender_ip});
  });
}

// The ARP cache has the other boards, but not the foreign host.
void LanPort::ask_neighbours(ports::Neighbours whom) {
  after_stall([this] {
    const uint32_t gateway = Subnet::around(own_ip_, 16).last() - 1;
    if (reaches_gateway()) deliver({false, kGatewayMac, gateway, mac(), own_ip_});
  });
  awaits_any_packet_ = whom == ports::Neighbours::kAll;
  if (!awaits_any_packet_) return;
  for (const LanPort* other : segment_.ports) {
    if (other != this) broadcast({.sender_ip = own_ip_, .target_ip = other->own_ip_});
  }
}

void LanPort::after_stall(std::function<void()> action) {
  const Instant now = segment_.schedule.now();
  if (now >= stalled_until_) return action();
  segment_.schedule.after(stalled_until_ - now, std::move(action));
}

void LanPort::send_to(LanPort& other, const ArpPacket& packet) {
  other.after_stall([this, &other, packet] {
    if (!reaches(other)) return;
    other.deliver(packet);
    const uint32_t ip = packet.target_ip;
    const bool is_target = other.has(ip) || (other.own_ip_ == ip && other.watched() != 0);
    if (is_target && packet.sender_ip != ip)
      deliver({false, other.mac(), ip, mac(), packet.sender_ip});
  });
}

// Filters like dataplane::ArpSocket. The gateway sends only the replies that were asked for.
void LanPort::deliver(const ArpPacket& packet) {
  const bool is_from_gateway = packet.sender_mac == kGatewayMac;
  const bool is_watched =
      (packet.sender_ip == 0 ? packet.target_ip : packet.sender_ip) == floating_ip_;
  if (!std::exchange(awaits_any_packet_, false) && !is_watched && !is_from_gateway) return;
  segment_.schedule.after(kArpDelay, [this, packet, is_from_gateway] {
    if (watched() == 0) return;
    received_at_ = segment_.schedule.now();
    listener_->on_arp(packet, is_from_gateway);
  });
}

}  // namespace es::sim
