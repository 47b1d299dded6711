// An attacker with the key sends messages in a member's name, with numbers that make the member's
// own messages look old. This works only until the member replies to a challenge.

#include <algorithm>
#include <optional>
#include <utility>

#include "doctest/doctest.h"

#include "core/gossip/replay_guard.h"
#include "core/wire/codec.h"
#include "tests/unit/gossip/virtual_network.h"

namespace es::gossip::test {

namespace {

// A board that is not a member sends one datagram in the victim's name, with these numbers, to each
// other node.
void forge(VirtualNetwork& network, size_t victim, uint64_t start, uint64_t number,
           Body body = Spread{}) {
  const std::string bytes =
      wire::encode(Packet{kCluster, node_id(victim), std::move(body), {}, start, number});
  for (size_t i = 0; i < network.size(); ++i) {
    if (i == victim) continue;
    network.at(i).receive(network.now(), address_of(100), bytes);
    network.collect(i);
  }
}

bool never_suspected(const VirtualNetwork& network, size_t index) {
  return std::none_of(
      network.events.begin(), network.events.end(), [&](const VirtualNetwork::Event& event) {
        return event.record.node == node_id(index) && event.record.state != MemberState::kAlive;
      });
}

// Whether all nodes accept the member's own datagrams: it moves, and they learn the new address.
bool is_accepted(VirtualNetwork& network, size_t index) {
  network.move(index);
  const SocketAddress moved = network.at(index).self().address;
  return network.run_for(seconds(1), [&] {
    for (size_t i = 0; i < network.size(); ++i) {
      if (i != index && network.at(i).members().at(node_id(index)).record.address != moved)
        return false;
    }
    return true;
  });
}

}  // namespace

TEST_CASE(
    "a reply is accepted whatever was forged in its sender's name, but older messages are not") {
  ReplayGuard guard;
  CHECK(guard.accept(kStart, node_id(1), 3, 10));
  uint64_t now_at = 10;
  for (const auto& [start, number] :
       {std::pair{uint64_t{1} << 63, uint64_t{1}}, std::pair{uint64_t{3}, uint64_t{1} << 63}}) {
    now_at += 100;
    CHECK(guard.accept(kStart, node_id(1), start, number));  // forged
    CHECK_FALSE(guard.accept(kStart, node_id(1), 3, now_at));
    CHECK(guard.may_be_genuine(node_id(1), 3, now_at));
    guard.resynchronize(kStart, node_id(1), 3, ++now_at);
    for (const uint64_t back : {0, 1, 63, 64, 100}) {
      CHECK_FALSE(guard.accept(kStart, node_id(1), 3, now_at - back));
      CHECK_FALSE(guard.may_be_genuine(node_id(1), 3, now_at - back));
    }
    CHECK_FALSE(guard.may_be_genuine(node_id(1), 2, now_at + 1));
  }
  CHECK(guard.accept(kStart, node_id(1), 3, now_at + 2));
  CHECK(guard.accept(kStart, node_id(1), 3, now_at + 1));
  CHECK_FALSE(guard.accept(kStart, node_id(1), 3, now_at + 2));
  CHECK(guard.may_be_genuine(node_id(1), 3, now_at + 2));
  // The guard also accepts replies from a member with an older copy of its card, and from one
  // without numbers.
  guard.resynchronize(kStart, node_id(1), 1, 1);
  CHECK(guard.accept(kStart, node_id(1), 1, 2));
  guard.resynchronize(kStart, node_id(1), 0, 0);
  CHECK(guard.accept(kStart, node_id(1), 0, 0));
}

TEST_CASE("a forged datagram mutes a member only until it has replied to a challenge") {
  for (const size_t nodes : {size_t{2}, size_t{5}}) {
    for (const bool of_another_start : {true, false}) {
      CAPTURE(nodes);
      CAPTURE(of_another_start);
      VirtualNetwork network(51);
      network.count_starts = true;
      network.form(nodes);
      const uint64_t start = network.at(1).start();
      forge(network, 1, of_another_start ? uint64_t{1} << 63 : start,
            of_another_start ? 1 : uint64_t{1} << 63);
      CHECK(is_accepted(network, 1));
      network.run(minutes(1));
      CHECK(never_suspected(network, 1));
      // After a forged later start, a restart does not help, and is not needed.
      network.start(1);
      network.at(1).join(network.now(), {address_of(0)});
      network.collect(1);
      forge(network, 1, uint64_t{1} << 63, 2);
      CHECK(network.run_for(seconds(1), [&] {
        return network.everybody_sees_everybody() && network.at(1).members().size() == nodes - 1;
      }));
      CHECK(is_accepted(network, 1));
    }
  }
}

TEST_CASE("constant forgeries in a member's name do not separate it from the others") {
  VirtualNetwork network(52);
  network.count_starts = true;
  network.form(5);
  for (uint64_t i = 1; i <= 600; ++i) {
    forge(network, 1, uint64_t{1} << 63, i, Ping{i, node_id(i % 5), 0});
    network.run(milliseconds(100));
  }
  for (size_t i = 0; i < 5; ++i) CHECK(never_suspected(network, i));
  CHECK(is_accepted(network, 1));
}

TEST_CASE("forgeries do not block a new member or one that counts as dead") {
  VirtualNetwork network(53);
  network.count_starts = true;
  network.form(4);
  forge(network, 4, uint64_t{1} << 63, 1);
  network.power_off(1);
  REQUIRE(network.run_for(seconds(5), [&] { return network.all_see(1, MemberState::kDead); }));
  forge(network, 1, uint64_t{1} << 63, 1);
  for (const size_t index : {size_t{1}, size_t{4}}) {
    network.start(index);
    network.at(index).join(network.now(), {address_of(0)});
    network.collect(index);
  }
  CHECK(network.run_for(seconds(2), [&] {
    return network.everybody_sees_everybody() && network.at(4).members().size() == 4;
  }));
}

TEST_CASE(
    "a member with an older copy of its card has a lower start number, and is accepted at once") {
  VirtualNetwork network(56);
  network.count_starts = true;
  network.form(3);
  network.at(1).raise_start(network.now(), 10);
  network.collect(1);
  network.run(seconds(5));
  network.start(1);
  network.at(1).join(network.now(), {address_of(0)});
  network.collect(1);
  CHECK(network.run_for(seconds(1), [&] {
    return network.at(1).members().size() == 2 && network.everybody_sees_everybody();
  }));
  CHECK(is_accepted(network, 1));
}

namespace {

// An attacker at address 100. It acks every challenge there in the victim's name, with a later
// start.
class Impostor {
 public:
  Impostor(VirtualNetwork& network, size_t victim) : network_(network), victim_(victim) {
    network.on_datagram = [this](size_t challenger, const Datagram& one) {
      const auto packet = decode_datagram(one.bytes);
      const auto* ping = std::get_if<Ping>(&packet->body);
      if (one.to == address_of(100) && ping != nullptr)
        challenges_.emplace_back(challenger, ping->sequence);
    };
  }
  void send(size_t to, Body body, std::vector<Rumour> rumours) {
    const uint64_t number = ++number_;
    network_.at(to).receive(network_.now(), address_of(100),
                            wire::encode(Packet{kCluster, node_id(victim_), std::move(body),
                                                std::move(rumours), uint64_t{1} << 63, number}));
    network_.collect(to);
  }
  void ack_challenges(uint64_t incarnation) {
    for (const auto& [challenger, sequence] : std::exchange(challenges_, {})) {
      ++acks;
      send(challenger, Ack{sequence, NodeId{}, 0, incarnation}, {});
    }
  }

