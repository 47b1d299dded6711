// Who can connect to a task, and whom a task can connect to.

#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

TEST_CASE("a task connects to the outside world with the address of its node") {
  if (!can_make_networks()) return;
  Testbed bed;
  const std::string task = bed.create(task_number(1), kFirst);
  os::FileHandle listener;
  REQUIRE(bed.outside([&] { listener = listen_everywhere(); }).ok());
  bed.inside(task, [] { CHECK(can_connect("192.0.2.9")); });
  CHECK(accepted_from(listener) == "192.0.2.1");
  bed.inside(task, [] { CHECK(is_refused("192.0.2.9", "10.0.0.99")); });
}

TEST_CASE("a task reaches its node at its gateway, also after another task has ended") {
  if (!can_make_networks()) return;
  Testbed bed;
  bed.create(task_number(1), kFirst);
  const std::string task = bed.create(task_number(2), kSecond);
  const os::FileHandle listener = listen_everywhere();
  bed.inside(task, [] { CHECK(can_connect("169.254.0.1")); });
  bed.tasks().remove(task_number(1));
  bed.inside(task, [] { CHECK(can_connect("169.254.0.1")); });
  CHECK(accepted_from(listener) == "10.0.0.3");
}

TEST_CASE("the tunnel may reach the target ports of this node's tasks, also of those that stop") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId ingress{{1, 1}};
  const NodeId self{{2, 2}};
  const ServiceId web{{3, 3}};
  const auto is_open = [](const std::string& target) {
    return std::system(
               ("nft get element ip edgeswarm target_ports '{ " + target + " }' >/dev/null 2>&1")
                   .c_str()) == 0;
  };
  const std::vector<wire::NetworkState> state = {
      wire::NetworkRange{ingress, *parse_subnet("10.0.0.0/24"), true},
      wire::ServiceEntry{web, "web", {}, {{"", PortProtocol::kTcp, 80, 8080}}},
      wire::Endpoint{task_number(1), self, web, 1, false, {{ingress, kFirst, 32}}, {}},
      wire::Endpoint{task_number(2), {{2, 3}}, web, 2, true, {{ingress, kSecond, 32}}, {}}};
  REQUIRE(bed.tasks().update(state, {}).ok());
  REQUIRE(bed.tasks().update({wire::PeerRecord{self, "192.0.2.1", kSecond + 1, true}}, {}).ok());
  CHECK(is_open("10.0.0.2 . tcp . 80"));
  for (const char* other : {"10.0.0.2 . udp . 80", "10.0.0.2 . tcp . 8080", "10.0.0.3 . tcp . 80"})
    CHECK_FALSE(is_open(other));
  REQUIRE(bed.tasks().update({}, {wire::NetworkStateId{web.bits}}).ok());
  CHECK_FALSE(is_open("10.0.0.2 . tcp . 80"));
}

TEST_CASE("nobody but its own node connects to a task without a network") {
  if (!can_make_networks()) return;
  Testbed bed;
  const std::string first = bed.create(task_number(1), kFirst);
  const std::string second = bed.create(task_number(2), kSecond);
  os::FileHandle listener;
  bed.inside(first, [&] { listener = listen_everywhere(); });
  CHECK(can_connect("10.0.0.2"));
  bed.inside(second, [] { CHECK(is_refused("10.0.0.2")); });
  const Status tried = bed.outside([] {
    NetlinkSocket socket(NETLINK_ROUTE);
    const auto device = static_cast<int>(if_nametoindex("eth0"));
    REQUIRE(socket.request(add_default_route(device, *parse_ipv4("192.0.2.1")), "test").ok());
    CHECK(is_refused("10.0.0.2"));
  });
  CHECK(tried.ok());
}

TEST_CASE("tasks of one network reach each other, with the address that the other one knows") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  const NetworkId back{{2, 2}};
  CHECK(bed.tasks()
            .update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
                     wire::NetworkRange{back, *parse_subnet("10.2.0.0/24")}},
                    {})
            .ok());
  const auto in_front = bed.create(task_number(1), {{front, *parse_ipv4("10.1.0.2"), 24}});
  const auto in_back = bed.create(task_number(2), {{back, *parse_ipv4("10.2.0.2"), 24}});
  const auto in_both = bed.create(
      task_number(3), {{front, *parse_ipv4("10.1.0.3"), 24}, {back, *parse_ipv4("10.2.0.3"), 24}});
  os::FileHandle listener;
  bed.inside(in_back, [&] { listener = listen_everywhere(); });
  bed.inside(in_both, [] { CHECK(can_connect("10.2.0.2")); });
  CHECK(accepted_from(listener) == "10.2.0.3");
  bed.inside(in_front, [] { CHECK(is_refused("10.2.0.2")); });
  bed.inside(in_front, [] { CHECK(is_refused("10.2.0.2", "10.2.0.9")); });
}

