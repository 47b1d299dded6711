// The firewalls, forwarding settings and addresses of other programs on the host.

#include "platform/linux/dataplane/legacy_iptables.h"
#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

namespace {

bool succeeds(const std::string& command) { return std::system(command.c_str()) == 0; }

bool eventually_succeeds(Testbed& bed, const std::string& command) {
  return bed.loop().run_until(bed.loop().now() + seconds(5), [&] { return succeeds(command); });
}

}  // namespace

TEST_CASE("a listing of iptables-legacy accepts a packet only by a rule that is known to match") {
  const std::pair<std::string, bool> cases[] = {
      {"-i eth+ -j ACCEPT", true},
      {"-i eth -j ACCEPT", false},
      {"! -i eth0 -j ACCEPT", false},
      {"-p tcp -m multiport --dports 22,2000:3000 -j ACCEPT", true},
      {"-p udp -m udp --dport 2377 -j ACCEPT", false},
      {"-s 192.0.2.0/25 -j ACCEPT", true},
      {"-s 192.0.2.128/25 -j ACCEPT", false},
      {"-m conntrack --ctstate ESTABLISHED -j ACCEPT", false},
      {"-j LOG\n-A INPUT -j sub\n-A sub -j ACCEPT", true},
      {"-j sub\n-A sub -j RETURN\n-A sub -j ACCEPT", false},
      {"-j REJECT\n-A INPUT -j ACCEPT", false},
      {"-j INPUT\n-A INPUT -j INPUT", false},
  };
  const Packet packet{"eth0", "", false, *parse_ipv4("192.0.2.9"), IPPROTO_TCP, 2377};
  for (const auto& one : cases) {
    CAPTURE(one.first);
    CHECK(listed_rules_accept("-P INPUT DROP\n-A INPUT " + one.first, "INPUT", packet) ==
          one.second);
  }
  CHECK(listed_rules_accept("", "INPUT", packet));
}

TEST_CASE(
    "a foreign table that drops by default is in the way only if no rule accepts the packet") {
  if (!can_make_networks()) return;
  struct Case {
    std::string rules;  // of the base chain; the chain `sub` accepts port 2377
    bool accepts;
  };
  const Case cases[] = {
      {"", false},
      {"tcp dport 2377 accept", true},
      {"udp dport 2377 accept", false},
      {"tcp dport 2000-3000 accept", true},
      {"tcp dport != 2377 accept", false},
      {"ct state established accept", false},
      {"ct state new counter accept", true},
      {"iifname \"eth*\" accept", true},
      {"iifname \"eth\" accept", false},
      {"ip saddr 192.0.2.0/25 accept", true},
      {"ip saddr 192.0.2.128/25 accept", false},
      {"jump sub", true},
      {"goto empty; accept", false},
      {"jump empty; accept", true},
      {"tcp dport 2377 reject; jump sub", false},
      {"meta mark 1 accept", false},
  };
  const Status seen = NetworkNamespace::run_temporary([&]() -> Status {
    for (const Case& one : cases) {
      CAPTURE(one.rules);
      CHECK(
          succeeds("nft 'flush ruleset; table inet wall { chain empty { }; chain sub { tcp dport "
                   "2377 accept; }; chain in { type filter hook input priority 0; policy drop; " +
                   one.rules + "\n}; }'"));
      const Packet packet{"eth0", "", false, *parse_ipv4("192.0.2.9"), IPPROTO_TCP, 2377};
      CHECK(tables_that_drop_incoming({packet}).empty() == one.accepts);
    }
    CHECK(
        succeeds("nft 'add chain inet wall f { type filter hook forward priority 0; policy drop; "
                 "}; add rule inet wall f iifname \"es-*\" accept; "
                 "add rule inet wall f iifname \"edgeswarm*\" accept'"));
    CHECK(forwarding_warnings().size() == 1);  // published ports
    CHECK(succeeds("nft add rule inet wall f ct status dnat accept"));
    CHECK(forwarding_warnings().empty());
    return {};
  });
  CHECK(seen.ok());
}