  size_t acks = 0;

 private:
  VirtualNetwork& network_;
  size_t victim_;
  uint64_t number_ = 0;
  std::vector<std::pair<size_t, uint64_t>> challenges_;
};

}  // namespace

TEST_CASE("an impostor cannot reply for a live member, and its replies have no lasting effect") {
  VirtualNetwork network(57);
  network.count_starts = true;
  network.form(4);
  Impostor impostor(network, 1);
  MemberRecord elsewhere = record_of(1, MemberState::kAlive, kMaxIncarnation / 2);
  elsewhere.address = address_of(100);
  for (int i = 0; i < 20; ++i) {
    for (const size_t to : {0, 2, 3})
      impostor.send(to, PingRequest{7, node_id(1), address_of(100)}, {});
    impostor.ack_challenges(0);
    network.run(milliseconds(100));
  }
  CHECK(impostor.acks > 20);
  CHECK(is_accepted(network, 1));
  CHECK(never_suspected(network, 1));
  // An implausible rumour makes the nodes challenge the member at the new address. There the
  // impostor replies and claims that the member has moved.
  for (int i = 0; i < 20; ++i) {
    for (const size_t to : {0, 2, 3}) impostor.send(to, Spread{}, {{elsewhere, {}}});
    impostor.ack_challenges(kMaxIncarnation / 2);
    network.run(milliseconds(100));
  }
  network.run(seconds(6));
  CHECK(network.everybody_sees_everybody());
  CHECK(is_accepted(network, 1));
  CHECK(network.at(0).members().at(node_id(1)).record.address == network.at(1).self().address);
}

TEST_CASE("an ack from an address where the member is not known to be does not count as its own") {
  Gossip gossip = lone_node();
  const auto receive = [&](size_t from, Body body, std::vector<Rumour> rumours, uint64_t start,
                           uint64_t number) {
    gossip.receive(kStart, address_of(from),
                   wire::encode(Packet{kCluster, node_id(from), std::move(body), std::move(rumours),
                                       start, number}));
  };
  const auto challenge_to = [&](size_t whom) -> uint64_t {
    for (const Datagram& one : gossip.take_output().datagrams) {
      const auto packet = decode_datagram(one.bytes);
      const auto* ping = std::get_if<Ping>(&packet->body);
      if (ping != nullptr && one.to == address_of(whom)) return ping->sequence;
    }
    return 0;
  };
  receive(1, Spread{}, {{record_of(1), {}}}, 1, 10);
  MemberRecord elsewhere = record_of(1, MemberState::kAlive, kMaxIncarnation);
  elsewhere.address = address_of(100);
  receive(2, Spread{}, {{elsewhere, {}}}, 1, 1);
  const uint64_t sequence = challenge_to(100);
  REQUIRE(sequence != 0);
  receive(1, Ack{sequence, NodeId{}, 0, 0}, {}, uint64_t{1} << 63, 1);
  receive(2, Spread{}, {}, 0, 0);  // old; the next old message causes no challenge
  REQUIRE(challenge_to(2) != 0);
  receive(1, Spread{}, {}, 1, 11);
  CHECK(challenge_to(1) != 0);
}

TEST_CASE("a member that an impostor announced earlier is accepted when the impostor is gone") {
  VirtualNetwork network(58);
  network.count_starts = true;
  network.form(4);
  Impostor impostor(network, 4);
  MemberRecord invented = record_of(4, MemberState::kAlive, kMaxIncarnation);
  invented.address = address_of(100);
  for (size_t to = 0; to < 4; ++to) impostor.send(to, Spread{}, {{invented, {}}});
  impostor.ack_challenges(1);
  REQUIRE(impostor.acks == 4);
  network.start(4);
  network.at(4).join(network.now(), {address_of(0)});
  network.collect(4);
  CHECK(network.run_for(seconds(10), [&] {
    return network.at(4).members().size() == 4 && network.everybody_sees_everybody();
  }));
  CHECK(is_accepted(network, 4));
}

TEST_CASE("forgeries and replays that cause challenges to dead members do not hide their death") {
  VirtualNetwork network(54);
  network.count_starts = true;
  network.form(5);
  const auto invention = [](size_t name) {
    return wire::encode(Packet{kCluster,
                               node_id(5),
                               Spread{},
                               {{record_of(name, MemberState::kAlive, kMaxIncarnation), {}}}});
  };
  std::vector<std::string> recorded;
  network.on_datagram = [&](size_t from, const Datagram& one) {
    if (from == 2 && recorded.size() < 200) recorded.push_back(one.bytes);
  };
  network.run(seconds(1));
  network.power_off(2);
  const Instant died = network.now();
  forge(network, 2, uint64_t{1} << 63, 1);
  for (size_t next = 0;
       !network.all_see(2, MemberState::kDead) && network.now() - died < seconds(20); ++next) {
    for (size_t i = 0; i < network.size() + 1; ++i) {
      if (i == 2) continue;
      network.at(i).receive(network.now(), address_of(2), recorded[next % recorded.size()]);
      for (size_t invented = 200; invented < 216; ++invented) {
        network.at(i).receive(network.now(), address_of(4), invention(invented));
      }
      network.collect(i);
    }
    network.run(milliseconds(20));
  }
  CHECK((network.now() - died).ms() < 4'500);
}

TEST_CASE("a forged table does not block the member's own tables") {
  Gossip gossip = lone_node(kStart, 1);
  gossip.receive(kStart, address_of(1),
                 wire::encode(Packet{kCluster, node_id(1), Spread{}, {{record_of(1), {}}}}));
  const auto is_applied = [&](size_t about, bool reply_wanted, uint64_t start, uint64_t number,
                              uint64_t sequence) {
    const TableSync sync{kCluster, node_id(1), reply_wanted, {record_of(about)},
                         start,    number,     sequence};
    gossip.receive_sync(gossip.next_deadline(), wire::encode(sync));
    return gossip.members().contains(node_id(about));
  };
  const auto sent = [&] {
    const Output output = gossip.take_output();
    return output.syncs.empty() ? std::optional<TableSync>()
                                : decode_sync(output.syncs[0].bytes).value();
  };
  CHECK(is_applied(2, false, 7, 50, 0));
  CHECK(is_applied(3, false, uint64_t{1} << 63, 1, 0));  // forged
  CHECK_FALSE(is_applied(4, false, 7, 51, 0));
  CHECK_FALSE(sent());
  // The node replies to the request, because the requester may have received forgeries, too. It
  // ignores replays of the request for a while.
  CHECK_FALSE(is_applied(4, true, 7, 52, 99));
  const auto reply = sent();
  REQUIRE(reply);
  CHECK_FALSE(reply->reply_wanted);
  CHECK(reply->sequence == 99);
  CHECK_FALSE(is_applied(4, true, 7, 52, 99));
  CHECK_FALSE(sent());
  std::optional<TableSync> request;
  for (int i = 0; i < 50 && !request; ++i) {  // until the rumours have been sent
    const Instant next = gossip.next_deadline();
    gossip.tick(next);
    gossip.receive(next, address_of(1),
                   wire::encode(Packet{kCluster, node_id(1), Ping{1, node_id(0), 12345}, {}}));
    request = sent();
  }
  REQUIRE(request);
  REQUIRE(request->reply_wanted);
  CHECK_FALSE(is_applied(4, false, 7, 53, request->sequence + 1));
  CHECK(is_applied(4, false, 7, 54, request->sequence));
  CHECK_FALSE(is_applied(5, false, 7, 54, request->sequence));
  CHECK_FALSE(is_applied(5, false, 7, 53, 0));
  CHECK(is_applied(5, false, 7, 55, 0));
}

}  // namespace es::gossip::test
