// The agent's network state, and what it saves for a reboot without a manager.

#include "core/wire/codec.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

namespace {

wire::NetworkState service(uint64_t number, std::string name) {
  return wire::ServiceEntry{ServiceId{{9, number}}, std::move(name), {}, {}};
}

struct NetworkBench : Bench {
  void assign_network(std::vector<wire::NetworkState> put,
                      std::vector<wire::NetworkStateId> removed = {}) {
    wire::Assignments message = next_message();
    message.network_state = std::move(put);
    message.removed_network_state = std::move(removed);
    REQUIRE(agent.assign(kWall, message));
  }
  // Keeps what the agent wants on disk at this moment, and returns the number of writes.
  size_t save(Instant now) {
    agent.tick(now, kWall);
    size_t writes = 0;
    for (const SaveNetworkState& save : taken<SaveNetworkState>(agent)) {
      ++writes;
      if (save.record)
        disk[save.id] = *save.record;
      else
        disk.erase(save.id);
    }
    return writes;
  }
  void reboot(Instant now) {
    replace_agent(NodeDescription{});
    std::vector<NetworkRecord> records;
    for (const auto& [id, record] : disk)
      records.push_back(wire::decode<NetworkRecord>(record).value());
    agent.restore_network(now, std::move(records));
  }

  std::map<wire::NetworkStateId, std::string> disk;
};

constexpr Instant kStart{0};
constexpr Instant kLater = kStart + kNetworkSaveDelay;

}  // namespace

TEST_CASE("changes of the network state are written together, and only if they are new") {
  NetworkBench bench;
  bench.assign_network({service(1, "web"), service(2, "db")});
  CHECK(bench.agent.tick(kStart, kWall) == kLater);
  CHECK(bench.save(kStart + seconds(59)) == 0);
  CHECK(bench.save(kLater) == 2);
  bench.open(8);
  bench.assign_network({service(1, "web"), service(2, "database")});
  CHECK(bench.save(kLater) == 0);
  CHECK(bench.save(kLater + kNetworkSaveDelay) == 1);
  bench.assign_network({}, {wire::NetworkStateId{{9, 1}}});
  bench.save(kLater + kNetworkSaveDelay);
  CHECK(bench.save(kLater + kNetworkSaveDelay * 2) == 1);
  CHECK(bench.disk.size() == 1);
}

TEST_CASE("after a reboot without a manager, the saved network state applies") {
  NetworkBench bench;
  bench.assign_network({service(1, "web")});
  bench.save(kStart);
  bench.save(kLater);
  bench.reboot(kStart);
  CHECK(bench.agent.tick(kStart, kWall) == kStart + kOfflineDelay);
  CHECK(taken<UpdateNetwork>(bench.agent).empty());
  bench.agent.tick(kStart + kOfflineDelay, kWall);
  const auto restored = taken<UpdateNetwork>(bench.agent);
  REQUIRE(restored.size() == 1);
  CHECK(restored[0].put == std::vector{service(1, "web")});

  SUBCASE("and a leader replaces them later") {
    bench.open(8);
    bench.assign_network({service(2, "db")});
    const auto updates = taken<UpdateNetwork>(bench.agent);
    REQUIRE(updates.size() == 1);
    CHECK(updates[0].removed == std::vector{wire::NetworkStateId{{9, 1}}});
  }
}

TEST_CASE("the saved network state is ignored if a leader sends its own first") {
  NetworkBench bench;
  bench.assign_network({service(1, "web")});
  bench.save(kStart);
  bench.save(kLater);
  bench.reboot(kStart);
  bench.open(8);
  bench.assign_network({service(1, "web")});
  CHECK(taken<UpdateNetwork>(bench.agent).size() == 1);
  bench.agent.tick(kLater, kWall);
  CHECK(taken<UpdateNetwork>(bench.agent).empty());
  CHECK(bench.save(kLater + kNetworkSaveDelay) == 0);
}

}  // namespace es::agent
