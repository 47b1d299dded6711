#pragma once
// Discovery on the LAN. DiscoveryResponder runs on managers, and DiscoveryFinder on a joiner, or on
// a node that has lost its managers. They use multicast, which switches forward only to listeners,
// and also broadcast, because some access points drop multicast. Datagrams are sent through each
// interface explicitly, so no routes are needed. IPv4 only.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/backoff.h"
#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/discovery_message.h"
#include "platform/linux/transport/interfaces.h"

namespace es::transport {

// A UDP socket that sends through a given interface.
class LanSocket {
 public:
  using OnDatagram = std::function<void(const SocketAddress& from, std::string_view datagram)>;

  LanSocket(loop::Loop& loop, OnDatagram on_datagram)
      : loop_(loop), on_datagram_(std::move(on_datagram)) {}
  LanSocket(const LanSocket&) = delete;
  LanSocket& operator=(const LanSocket&) = delete;

  // Port 0 selects a free port. Several daemons on one machine can share the discovery port.
  // Errors: kIo.
  Status open(uint16_t port);
  void close() { udp_.reset(); }
  // Does not report errors: they concern one interface (gone, no carrier), and another one may
  // work.
  void send(sockaddr_in to, unsigned interface_index, std::string_view datagram);
  void join(const in_addr& group, const Interface& on);

 private:
  int fd() const;

  loop::Loop& loop_;
  OnDatagram on_datagram_;
  loop::Handle<uv_udp_t> udp_;
};

class DiscoveryResponder {
 public:
  // The limit per IP address keeps one board from starving the others; a finder needs only one
  // reply. The total limit bounds an attacker who changes addresses, to 100 KiB/s.
  static constexpr int kMaxRepliesPerIpPerSecond = 5;
  static constexpr int kMaxRepliesPerSecond = 200;

  // `managers` is called for each reply. It returns the addresses of the cluster's managers, the
  // nearest first.
  DiscoveryResponder(loop::Loop& loop, crypto::Digest ca_digest,
                     std::function<std::vector<SocketAddress>()> managers);

  // Errors: kIo.
  Status start();

 private:
  void on_datagram(const SocketAddress& from, std::string_view datagram);
  bool may_reply(const std::string& ip);
  void join_groups();

  loop::Loop& loop_;
  crypto::Digest ca_digest_;
  std::function<std::vector<SocketAddress>()> managers_;
  std::set<std::pair<std::string, uint32_t>> joined_;  // interface and address
  Instant window_start_;
  int replies_in_window_ = 0;
  std::map<std::string, int> replies_by_ip_;  // in the current window of one second
  LanSocket socket_;
  loop::Timer refresh_;
};

// Length of one search of the LAN. With the finder's backoff, this is five queries.
constexpr Duration kDiscoveryTimeout = seconds(5);

class DiscoveryFinder {
 public:
  // `on_found` gets managers that claim to belong to this cluster, each address once, as replies
  // arrive. `on_end` is called after the deadline. Both may destroy the finder.
  DiscoveryFinder(loop::Loop& loop, crypto::Digest ca_digest,
                  std::function<void(std::vector<SocketAddress>)> on_found,
                  std::function<void()> on_end);

  // Sends a query immediately, and repeats it with exponential backoff until `deadline`. Errors:
  // kIo, kUnavailable (this machine is not on a LAN).
  Status start(Instant deadline);

 private:
  void send_query();
  void on_datagram(std::string_view datagram);

  loop::Loop& loop_;
  crypto::Digest ca_digest_;
  std::function<void(std::vector<SocketAddress>)> on_found_;
  std::function<void()> on_end_;
  DiscoveryQuery query_;
  Instant deadline_;
  Backoff backoff_;
  std::set<SocketAddress> found_;
  LanSocket socket_;
  loop::Timer next_;
};

}  // namespace es::transport
