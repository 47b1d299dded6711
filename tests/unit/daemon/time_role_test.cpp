#include "services/daemon/time/time_role.h"

#include "core/base/text.h"
#include "doctest/doctest.h"

namespace es::daemon {
namespace {

TEST_CASE("the role of a board in keeping the time") {
  struct Case {
    const char* name;
    TimePeers peers;
    bool has_chip;
    TimeRole expected;
  };
  const std::vector<std::string> managers{"a", "b"};
  const std::vector<std::string> nodes{"a", "b", "w"};
  const Case cases[] = {
      {"no cluster", {}, true, {}},
      {"worker", {false, false, "b", managers, {}}, false, {{"b"}, {}, 0}},
      {"worker with a chip", {false, false, "b", managers, {}}, true, {{"b"}, {}, 0}},
      {"no leader yet", {false, false, "", managers, {}}, false, {managers, {}, 0}},
      {"demoted leader", {false, true, "", managers, {}}, false, {managers, {}, 0}},
      {"follower", {true, false, "a", managers, nodes}, false, {{"a"}, nodes, 0}},
      {"follower with a chip", {true, false, "a", managers, nodes}, true, {managers, nodes, 11}},
      {"leader", {true, true, "", managers, nodes}, false, {managers, nodes, 14}},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name));
    CHECK(time_role(one.peers, one.has_chip) == one.expected);
  }
}

// As chronyc prints them, without the columns that do not matter.
const std::string kUnsynchronized = "00000000,,0,0.000000000,0,0\n";
const std::string kSynchronized = "0A000001,10.0.0.1,15,1798538400.1,0,0\n";
std::string source_line(const char* mode_and_mark, const char* address, const char* reach = "17") {
  return std::string(mode_and_mark) + "," + address + ",14,6," + reach + ",3\n";
}

TEST_CASE("the commands that give chronyd its role") {
  struct Case {
    const char* name;
    std::string output;
    TimeRole applied;
    TimeRole wanted;
    std::string commands;
    const char* source = "none";
  };
  const TimeRole follower{{"a"}, {}, 0};
  const TimeRole leader{{"a"}, {}, 14};
  const std::string add =
      "makestep 1 -1; add server a iburst minpoll 4 maxpoll 6 minsamples 4 maxsamples 8";
  const std::string reset = "reset sources; burst 4/8 a";
  const std::string follows = kSynchronized + source_line("^,*", "a");
  const Case cases[] = {
      {"no cluster", kSynchronized + source_line("^,*", "s"), {}, {}, "", "server"},
      {"a silent server", kUnsynchronized + source_line("^,?", "s", "0"), {}, follower, add},
      {"a lost server", kSynchronized + source_line("^,*", "s", "0"), {}, follower, add},
      {"steady", follows, follower, follower, "", "manager"},
      {"an outvoted server", follows + source_line("^,x", "s"), follower, follower, "delete a",
       "server"},
      {"GPS", kSynchronized + source_line("#,*", "NMEA"), {}, follower, "", "gps"},
      {"the user has named the manager",
       kUnsynchronized + source_line("^,?", "a"),
       {},
       follower,
       ""},
      {"leaving", follows, {{"a"}, {"w"}, 14}, {}, "local off; delete a; deny w", "manager"},
      {"a new node", kUnsynchronized, {{}, {"v"}, 0}, {{}, {"v", "w"}, 0}, "allow w"},
      {"elected", follows, follower, leader, "local stratum 14 orphan; " + reset, "manager"},
      {"the leader's source has gone", kSynchronized + source_line("^,*", "a", "0"), leader, leader,
       reset},
      {"the source has stepped", kSynchronized + source_line("^,~", "a"), follower, follower,
       reset},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name));
    const ChronyState state = ChronyState::parse(one.output);
    CHECK(joined_with(change_role(state, one.applied, one.wanted).commands, "; ") == one.commands);
    CHECK(std::string(to_string(state.source(one.applied))) == one.source);
  }
}

TEST_CASE("a leader's own clock is not the real time") {
  CHECK(!ChronyState::parse(kUnsynchronized).has_real_time());
  CHECK(!ChronyState::parse(kSynchronized).has_real_time());
  CHECK(!ChronyState::parse("7F7F0101,,14,1798538400.1,0,0\n").has_real_time());
  CHECK(ChronyState::parse("0A000001,10.0.0.1,12,1798538400.1,0,0\n").has_real_time());
}

}  // namespace
}  // namespace es::daemon
