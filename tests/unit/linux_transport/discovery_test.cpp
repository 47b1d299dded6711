// Discovery in two network namespaces, joined by a cable and without routes. Needs root and
// iproute2.

#include "platform/linux/transport/discovery.h"

#include <doctest.h>

#include <string>

#include "platform/linux/crypto/random.h"
#include "tests/unit/linux_transport/boards.h"

namespace es::transport::test {

namespace {

const crypto::Digest kDigest = crypto::sha256("the CA of this cluster");
const crypto::Digest kOtherDigest = crypto::sha256("the CA of another cluster");

int respond(const crypto::Digest& digest, SocketAddress manager) {
  loop::Loop loop;
  DiscoveryResponder responder(loop, digest, [&] { return std::vector{manager}; });
  if (!responder.start().ok()) return 97;
  loop.run_until(loop.now() + seconds(25), [] { return false; });
  return 0;
}

// Returns 0 if it found exactly its cluster's manager, and 1 if it found nothing.
int find(Duration timeout) {
  loop::Loop loop;
  std::vector<SocketAddress> found;
  bool ended = false;
  DiscoveryFinder finder(
      loop, kDigest,
      [&](std::vector<SocketAddress> some) { found.insert(found.end(), some.begin(), some.end()); },
      [&] { ended = true; });
  if (!finder.start(loop.now() + timeout).ok()) return 96;
  if (!loop.run_until(loop.now() + timeout + seconds(5), [&] { return ended || !found.empty(); }))
    return 95;
  if (found.empty()) return 1;
  return found == std::vector<SocketAddress>{{"10.77.0.1", 2377}} ? 0 : 2;
}

}  // namespace

TEST_CASE("a board finds the manager of its cluster on a LAN without routes") {
  if (!can_make_boards()) return;
  Board manager([](const auto&) { return respond(kDigest, {"10.77.0.1", 2377}); });
  Board joiner([](const auto&) { return find(seconds(10)); });
  if (!can_connect(manager, joiner)) return;
  manager.start();
  joiner.start();
  CHECK(joiner.result() == 0);
}

TEST_CASE("broadcast alone is enough") {
  if (!can_make_boards()) return;
  Board manager([](const auto&) { return respond(kDigest, {"10.77.0.1", 2377}); });
  Board joiner([](const auto&) { return find(seconds(10)); });
  if (!can_connect(manager, joiner)) return;
  REQUIRE(joiner.ip("link set es-lan multicast off"));
  manager.start();
  joiner.start();
  CHECK(joiner.result() == 0);
}

TEST_CASE("a manager of another cluster does not reply") {
  if (!can_make_boards()) return;
  Board manager([](const auto&) { return respond(kOtherDigest, {"10.77.0.1", 2377}); });
  Board joiner([](const auto&) { return find(seconds(1)); });
  if (!can_connect(manager, joiner)) return;
  manager.start();
  joiner.start();
  CHECK(joiner.result() == 1);
}

TEST_CASE("a board without a network gets an error") {
  if (!can_make_boards()) return;
  Board alone([](const auto&) { return find(seconds(1)); });
  alone.start();
  CHECK(alone.result() == 96);
}

TEST_CASE("discovery messages: one size, bounded, nothing else understood") {
  const DiscoveryQuery query = make_query(kDigest);
  const std::string encoded_query = encode_query(query);
  CHECK(encoded_query.size() == kDiscoverySize);
  CHECK(decode_query(encoded_query)->nonce == query.nonce);
  CHECK(crypto::view(kDigest).starts_with(decode_query(encoded_query)->digest_prefix));
  CHECK(make_query(kDigest).nonce != query.nonce);

  DiscoveryReply reply{query.nonce, std::string(crypto::view(kDigest)), {}};
  for (int i = 0; i < 20; ++i)
    reply.managers.push_back(
        {"2001:db8:1111:2222:3333:4444:5555:666" + std::to_string(i % 10), 65'535});
  const std::string replied = encode_reply(reply);
  CHECK(replied.size() == kDiscoverySize);
  CHECK(decode_reply(replied)->managers.size() == kMaxDiscoveryAddresses);
  CHECK(decode_reply(replied)->digest == crypto::view(kDigest));

  CHECK_FALSE(decode_query(replied).has_value());
  CHECK_FALSE(decode_reply(encoded_query).has_value());
  for (size_t size = 0; size < encoded_query.size(); size += 31)
    CHECK_FALSE(decode_query(encoded_query.substr(0, size)).has_value());
  CHECK_FALSE(decode_query(encoded_query + "x").has_value());
  CHECK_FALSE(decode_reply(encode_reply({query.nonce, "", {{"evil.example", 1}}})).has_value());
  CHECK_FALSE(decode_reply(encode_reply({query.nonce, "", {{"10.0.0.1", 0}}})).has_value());
  for (int round = 0; round < 2000; ++round) {
    std::string changed = round % 2 == 0 ? encoded_query : replied;
    crypto::OsRandom random;
    changed[random.next() % 120] = static_cast<char>(random.next());
    (void)decode_query(changed);
    (void)decode_reply(changed);
  }
}

}  // namespace es::transport::test
