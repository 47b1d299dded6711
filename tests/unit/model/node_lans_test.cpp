#include "core/model/node_lans.h"

#include "doctest.h"

#include "core/model/ipv6.h"

namespace es {
namespace {

TEST_CASE("a network overlaps only the ranges in which a node has an address") {
  struct Case {
    const char* address;
    std::vector<std::string> ranges;
    const char* lan;
  };
  const Case cases[] = {
      {"10.213.0.7", {"10.213.0.0/25"}, "10.213.0.0/25"},
      {"10.213.9.7", {"10.213.0.0/16"}, "10.213.0.0/16"},
      {"10.213.9.7", {"10.128.0.0/9", "10.213.9.0/24"}, ""},
      {"10.1.1.1", {"10.0.0.0/8"}, ""},
      {"10.213.0.7", {"10.0.0.0/8"}, "10.0.0.0/8"},
      {"10.213.0.7", {}, "10.213.0.7/32"},
      {"fd00:1::7", {"fd00:1::/64"}, "fd00:1::/64"},
      {"fd00:2::7", {"fd00:2::/64"}, ""},
  };
  Network network;
  network.subnet = *parse_subnet("10.213.0.0/24");
  network.ipv6_prefix = *parse_ipv6_range("fd00:1::/64");
  for (const Case& one : cases) {
    CAPTURE(one.address);
    NodeDescription description;
    description.own_addresses = {one.address};
    description.connected_ranges = one.ranges;
    CHECK(NodeLans(description).overlap_with(network).value_or(LanOverlap()).lan == one.lan);
  }
}

}  // namespace
}  // namespace es
