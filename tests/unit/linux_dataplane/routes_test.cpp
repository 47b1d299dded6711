// Which routes belong to a device, and which of them the overlay may remove.

#include <linux/rtnetlink.h>

#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

TEST_CASE("a resync removes stale routes of the overlay, and no routes of other programs") {
  if (!can_make_networks()) return;
  Testbed bed;
  const std::vector<wire::NetworkState> state = {
      wire::NetworkRange{{{1, 1}}, *parse_subnet("10.1.0.0/24")},
      wire::PeerRecord{{{2, 2}}, "192.0.2.1", *parse_ipv4("10.1.0.254"), true}};
  REQUIRE(bed.tasks().update(state, {}).ok());
  REQUIRE(std::system("ip route add 10.1.0.9 dev edgeswarm && "
                      "ip route add 198.51.100.7 dev uplink && "
                      "ip route add 198.51.100.8 dev uplink && "
                      "ip route add 198.51.100.8 dev edgeswarm table 1000") == 0);
  CHECK(bed.tasks().update(state, {}, wire::NetworkStateScope::kComplete).ok());
  CHECK(std::system("ip route show 10.1.0.9 | grep -q edgeswarm") != 0);
  CHECK(std::system("ip route show 198.51.100.7 | grep -q uplink") == 0);
  CHECK(std::system("ip route show 198.51.100.8 | grep -q uplink") == 0);
}

TEST_CASE("a dump of routes is filtered, even if the kernel has ignored the request's filter") {
  constexpr int kDevice = 7;
  const struct {
    int device;
    int second_hop;  // 0: not a multipath route
    unsigned char table;
    unsigned flags;
    size_t in_main;
    size_t in_all;
  } cases[] = {
      {kDevice, 0, RT_TABLE_MAIN, 0, 1, 1},
      {8, 0, RT_TABLE_MAIN, 0, 0, 0},
      {kDevice, 0, 52, 0, 0, 1},
      {kDevice, 0, RT_TABLE_MAIN, RTM_F_CLONED, 0, 0},
      {8, kDevice, RT_TABLE_MAIN, 0, 1, 1},
      {8, 9, RT_TABLE_MAIN, 0, 0, 0},
  };
  for (const auto& one : cases) {
    rtmsg header{};
    header.rtm_family = AF_INET;
    header.rtm_type = RTN_UNICAST;
    header.rtm_table = one.table;
    header.rtm_flags = one.flags;
    Message route(RTM_NEWROUTE, 0, header);
    if (one.second_hop == 0) {
      route.add_number(RTA_OIF, one.device);
    } else {
      route.add_nested(RTA_MULTIPATH, [&] {
        for (const int device : {one.device, one.second_hop})
          route.add_body(rtnexthop{sizeof(rtnexthop), 0, 0, device});
      });
    }
    CHECK(route_destinations(route.bytes(), kDevice, RouteTables::kMain).size() == one.in_main);
    CHECK(route_destinations(route.bytes(), kDevice, RouteTables::kAll).size() == one.in_all);
  }
}

}  // namespace es::dataplane::test