TEST_CASE("forwarding settings of others stay, also across a restart and after the last task") {
  if (!can_make_networks()) return;
  struct Case {
    std::string before;  // in /proc/sys/net
    std::string last_rules;
  };
  const Case cases[] = {
      {"echo 1 >ipv4/conf/uplink/forwarding", "iifname \"uplink\" accept drop"},
      {"echo 1 >ipv4/conf/default/forwarding", "accept drop"},
      {"echo 1 >ipv6/conf/uplink/forwarding", "accept drop"},
      {"echo 1 >ipv6/conf/default/forwarding", "accept drop"},
      {"echo 1 >ipv6/conf/all/forwarding; echo 0 >ipv6/conf/default/forwarding", "accept drop"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.before);
    Testbed bed;
    const std::string settings = "grep . /proc/sys/net/ipv?/conf/*/*forwarding";
    const std::string file = bed.directory() + "/settings";
    REQUIRE(succeeds("cd /proc/sys/net; echo 0 >ipv4/ip_forward; " + one.before));
    REQUIRE(succeeds(settings + " >" + file));
    bed.create(task_number(1), kFirst);
    bed.restart();
    CHECK(bed.tasks().update({}, {}).ok());
    CHECK(succeeds("grep -qx 1 /proc/sys/net/ipv4/conf/uplink/forwarding"));
    CHECK(succeeds("echo $(nft list chain ip edgeswarm forward | tr '*' x) | grep -qF '" +
                   one.last_rules + " }'"));
    bed.tasks().remove(task_number(1));
    CHECK(succeeds(settings + " | diff " + file + " -"));
  }
}

TEST_CASE("the routes to a task return, also if they were removed while no daemon ran") {
  if (!can_make_networks()) return;
  Testbed bed;
  bed.create(task_number(1), kFirst);
  const std::string device = ("es-" + task_number(1).to_string()).substr(0, 15);
  const std::string has_route =
      "ip route show 10.0.0.2 | grep -q es- && ip neigh show 10.0.0.2 | grep -q PERMANENT";
  for (const std::string& command :
       {"ip route flush dev " + device, "ip link set " + device + " down",
        "ip addr add 169.254.9.9/16 dev " + device + " && ip -4 addr flush " + device}) {
    CAPTURE(command);
    REQUIRE(succeeds(command));
    REQUIRE_FALSE(succeeds(has_route));
    CHECK(eventually_succeeds(bed, has_route));
  }
  REQUIRE(succeeds("ip route flush dev " + device));
  bed.restart();
  CHECK(succeeds(has_route));
}

TEST_CASE("a task reaches the LAN from a link-local address of the host, as long as that exists") {
  if (!can_make_networks()) return;
  Testbed bed;
  const std::string task = bed.create(task_number(1), kFirst);
  os::FileHandle listener;
  const Status listens = bed.outside([&] {
    CHECK(succeeds("ip addr add 169.254.30.3/16 scope link dev eth0"));
    listener = listen_everywhere();
  });
  REQUIRE(listens.ok());
  REQUIRE(succeeds("ip addr add 169.254.7.1/16 scope link dev uplink"));
  const std::string has_rule = "nft list chain ip edgeswarm outbound | grep -q 169.254.7.1";
  REQUIRE(eventually_succeeds(bed, has_rule));
  bed.inside(task, [] { CHECK(can_connect("169.254.30.3")); });
  CHECK(accepted_from(listener) == "169.254.7.1");
  bed.inside(task, [] { CHECK(can_connect("192.0.2.9")); });
  CHECK(accepted_from(listener) == "192.0.2.1");
  REQUIRE(succeeds("ip addr del 169.254.7.1/16 dev uplink"));
  CHECK(eventually_succeeds(bed, "! " + has_rule));
}

}  // namespace es::dataplane::test
