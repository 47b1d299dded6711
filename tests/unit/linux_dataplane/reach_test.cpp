// Who can connect to a task, and whom a task can connect to.

#include "tests/unit/linux_dataplane/wire.h"

namespace es::dataplane::test {

TEST_CASE("a task connects to the outside world with the address of its node") {
  if (!can_make_networks()) return;
  Wire wire;
  const std::string task = wire.create(task_number(1), kFirst);
  os::FileHandle listener;
  REQUIRE(wire.outside([&] { listener = listen_everywhere(); }).ok());
  wire.inside(task, [] { CHECK(can_connect("192.0.2.9")); });
  CHECK(accepted_from(listener) == "192.0.2.1");
  wire.inside(task, [] { CHECK(is_refused("192.0.2.9", "10.0.0.99")); });
}

TEST_CASE("nobody but its own node connects to a task without a network") {
  if (!can_make_networks()) return;
  Wire wire;
  const std::string first = wire.create(task_number(1), kFirst);
  const std::string second = wire.create(task_number(2), kSecond);
  os::FileHandle listener;
  wire.inside(first, [&] { listener = listen_everywhere(); });
  CHECK(can_connect("10.0.0.2"));
  wire.inside(second, [] { CHECK(is_refused("10.0.0.2")); });
  const Status tried = wire.outside([] {
    NetlinkSocket socket(NETLINK_ROUTE);
    const auto device = static_cast<int>(if_nametoindex("eth0"));
    REQUIRE(socket.request(add_default_route(device, *parse_ipv4("192.0.2.1")), "test").ok());
    CHECK(is_refused("10.0.0.2"));
  });
  CHECK(tried.ok());
}

TEST_CASE("tasks of one network reach each other, with the address that the other one knows") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  const NetworkId back{{2, 2}};
  CHECK(wire.tasks()
            .update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
                     wire::NetworkRange{back, *parse_subnet("10.2.0.0/24")}},
                    {})
            .ok());
  const auto in_front = wire.create(task_number(1), {{front, *parse_ipv4("10.1.0.2"), 24}});
  const auto in_back = wire.create(task_number(2), {{back, *parse_ipv4("10.2.0.2"), 24}});
  const auto in_both = wire.create(
      task_number(3), {{front, *parse_ipv4("10.1.0.3"), 24}, {back, *parse_ipv4("10.2.0.3"), 24}});
  os::FileHandle listener;
  wire.inside(in_back, [&] { listener = listen_everywhere(); });
  wire.inside(in_both, [] { CHECK(can_connect("10.2.0.2")); });
  CHECK(accepted_from(listener) == "10.2.0.3");
  wire.inside(in_front, [] { CHECK(is_refused("10.2.0.2")); });
  wire.inside(in_front, [] { CHECK(is_refused("10.2.0.2", "10.2.0.9")); });
}

TEST_CASE("a task that is only in internal networks reaches others there, and nobody else") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId back{{2, 2}};
  const wire::NetworkRange range{back, *parse_subnet("10.2.0.0/24")};
  CHECK(wire.tasks().update({range}, {}).ok());
  const NetworkAddress ingress{{}, kFirst, 32};
  const auto inner =
      wire.create(task_number(1), {{back, *parse_ipv4("10.2.0.2"), 24, true}, ingress});
  const auto other = wire.create(task_number(2), {{back, *parse_ipv4("10.2.0.3"), 24, true}});
  os::FileHandle listener;
  REQUIRE(wire.outside([&] { listener = listen_everywhere(); }).ok());
  const os::FileHandle on_node = listen_everywhere();
  os::FileHandle in_task;
  wire.inside(other, [&] { in_task = listen_everywhere(); });
  wire.inside(inner, [] {
    CHECK(can_connect("10.2.0.3"));
    CHECK(is_refused("192.0.2.9"));
    CHECK(is_refused("192.0.2.9", "10.0.0.2"));
    CHECK(is_refused("192.0.2.1"));
  });
  // The route is gone, but not the connection.
  wire.tasks().remove(task_number(2));
  wire.inside(inner, [] { CHECK(is_refused("10.2.0.3")); });
  wire.tasks().remove(task_number(1));
  CHECK(if_nametoindex("es-_0000000000") == 0);
}

TEST_CASE("a stranger with an address of the network does not reach a task") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  CHECK(wire.tasks().update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")}}, {}).ok());
  const auto task = wire.create(task_number(1), {{front, *parse_ipv4("10.1.0.2"), 24}});
  os::FileHandle listener;
  wire.inside(task, [&] {
    listener = os::FileHandle(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    const sockaddr_in any = native("0.0.0.0", kPort);
    REQUIRE(bind(listener.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
  });
  const auto arrives = [&] {
    wire.send_from_outside("10.1.0.9", "10.1.0.2");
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
  Wire wire;
  const std::string all = "/proc/sys/net/ipv4/ip_forward";
  const auto is_set = [](const std::string& path) {
    return os::read_small_file(path).value() == "1\n";
  };
  const std::string uplink = "/proc/sys/net/ipv4/conf/uplink/forwarding";
  const auto drops_others = [] {
    return std::system("nft list chain ip edgeswarm forward | grep -qx '[[:space:]]*drop'") == 0;
  };
  REQUIRE(os::write_small_file(all, "0").ok());
  wire.create(task_number(1), kFirst);
  CHECK((is_set(uplink) && !is_set(all) && drops_others()));

  // Somebody wants to forward packets, too, and later nobody does.
  const auto soon = [&](auto condition) {
    return wire.loop().run_until(wire.loop().now() + seconds(5), condition);
  };
  REQUIRE(os::write_small_file(all, "1").ok());
  CHECK(soon([&] { return !drops_others(); }));
  REQUIRE(os::write_small_file(all, "0").ok());
  CHECK(soon([&] { return drops_others() && is_set(uplink); }));

  wire.tasks().remove(task_number(1));
  CHECK_FALSE(is_set(uplink));
  REQUIRE(os::write_small_file(all, "1").ok());
  wire.create(task_number(2), kSecond);
  wire.tasks().remove(task_number(2));
  CHECK((is_set(uplink) && is_set(all)));
}

}  // namespace es::dataplane::test
