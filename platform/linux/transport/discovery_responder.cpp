#include <arpa/inet.h>

#include "platform/linux/transport/discovery.h"

namespace es::transport {

namespace {

// Interfaces come and go. Until a new one has joined the multicast group, broadcast still works.
constexpr Duration kGroupRefreshInterval = minutes(1);

}  // namespace

DiscoveryResponder::DiscoveryResponder(loop::Loop& loop, crypto::Digest ca_digest,
                                       std::function<std::vector<SocketAddress>()> managers)
    : loop_(loop),
      ca_digest_(ca_digest),
      managers_(std::move(managers)),
      socket_(loop, [this](const SocketAddress& from,
                           std::string_view datagram) { on_datagram(from, datagram); }),
      refresh_(loop, [this] { join_groups(); }) {}

Status DiscoveryResponder::start() {
  ES_CHECK(socket_.open(kDiscoveryPort));
  join_groups();
  return {};
}

void DiscoveryResponder::join_groups() {
  const in_addr group{inet_addr(kDiscoveryGroup)};
  std::set<std::pair<std::string, uint32_t>> now;
  for (const Interface& one : lan_interfaces()) {
    const std::pair key(one.name, one.address.s_addr);
    if (!joined_.contains(key)) socket_.join(group, one);
    now.insert(key);
  }
  joined_ = std::move(now);
  refresh_.after(kGroupRefreshInterval);
}

void DiscoveryResponder::on_datagram(const SocketAddress& from, std::string_view datagram) {
  const auto query = decode_query(datagram);
  if (!query || !crypto::view(ca_digest_).starts_with(query->digest_prefix)) return;
  if (!may_reply(from.ip)) return;
  sockaddr_in to{AF_INET, htons(from.port), {}, {}};
  if (inet_pton(AF_INET, from.ip.c_str(), &to.sin_addr) != 1) return;
  socket_.send(to, 0,
               encode_reply({query->nonce, std::string(crypto::view(ca_digest_)), managers_()}));
}

bool DiscoveryResponder::may_reply(const std::string& ip) {
  const Instant now = loop_.now();
  if (now - window_start_ >= seconds(1)) {
    window_start_ = now;
    replies_in_window_ = 0;
    replies_by_ip_.clear();
  }
  if (replies_in_window_ >= kMaxRepliesPerSecond) return false;
  int& replies = replies_by_ip_[ip];
  if (replies >= kMaxRepliesPerIpPerSecond) return false;
  ++replies;
  ++replies_in_window_;
  return true;
}

}  // namespace es::transport
