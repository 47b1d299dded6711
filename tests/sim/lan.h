#pragma once
// The link layer of the simulated boards, as far as the floating address needs it. ARP packets obey
// the cuts of Network, and wait in a stalled link, but are not lost otherwise.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/ports/lan.h"
#include "tests/sim/network.h"
#include "tests/sim/schedule.h"

namespace es::sim {

class LanPort;

struct Segment {
  Schedule& schedule;
  Network& network;
  std::vector<LanPort*> ports = {};  // by board
  uint32_t foreign_ip = 0;  // of a host that reaches all boards, but speaks only when asked
  Instant changed_at = {};  // a port last began or ceased to take part
};

// A board's interface and kernel. Its network is the /16 of its address.
class LanPort final : public ports::Lan {
 public:
  // `segment` keeps a pointer to this object.
  LanPort(Segment& segment, size_t board, const std::string& ip);

  void watch(uint32_t floating_ip, Listener& listener) override;
  void broadcast(ArpPacket packet) override;
  void ask_neighbours(ports::Neighbours whom) override;
  void assign(Duration lifetime) override;
  void send_from_address(ServiceId service) override { source_service_ = service; }

  void set_interface(const std::string& ip, bool has_link);
  void daemon_died();
  void set_wireless(bool is_wireless);
  // Without this, a board reaches the gateway unless it is cut off from all of several others.
  void set_reaches_gateway(bool reaches);
  // The link keeps its carrier, but its frames wait in both directions.
  void stall(Duration length);

  size_t board() const { return board_; }
  // The floating address, if a daemon watches it and has a link; otherwise 0.
  uint32_t watched() const;
  bool has(uint32_t ip) const { return assigned_ == ip && segment_.schedule.now() < expires_at_; }
  ServiceId source_service() const { return source_service_; }
  bool reaches(const LanPort& other) const;
  // True if the gateway or another board would answer now.
  bool has_neighbour() const;
  // True if the daemon has ever taken the address without having received a packet shortly before.
  bool took_address_in_silence() const { return took_address_in_silence_; }

 private:
  bool passes_frames() const { return has_link_ && segment_.schedule.now() >= stalled_until_; }
  bool reaches_gateway() const;
  void report_link();
  void after_stall(std::function<void()> action);
  void send_to(LanPort& other, const ArpPacket& packet);
  void deliver(const ArpPacket& packet);
  uint64_t mac() const { return 0x0200'0000'0000 + board_; }

  Segment& segment_;
  const size_t board_;
  uint32_t own_ip_;
  bool has_link_ = true;
  uint32_t floating_ip_ = 0;
  Listener* listener_ = nullptr;
  uint32_t assigned_ = 0;
  Instant expires_at_;
  ServiceId source_service_;
  bool is_wireless_ = false;
  std::optional<bool> reaches_gateway_;
  Instant stalled_until_;
  bool awaits_any_packet_ = false;
  Instant received_at_ = kNever;
  bool took_address_in_silence_ = false;
};

}  // namespace es::sim
