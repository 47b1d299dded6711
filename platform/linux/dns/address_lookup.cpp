#include "platform/linux/dns/address_lookup.h"

#include <list>

#include "core/model/ipv4.h"

namespace es::dns {

namespace {

constexpr Duration kRepeatDelay = seconds(1);
// How long addresses of IPv4 wait for those of IPv6. Some routers drop queries for AAAA (RFC 4074).
constexpr Duration kIpv6AnswerDelay = milliseconds(500);
constexpr Duration kCancellationPollInterval = milliseconds(50);

// One question. Its first query waits long, for a slow link. A second one covers a lost datagram, and
// moves on to the other servers sooner.
class Question {
 public:
  Question(loop::Loop& loop, std::string servers, std::string message)
      : loop_(loop),
        servers_(std::move(servers)),
        message_(std::move(message)),
        repeat_(loop, [this] {
          if (!has_ended()) send(Transport::kUdp, Upstream().timeout);
        }) {
    send(Transport::kUdp, minutes(1));
    repeat_.after(kRepeatDelay);
  }

  bool has_ended() const { return !response_.empty() || queries_.empty(); }
  // Returns the response if it is conclusive, and an empty string otherwise.
  const std::string& response() const { return response_; }

 private:
  void send(Transport transport, Duration timeout) {
    const auto position = queries_.emplace(queries_.end());
    position->emplace(loop_, Upstream{servers_, {}, true, timeout}, message_, transport,
                      [this, position, transport](std::string bytes) {
                        queries_.erase(position);
                        if (transport == Transport::kUdp && has_truncation_flag(bytes))
                          send(Transport::kTcp, Upstream().timeout);
                        else if (response_.empty() && is_conclusive(bytes) && !is_query(bytes))
                          response_ = std::move(bytes);
                      });
  }

  loop::Loop& loop_;
  const std::string servers_;
  const std::string message_;
  std::string response_;
  std::list<std::optional<RelayedQuery>> queries_;  // at most two
  loop::Timer repeat_;
};

}  // namespace

std::optional<Addresses> look_up_addresses(loop::Loop& loop, const std::string& servers,
                                           const std::string& name, Instant deadline,
                                           const os::Cancellation& cancellation) {
  const std::optional<std::string> ipv4_query = make_query(name, kTypeA);
  const std::optional<std::string> ipv6_query = make_query(name, kTypeAaaa);
  if (!ipv4_query || !ipv6_query) return Addresses();
  Question ipv4(loop, servers, *ipv4_query);
  Question ipv6(loop, servers, *ipv6_query);
  const auto wait_for = [&](const Question& question, Instant end) {
    while (!question.has_ended() && loop.now() < end && cancellation.check().ok())
      loop.run_until(loop.now() + kCancellationPollInterval, [&] { return question.has_ended(); });
  };

  wait_for(ipv4, deadline);
  // Addresses of IPv6 alone would replace the last answer, and many sites cannot reach them.
  if (ipv4.response().empty()) return std::nullopt;
  Addresses addresses;
  if (has_rcode(ipv4.response(), Rcode::kNxDomain)) return addresses;
  for (const uint32_t address : addresses_in(ipv4.response()))
    addresses.push_back(ipv4_text(address));
  wait_for(ipv6, addresses.empty() ? deadline : earlier(deadline, loop.now() + kIpv6AnswerDelay));
  for (std::string& address : ipv6_addresses_in(ipv6.response()))
    addresses.push_back(std::move(address));
  if (addresses.empty() && ipv6.response().empty()) return std::nullopt;
  return addresses;
}

}  // namespace es::dns
