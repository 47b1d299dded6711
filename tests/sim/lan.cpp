#include "tests/sim/lan.h"

#include "core/model/ipv4.h"

namespace es::sim {

namespace {

constexpr Duration kArpDelay = microseconds(500);
constexpr Duration kAddressExpiryLag = milliseconds(250);  // Linux rounds its timer up
constexpr uint64_t kForeignMac = 0x0200'00ff'ffff;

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
  return has_link_ && other.has_link_ && segment_.network.reaches(board_, other.board_);
}

void LanPort::watch(uint32_t floating_ip, Listener& listener) {
  segment_.changed_at = segment_.schedule.now();
  floating_ip_ = floating_ip;
  listener_ = &listener;
  if (watched() != 0) listener.on_lan_changed({own_ip_});
}

void LanPort::set_interface(const std::string& ip, bool has_link) {
  segment_.changed_at = segment_.schedule.now();
  own_ip_ = parse_ipv4(ip).value_or(0);
  has_link_ = has_link;
  assign({});
  if (listener_ != nullptr && floating_ip_ != 0)
    listener_->on_lan_changed({watched() != 0 ? own_ip_ : 0});
}

void LanPort::daemon_died() {
  segment_.changed_at = segment_.schedule.now();
  listener_ = nullptr;
}

void LanPort::assign(Duration lifetime) {
  assigned_ = floating_ip_;
  expires_at_ =
      lifetime == Duration() ? Instant() : segment_.schedule.now() + lifetime + kAddressExpiryLag;
}

void LanPort::broadcast(ArpPacket packet) {
  if (watched() == 0) return;
  packet.sender_mac = mac();
  const auto reply_from = [&](uint64_t sender) {
    if (packet.sender_ip == 0) deliver({false, sender, packet.target_ip, mac(), 0});
  };
  for (LanPort* other : segment_.ports) {
    if (other == this || !reaches(*other)) continue;
    other->deliver(packet);
    if (other->has(packet.target_ip)) reply_from(other->mac());
  }
  if (segment_.foreign_ip == packet.target_ip) reply_from(kForeignMac);
}

void LanPort::deliver(const ArpPacket& packet) {
  segment_.schedule.after(kArpDelay, [this, packet] {
    if (watched() != 0) listener_->on_arp(packet);
  });
}

}  // namespace es::sim
