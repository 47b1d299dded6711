// Forged rumours from members with a valid key, and replayed packets.

#include <algorithm>

#include "doctest/doctest.h"

#include "core/gossip/replay_guard.h"
#include "core/wire/codec.h"
#include "tests/unit/gossip/virtual_network.h"

namespace es::gossip::test {

namespace {

std::string datagram(size_t from, std::vector<Rumour> rumours) {
  return wire::encode(Packet{kCluster, node_id(from), Spread{}, std::move(rumours), 0, 0});
}

// The attacker sends each node rumours that every other node has this state, with an incarnation
// that is higher than the real one by `above`.
void forge_rumours(VirtualNetwork& network, size_t attacker, MemberState state, uint64_t above) {
  std::vector<Rumour> rumours;
  for (size_t i = 0; i < network.size(); ++i) {
    if (i == attacker) continue;
    const uint64_t incarnation =
        std::min(network.at(i).self().incarnation + above, kMaxIncarnation);
    rumours.push_back({record_of(i, state, incarnation), node_id(attacker)});
  }
  for (size_t i = 0; i < network.size(); ++i) {
    if (i == attacker) continue;
    network.at(i).receive(network.now(), address_of(attacker), datagram(attacker, rumours));
    network.collect(i);
  }
}

}  // namespace

TEST_CASE("a replayed message is ignored") {
  struct Case {
    uint64_t start;
    uint64_t number;
    bool accepted;
  };
  ReplayGuard guard;
  for (const Case& one : {
           Case{3, 1, true},
           Case{3, 1, false},
           Case{3, 3, true},
           Case{3, 2, true},
           Case{3, 2, false},
           Case{3, 3, false},
           Case{3, 200, true},
           Case{3, 137, true},
           Case{3, 136, false},
           Case{3, 137, false},
           Case{3, 3, false},
           Case{2, 900, false},  // from an earlier start
           Case{4, 1, true},
           Case{3, 201, false},
           Case{4, 1, false},
           Case{0, 0, false},  // a member that numbers its messages never stops doing so
       }) {
    CAPTURE(one.start);
    CAPTURE(one.number);
    CHECK(guard.accept(kStart, node_id(1), one.start, one.number) == one.accepted);
  }
  // an older version has no numbers, and is accepted
  CHECK(guard.accept(kStart, node_id(2), 0, 0));
  CHECK(guard.accept(kStart, node_id(2), 0, 0));
}

TEST_CASE("the table of senders is bounded and drops the one that was silent for longest") {
  ReplayGuard guard;
  for (size_t i = 0; i <= ReplayGuard::kMaxSenders; ++i) {
    CHECK(guard.accept(kStart + milliseconds(static_cast<int64_t>(i)), node_id(i), 1, 1));
  }
  CHECK_FALSE(guard.accept(kStart, node_id(1), 1, 1));
  CHECK(guard.accept(kStart, node_id(0), 1, 1));
}

TEST_CASE("a death is noticed although an attacker replays all messages of the dead node") {
  VirtualNetwork network(31);
  network.count_starts = true;
  network.form(4);
  std::vector<std::pair<size_t, std::string>> recorded;
  network.on_datagram = [&](size_t from, const Datagram& one) {
    if (from != 2) return;
    for (size_t i = 0; i < 4; ++i) {
      if (address_of(i) == one.to) recorded.emplace_back(i, one.bytes);
    }
  };
  network.run(seconds(20));
  REQUIRE(recorded.size() > 50);
  network.power_off(2);
  const Instant died = network.now();
  size_t next = 0;
  while (!network.all_see(2, MemberState::kDead) && network.now() - died < seconds(20)) {
    for (int i = 0; i < 5; ++i) {
      const auto& [to, bytes] = recorded[next++ % recorded.size()];
      if (to == 2) continue;
      network.at(to).receive(network.now(), address_of(2), bytes);
      network.collect(to);
    }
    network.run(milliseconds(20));
  }
  CHECK(network.all_see(2, MemberState::kDead));
  CHECK((network.now() - died).ms() < 4'500);
  CHECK(network.at(0).counters().replayed > 10);
}

TEST_CASE("messages after a restart are accepted at once, whatever the others remember") {
  VirtualNetwork network(32);
  network.count_starts = true;
  network.form(4);
  for (int life = 0; life < 3; ++life) {
    network.start(1);
    network.at(1).join(network.now(), {address_of(0)});
    network.collect(1);
    CHECK(network.run_for(seconds(1), [&] {
      return network.at(1).members().size() == 3 && network.everybody_sees_everybody();
    }));
  }
  CHECK(network.at(1).self().incarnation >= 4 * kIncarnationsPerStart);
  network.run(seconds(10));
  CHECK(network.everybody_sees_everybody());
}

TEST_CASE("a node whose clone has a higher start number continues from there, and is accepted") {
  VirtualNetwork network(33);
  network.count_starts = true;
  network.form(3);
  const uint64_t start = network.at(1).start();
  network.at(1).raise_start(network.now(), start);
  CHECK(network.at(1).start() == start);
  network.at(1).raise_start(network.now(), start + 7);
  network.collect(1);
  CHECK(network.at(1).start() == start + 7);
  CHECK(network.at(1).self().incarnation >= (start + 7) * kIncarnationsPerStart);
  network.run(seconds(10));
  CHECK(network.everybody_sees_everybody());
  // The node now overrides the records of its clone.
  CHECK(network.at(0).members().at(node_id(1)).record.incarnation >=
        (start + 7) * kIncarnationsPerStart);
}

TEST_CASE("forged rumours cannot remove a member that replies, and a real death is still noticed") {
  for (const bool counted : {false, true}) {
    for (const MemberState state :
         {MemberState::kSuspect, MemberState::kDead, MemberState::kLeft}) {
      for (const uint64_t above : {uint64_t{0}, uint64_t{1}, kMaxIncarnationJump,
                                   kMaxIncarnationJump + 1, kMaxIncarnation}) {
        CAPTURE(counted);
        CAPTURE(static_cast<int>(state));
        CAPTURE(above);
        // The forged rumours leave all nodes with the worst local health. With 1 seed in 50, they
        // then need 7 s.
        VirtualNetwork network(34);
        network.count_starts = counted;
        network.form(5);
        for (int i = 0; i < 5; ++i) {
          forge_rumours(network, 4, state, above);
          network.run(milliseconds(300));
        }
        network.power_off(4);
        CHECK(network.run_for(seconds(12), [&] {
          for (size_t by = 0; by < 4; ++by) {
            for (size_t about = 0; about < 4; ++about) {
              if (by != about && network.state(by, about) != MemberState::kAlive) return false;
            }
          }
          return true;
        }));
        network.power_off(2);
        // At the highest incarnation, each node has to detect the death by itself.
        CHECK(network.run_for(seconds(above == kMaxIncarnation ? 12 : 6), [&] {
          for (const size_t by : {0, 1, 3}) {
            if (network.state(by, 2) != MemberState::kDead) return false;
          }
          return true;
        }));
      }
    }
  }
}

TEST_CASE("no sequence of rumours is a death before the member had time to refute it") {
  using enum MemberState;
  const Rumour death{record_of(2, kDead, 2), node_id(1)};
  for (const Rumour& before : {
           Rumour{record_of(2, kSuspect, 2), node_id(0)},  // in the name of the receiver
           Rumour{record_of(2, kSuspect, 2), node_id(1)},  // after an older suspicion
           Rumour{record_of(2, kLeft, 1), node_id(1)},
       }) {
    Gossip gossip = lone_node();
    gossip.receive(kStart, address_of(1),
                   datagram(1, {{record_of(1), {}}, {record_of(2, kSuspect), node_id(1)}}));
    gossip.receive(kStart + milliseconds(700), address_of(1), datagram(1, {before, death}));
    CHECK(gossip.members().at(node_id(2)).record.state == kSuspect);
  }
}

TEST_CASE("a member learns at once of a rumour that gives it a false address") {
  VirtualNetwork network(35);
  network.form(5);
  network.run(seconds(30));  // node 0 has probed each member
  const uint64_t incarnation = network.at(1).self().incarnation;
  MemberRecord lie = record_of(1, MemberState::kSuspect, incarnation + 1);
  lie.address = address_of(100);
  network.at(0).receive(network.now(), address_of(4), datagram(4, {{lie, node_id(4)}}));
  network.collect(0);
  network.run(milliseconds(50));
  CHECK(network.at(1).self().incarnation > lie.incarnation);
}

TEST_CASE("slow: hundreds of invented members do not hide a death") {
  for (const size_t nodes : {size_t{3}, size_t{5}, size_t{7}}) {
    for (uint64_t seed = 0; seed < 5; ++seed) {
      CAPTURE(nodes);
      CAPTURE(seed);
      VirtualNetwork network(seed);
      network.form(nodes);
      for (size_t invented = 200; invented < 700; ++invented) {
        const std::string bytes =
            datagram(100, {{record_of(invented, MemberState::kAlive, 0), {}}});
        for (size_t i = 0; i < nodes; ++i)
          network.at(i).receive(network.now(), address_of(100), bytes);
      }
      network.run(seconds(3));
      network.power_off(2);
      CHECK(network.run_for(milliseconds(5'500),
                            [&] { return network.all_see(2, MemberState::kDead); }));
    }
  }
}

TEST_CASE(
    "tables and unknown names do not confirm a suspicion, so the time to refute stays the same") {
  Gossip gossip = lone_node();
  const Timing timing;
  std::vector<Rumour> all;
  for (size_t i = 1; i < 8; ++i) all.push_back({record_of(i, MemberState::kAlive, 0), {}});
  gossip.receive(kStart, address_of(1), datagram(1, all));
  const auto deadline = [&] { return gossip.members().at(node_id(2)).suspicion->deadline(); };

  for (size_t from = 3; from < 8; ++from) {  // their tables all say "suspected"
    gossip.receive_sync(
        kStart,
        wire::encode(TableSync{
            kCluster, node_id(from), false, {record_of(2, MemberState::kSuspect, 0)}, 0, 0}));
  }
  REQUIRE(gossip.members().at(node_id(2)).suspicion);
  CHECK(deadline() == kStart + timing.max_suspicion_timeout);
  for (size_t name = 100; name < 110; ++name) {
    gossip.receive(kStart, address_of(1),
                   datagram(1, {{record_of(2, MemberState::kSuspect, 0), node_id(name)}}));
  }
  gossip.receive(kStart, address_of(1),
                 datagram(1, {{record_of(2, MemberState::kSuspect, 0), node_id(2)}}));
  CHECK(deadline() == kStart + timing.max_suspicion_timeout);
  // "Dead" right after "suspected" leaves no time to refute, so it only counts as a suspicion.
  gossip.receive(kStart, address_of(1),
                 datagram(1, {{record_of(2, MemberState::kDead, 0), node_id(3)}}));
  CHECK(gossip.members().at(node_id(2)).record.state == MemberState::kSuspect);
  for (size_t name = 3; name < 7; ++name) {
    gossip.receive(kStart, address_of(1),
                   datagram(1, {{record_of(2, MemberState::kSuspect, 0), node_id(name)}}));
  }
  CHECK(deadline() == kStart + timing.min_suspicion_timeout);
}

}  // namespace es::gossip::test