TEST_CASE("a task that is only in internal networks reaches others there, and nobody else") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId back{{2, 2}};
  const wire::NetworkRange range{back, *parse_subnet("10.2.0.0/24")};
  CHECK(bed.tasks().update({range}, {}).ok());
  const NetworkAddress ingress{{}, kFirst, 32};
  const auto inner =
      bed.create(task_number(1), {{back, *parse_ipv4("10.2.0.2"), 24, true}, ingress});
  const auto other = bed.create(task_number(2), {{back, *parse_ipv4("10.2.0.3"), 24, true}});
  os::FileHandle listener;
  REQUIRE(bed.outside([&] { listener = listen_everywhere(); }).ok());
  const os::FileHandle on_node = listen_everywhere();
  os::FileHandle in_task;
  bed.inside(other, [&] { in_task = listen_everywhere(); });
  bed.inside(inner, [] {
    CHECK(can_connect("10.2.0.3"));
    CHECK(is_refused("192.0.2.9"));
    CHECK(is_refused("192.0.2.9", "10.0.0.2"));
    CHECK(is_refused("192.0.2.1"));
    CHECK(is_refused("169.254.0.1"));
  });
  // The route is gone, but not the connection.
  bed.tasks().remove(task_number(2));
  bed.inside(inner, [] { CHECK(is_refused("10.2.0.3")); });
  bed.tasks().remove(task_number(1));
  CHECK(if_nametoindex("es-_0000000000") == 0);
}

TEST_CASE("a LAN host that spoofs an address of the network does not reach a task") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  CHECK(bed.tasks().update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")}}, {}).ok());
  const auto task = bed.create(task_number(1), {{front, *parse_ipv4("10.1.0.2"), 24}});
  os::FileHandle listener;
  bed.inside(task, [&] {
    listener = os::FileHandle(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    const sockaddr_in any = native("0.0.0.0", kPort);
    REQUIRE(bind(listener.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
  });
  const auto arrives = [&] {
    bed.send_from_outside("10.1.0.9", "10.1.0.2");
    pollfd ready{listener.get(), POLLIN, 0};
    char byte = 0;
    return poll(&ready, 1, 200) == 1 && recv(listener.get(), &byte, 1, 0) == 1;
  };
  CHECK_FALSE(arrives());
  CHECK(std::system("nft flush chain ip edgeswarm forward") == 0);
  CHECK(arrives());  // it was the rules that stopped the packet
}

TEST_CASE("a node that forwards for tasks does not become a router for others") {
  if (!can_make_networks()) return;
  Testbed bed;
  const std::string all = "/proc/sys/net/ipv4/ip_forward";
  const auto is_set = [](const std::string& path) {
    return os::read_small_file(path).value() == "1\n";
  };
  const std::string uplink = "/proc/sys/net/ipv4/conf/uplink/forwarding";
  const auto drops_others = [] {
    return std::system("nft list chain ip edgeswarm forward | grep -qx '[[:space:]]*drop'") == 0;
  };
  REQUIRE(os::write_small_file(all, "0").ok());
  bed.create(task_number(1), kFirst);
  CHECK((is_set(uplink) && !is_set(all) && drops_others()));

  // Somebody wants to forward packets, too, and later nobody does.
  const auto soon = [&](auto condition) {
    return bed.loop().run_until(bed.loop().now() + seconds(5), condition);
  };
  REQUIRE(os::write_small_file(all, "1").ok());
  CHECK(soon([&] { return !drops_others(); }));
  REQUIRE(os::write_small_file(all, "0").ok());
  CHECK(soon([&] { return drops_others() && is_set(uplink); }));

  bed.tasks().remove(task_number(1));
  CHECK_FALSE(is_set(uplink));
  REQUIRE(os::write_small_file(all, "1").ok());
  bed.create(task_number(2), kSecond);
  bed.tasks().remove(task_number(2));
  CHECK((is_set(uplink) && is_set(all)));
}

}  // namespace es::dataplane::test
