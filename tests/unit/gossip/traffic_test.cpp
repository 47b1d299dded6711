// The cost of gossip: in an idle cluster each node sends one probe an interval, and no rumour is
// repeated for ever.

#include <algorithm>
#include <map>

#include "doctest/doctest.h"

#include "core/wire/codec.h"
#include "tests/unit/gossip/virtual_network.h"

namespace es::gossip::test {

TEST_CASE(
    "slow: an idle cluster sends one small ping and ack per node and interval, and no table") {
  for (const size_t nodes : {size_t{7}, size_t{25}}) {
    VirtualNetwork network(nodes);
    network.form(nodes);
    network.datagrams = network.syncs = 0;
    network.largest_datagram_bytes = 0;
    network.run(minutes(10));
    const auto intervals = static_cast<uint64_t>(minutes(10).ns / Timing{}.probe_interval.ns);
    CAPTURE(nodes);
    CHECK(network.datagrams >= 2 * nodes * intervals * 95 / 100);
    CHECK(network.datagrams <= 2 * nodes * intervals * 105 / 100);
    CHECK(network.syncs == 0);
    CHECK(network.events.empty());
    CHECK(network.largest_datagram_bytes <= 80);
  }
}

TEST_CASE("each pair of a small cluster shares one probe a contact interval") {
  for (const size_t nodes : {size_t{2}, size_t{3}}) {
    VirtualNetwork network(nodes);
    network.form(nodes);
    network.datagrams = network.syncs = 0;
    network.run(minutes(10));
    const auto intervals = static_cast<uint64_t>(minutes(10).ns / Timing{}.contact_interval.ns);
    CAPTURE(nodes);
    CHECK(network.datagrams >= nodes * (nodes - 1) * intervals * 85 / 100);
    CHECK(network.datagrams <= nodes * (nodes - 1) * intervals);
    CHECK(network.syncs == 0);
    CHECK(network.events.empty());
  }
}

TEST_CASE("datagrams stay within their size limit when all members have rumours") {
  VirtualNetwork network(2);
  network.form(50);
  network.largest_datagram_bytes = 0;
  for (size_t i = 0; i < 50; ++i) network.move(i);
  network.run(seconds(10));
  CHECK(network.largest_datagram_bytes > kMaxDatagramBytes - 100);
  CHECK(network.largest_datagram_bytes <= kMaxDatagramBytes);
  CHECK(network.at(3).members().at(node_id(7)).record == network.at(7).self());
}

TEST_CASE("each member repeats a rumour lambda log n times, and it reaches all") {
  VirtualNetwork network(3);
  network.form(25);
  std::map<size_t, size_t> transmits;
  const SocketAddress old_address = network.at(0).self().address;
  std::map<size_t, size_t> notices;  // to the old address, in case the new one is a lie
  network.on_datagram = [&](size_t from, const Datagram& datagram) {
    const auto packet = decode_datagram(datagram.bytes);
    REQUIRE(packet.ok());
    const bool is_notice = datagram.to == old_address && packet->rumours.size() == 1 &&
                           std::holds_alternative<Spread>(packet->body) && notices[from]++ == 0;
    if (is_notice) return;
    for (const Rumour& rumour : packet->rumours)
      transmits[from] += rumour.record == network.at(0).self() ? 1 : 0;
  };
  network.move(0);
  network.run(minutes(1));
  CHECK(transmits.size() == 25);
  for (const auto& [node, times] : transmits) CHECK(times == RumourQueue::retransmit_limit(25));
  CHECK(RumourQueue::retransmit_limit(25) == 15);
}

TEST_CASE("the cost of a death is bounded") {
  VirtualNetwork network(4);
  network.form(7);
  network.datagrams = 0;
  network.power_off(6);
  network.run(seconds(10));
  // Ten seconds of probes and indirect probes, and three rumours (suspicions and a death), which
  // six nodes repeat nine times each.
  CHECK(network.datagrams < 2 * 6 * 25 + 6 * 3 * 3 + 6 * 9 * 6);
  network.datagrams = 0;
  network.run(minutes(10));
  // For a dead member each node sends one datagram every reconnect_interval.
  CHECK(network.datagrams <= (2 * 6 * 1'500 + 6 * 300) * 105 / 100);
}

TEST_CASE("a queue of 400 ms on a shared link of 2 Mbit/s causes no death among 25 nodes") {
  VirtualNetwork network(1);
  network.form(25);
  network.set_shared_rate(2'000'000);
  network.set_queue_delay(milliseconds(400));
  network.run(seconds(20));
  CHECK(std::ranges::none_of(
      network.events, [](const auto& event) { return event.record.state == MemberState::kDead; }));
  network.power_off(24);
  CHECK(network.run_for(seconds(20), [&] { return network.all_see(24, MemberState::kDead); }));
}

TEST_CASE("slow: the rumours about an outage do not keep a shared link of 2 Mbit/s congested") {
  for (const size_t nodes : {size_t{25}, size_t{50}}) {
    CAPTURE(nodes);
    VirtualNetwork network(1);
    network.form(nodes);
    network.set_shared_rate(10'000);
    network.run(seconds(3));
    network.set_shared_rate(2'000'000);
    network.run(seconds(static_cast<int64_t>(nodes)));
    network.events.clear();
    network.run(seconds(10));
    CHECK(network.events.empty());
    CHECK(network.everybody_sees_everybody());
  }
}

TEST_CASE("tables that differ are exchanged a bounded number of times") {
  VirtualNetwork network(5);
  network.form(7);
  network.set_loss_percent(30);
  network.syncs = 0;
  network.run(minutes(5));
  CHECK(network.syncs <= 2 * 7 * 150);
}

TEST_CASE(
    "slow: a new member of a cluster that is too large for one datagram gets it all in one table") {
  VirtualNetwork network(6);
  network.form(60);
  network.start(60);
  network.at(60).join(network.now(), {address_of(5)});
  network.collect(60);
  CHECK(network.run_for(milliseconds(200), [&] { return network.at(60).live_members() == 61; }));
}

TEST_CASE("output that is never read is bounded") {
  Gossip gossip = lone_node(Instant{});
  const std::string join = wire::encode(Packet{kCluster, node_id(1), Ping{1, node_id(0), 0}, {}});
  for (size_t i = 0; i < kMaxDatagramsOut + 10; ++i) gossip.receive(Instant{}, address_of(1), join);
  CHECK(gossip.take_output().datagrams.size() == kMaxDatagramsOut);
  CHECK(gossip.counters().overflow == 10);
}

}  // namespace es::gossip::test
