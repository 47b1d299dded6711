#include <arpa/inet.h>

#include "platform/linux/transport/discovery.h"

namespace es::transport {

namespace {

// Doubles after each query. The minimum must exceed the round trip of a LAN, so that a query is
// repeated only after a loss.
constexpr Duration kMinQueryBackoff = milliseconds(250);
constexpr Duration kMaxQueryBackoff = seconds(4);
// Replies are not authenticated, so this bounds the addresses that a forger can make us dial.
constexpr size_t kMaxFoundManagers = 32;

}  // namespace

DiscoveryFinder::DiscoveryFinder(loop::Loop& loop, crypto::Digest ca_digest,
                                 std::function<void(std::vector<SocketAddress>)> on_found,
                                 std::function<void()> on_end)
    : loop_(loop),
      ca_digest_(ca_digest),
      on_found_(std::move(on_found)),
      on_end_(std::move(on_end)),
      query_(make_query(ca_digest)),
      backoff_(kMinQueryBackoff, kMaxQueryBackoff),
      socket_(loop,
              [this](const SocketAddress&, std::string_view datagram) { on_datagram(datagram); }),
      next_(loop, [this] { send_query(); }) {}

Status DiscoveryFinder::start(Instant deadline) {
  if (lan_interfaces().empty())
    return unavailable("this machine has no network interface with an IPv4 address");
  ES_CHECK(socket_.open(0));
  deadline_ = deadline;
  next_.at(loop_.now());
  return {};
}

void DiscoveryFinder::send_query() {
  if (loop_.now() >= deadline_) {
    socket_.close();
    const auto on_end = on_end_;
    return on_end();
  }
  const std::string datagram = encode_query(query_);
  for (const Interface& one : lan_interfaces()) {
    for (const in_addr_t to : {inet_addr(kDiscoveryGroup), INADDR_BROADCAST})
      socket_.send({AF_INET, htons(kDiscoveryPort), {to}, {}}, one.index, datagram);
  }
  next_.at(earlier(loop_.now() + backoff_.next(), deadline_));
}

void DiscoveryFinder::on_datagram(std::string_view datagram) {
  const auto reply = decode_reply(datagram);
  if (!reply || reply->nonce != query_.nonce || reply->digest != crypto::view(ca_digest_)) return;
  std::vector<SocketAddress> fresh;
  for (const SocketAddress& manager : reply->managers) {
    if (found_.size() < kMaxFoundManagers && found_.insert(manager).second)
      fresh.push_back(manager);
  }
  if (fresh.empty()) return;
  const auto on_found = on_found_;
  on_found(std::move(fresh));
}

}  // namespace es::transport
