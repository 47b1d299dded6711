// Connections that arrive while the rules of their service are being replaced.

#include <atomic>
#include <thread>

#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

namespace {

// Returns 0, or the error of connect(2). The connection ends with a reset, so that its port is free at once.
int connect_once(const char* ip) {
  const os::FileHandle socket = stream_socket(ConnectTimeout::kManyPackets);
  const linger reset{1, 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  const sockaddr_in to = native(ip, kPort);
  return connect(socket.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0 ? 0 : errno;
}

void drop_connections(const os::FileHandle& listener) {
  while (os::FileHandle(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC))) {
  }
}

}  // namespace

TEST_CASE("slow: no connection is refused while the tasks of a service change") {
  if (!can_make_networks()) return;
  constexpr int kChanges = 10'000;
  Testbed bed;
  // Without these, a packet that misses DNAT would be lost instead of refused, and TCP would repeat it.
  NetlinkSocket route(NETLINK_ROUTE);
  const auto uplink = static_cast<int>(if_nametoindex("uplink"));
  REQUIRE(route.request(bring_up(static_cast<int>(if_nametoindex("lo"))), "test").ok());
  REQUIRE(route.request(add_default_route(uplink, *parse_ipv4("192.0.2.9")), "test").ok());
  const NetworkId front{{1, 1}};
  const ServiceId web{{3, 3}};
  const wire::Endpoint tasks[] = {
      {task_number(2), {}, web, 1, true, {{front, *parse_ipv4("10.1.0.2"), 24}, {{}, kFirst}}, {}},
      {task_number(3),
       {},
       web,
       2,
       true,
       {{front, *parse_ipv4("10.1.0.3"), 24}, {{}, kSecond}},
       {}}};
  std::vector<os::FileHandle> listeners;
  for (const wire::Endpoint& task : tasks) {
    bed.inside(bed.create(task.id, task.addresses), [&] {
      listeners.push_back(listen_everywhere());
      REQUIRE(fcntl(listeners.back().get(), F_SETFL, O_NONBLOCK) == 0);
    });
  }
  const std::string neighbour = bed.create(task_number(1), {{front, *parse_ipv4("10.1.0.9"), 24}});
  const wire::ServiceEntry service{web,
                                   "web",
                                   {{front, {}, *parse_ipv4("10.1.0.99")}},
                                   {{"", PortProtocol::kTcp, kPort, kPort}}};
  REQUIRE(
      bed.tasks()
          .update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")}, service, tasks[0]}, {})
          .ok());

  std::atomic<int> connected = 0;
  std::atomic<int> refused = 0;
  const auto connect_until_stopped = [&](const std::stop_token& stop, const char* ip) {
    while (!stop.stop_requested()) {
      const int error = connect_once(ip);
      connected += error == 0;
      refused += error == ECONNREFUSED;
      std::ranges::for_each(listeners, drop_connections);
    }
  };
  std::jthread client;  // A thread begins in the network namespace of its parent.
  SUBCASE("from a task to the VIP") {
    bed.inside(neighbour, [&] { client = std::jthread(connect_until_stopped, "10.1.0.99"); });
  }
  SUBCASE("from the node to the published port") {
    client = std::jthread(connect_until_stopped, "192.0.2.1");
  }
  for (int i = 0; i < kChanges / 2; ++i) {
    REQUIRE(bed.tasks().update({tasks[1]}, {}).ok());
    REQUIRE(bed.tasks().update({}, {wire::NetworkStateId{tasks[1].id.bits}}).ok());
  }
  client = {};
  CHECK(connected.load() > 1'000);
  CHECK(refused.load() == 0);
}

}  // namespace es::dataplane::test
