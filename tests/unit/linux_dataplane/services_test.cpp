// The name server of a task, and VIPs.

#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

TEST_CASE("a task queries its name server at port 53, and can bind this port itself") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkAddress address{{{1, 1}}, kFirst, 24};
  const std::string task = bed.create(task_number(1), std::vector<NetworkAddress>{address});
  const auto resolve = [&](
                           int type, const std::function<void()>& meanwhile = [] {}) {
    os::FileHandle socket;
    bed.inside(task, [&] {
      const os::FileHandle own(::socket(AF_INET, type | SOCK_CLOEXEC, 0));
      const sockaddr_in any = native("0.0.0.0", 53);
      CHECK(bind(own.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
      socket = os::FileHandle(::socket(AF_INET, type | SOCK_CLOEXEC, 0));
      const sockaddr_in server = native("127.0.0.11", 53);
      CHECK(connect(socket.get(), reinterpret_cast<const sockaddr*>(&server), sizeof server) == 0);
    });
    // The address of "web", or what else the name server says
    const std::string query("\x12\x34\x01\0\0\1\0\0\0\0\0\0\3web\0\0\1\0\1", 21);
    const std::string size = type == SOCK_STREAM ? std::string("\0\x15", 2) : "";
    CHECK(send(socket.get(), (size + query).data(), size.size() + query.size(), 0) > 0);
    meanwhile();
    char response[512] = {};
    ssize_t received = -1;
    bed.loop().run_until(bed.loop().now() + seconds(5), [&] {
      received = recv(socket.get(), response, sizeof response, MSG_DONTWAIT);
      return received > 0;
    });
    REQUIRE(received > 8);
    uint32_t last = 0;
    std::memcpy(&last, response + received - 4, sizeof last);
    return ipv4_text(ntohl(last));
  };
  const std::vector<wire::NetworkState> state = {
      wire::ServiceEntry{{{3, 3}}, "web", {{address.network, {}, 0}}, {}},
      wire::Endpoint{task_number(1), {}, {{3, 3}}, 1, true, {address}, {}}};
  CHECK(bed.tasks().update(state, {}).ok());
  CHECK(resolve(SOCK_DGRAM) == "10.0.0.2");
  CHECK(resolve(SOCK_STREAM) == "10.0.0.2");

  // The next daemon has other sockets. Its loop ends first.
  bed.restart();
  CHECK(bed.tasks().update(state, {}).ok());
  CHECK(resolve(SOCK_DGRAM) == "10.0.0.2");

  // With a copy of the socket, it responds to what has arrived before, as soon as it knows the
  // name.
  os::FileHandle copy(dup(bed.tasks().name_server().datagram_socket(task_number(1))));
  const auto restarts = [&] {
    bed.restart(std::exchange(copy, {}));
    CHECK(bed.tasks().update({}, {}, wire::NetworkStateScope::kDnsOnly).ok());
    bed.loop().run_until(bed.loop().now() + seconds(5),
                         [&] { return bed.tasks().name_server().counters().queries == 1; });
    CHECK(bed.tasks().update(state, {}, wire::NetworkStateScope::kComplete).ok());
  };
  CHECK(resolve(SOCK_DGRAM, restarts) == "10.0.0.2");
}

TEST_CASE("a VIP sends UDP packets of the same client to another task after a change") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  const char* const vip = "10.1.0.99";
  const char* const addresses[] = {"10.1.0.2", "10.1.0.3"};
  const std::string client = bed.create(task_number(1), {{front, *parse_ipv4("10.1.0.9"), 24}});
  std::vector<os::FileHandle> listeners;
  const auto endpoint = [&](uint64_t i) {
    return wire::Endpoint{
        task_number(2 + i), {}, {{3, 3}}, 1, true, {{front, *parse_ipv4(addresses[i]), 24}}, {}};
  };
  for (uint64_t i = 0; i < 2; ++i) {
    const std::string task = bed.create(task_number(2 + i), endpoint(i).addresses);
    bed.inside(task, [&] {
      listeners.emplace_back(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      const sockaddr_in any = native("0.0.0.0", kPort);
      REQUIRE(bind(listeners[i].get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
    });
  }
  const std::vector<wire::NetworkState> state = {
      wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
      wire::ServiceEntry{{{3, 3}}, "dns", {{front, {}, *parse_ipv4(vip)}}, {}}, endpoint(0)};
  CHECK(bed.tasks().update(state, {}).ok());
  os::FileHandle sender;
  bed.inside(client,
             [&] { sender = os::FileHandle(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)); });
  // Returns the listener that gets the next packet.
  const auto receiver = [&] {
    const sockaddr_in to = native(vip, kPort);
    CHECK(sendto(sender.get(), "x", 1, 0, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 1);
    pollfd ready[] = {{listeners[0].get(), POLLIN, 0}, {listeners[1].get(), POLLIN, 0}};
    while (poll(ready, 2, 1'000) < 0 && errno == EINTR) {
    }
    char byte = 0;
    if (recv(listeners[0].get(), &byte, 1, 0) == 1) return 0;
    return recv(listeners[1].get(), &byte, 1, 0) == 1 ? 1 : -1;
  };
  CHECK(receiver() == 0);
  CHECK(receiver() == 0);
  CHECK(bed.tasks().update({endpoint(1)}, {wire::NetworkStateId{task_number(2).bits}}).ok());
  CHECK(receiver() == 1);
}

TEST_CASE("a client that is connecting to a task on a lost node reaches another task") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  const ServiceId web{{3, 3}};
  const NodeId lost{{4, 4}};
  const wire::Endpoint silent{
      task_number(2), lost, web, 1, true, {{front, *parse_ipv4("10.1.0.2"), 24}}, {}};
  const wire::Endpoint other{
      task_number(3), {}, web, 2, true, {{front, *parse_ipv4("10.1.0.3"), 24}}, {}};
  const std::string client = bed.create(task_number(1), {{front, *parse_ipv4("10.1.0.9"), 24}});
  bed.inside(bed.create(silent.id, silent.addresses),
             [] { CHECK(std::system("ip addr flush eth0") == 0); });
  os::FileHandle listener;
  bed.inside(bed.create(other.id, other.addresses), [&] { listener = listen_everywhere(); });
  CHECK(bed.tasks()
            .update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
                     wire::ServiceEntry{web, "web", {{front, {}, *parse_ipv4("10.1.0.99")}}, {}},
                     silent},
                    {})
            .ok());
  os::FileHandle connecting;
  bed.inside(client, [&] { connecting = stream_socket(); });
  const sockaddr_in to = native("10.1.0.99", kPort);
  CHECK(connect(connecting.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0);
  CHECK(bed.tasks().update({other}, {}).ok());
  bed.tasks().mark_node(lost, true);
  bed.loop().run_until(bed.loop().now() + milliseconds(1), [] { return false; });
  pollfd ready{listener.get(), POLLIN, 0};
  while (poll(&ready, 1, 10'000) < 0 && errno == EINTR) {
  }
  CHECK(ready.revents == POLLIN);
}

TEST_CASE("a service with thousands of tasks") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  const Subnet subnet = *parse_subnet("10.1.0.0/16");
  std::vector<wire::NetworkState> state = {
      wire::NetworkRange{front, subnet},
      wire::ServiceEntry{{{3, 3}}, "web", {{front, {}, subnet.address + 2}}, {}}};
  for (uint32_t i = 0; i < 3'000; ++i) {
    state.emplace_back(wire::Endpoint{
        task_number(1 + i), {}, {{3, 3}}, 1, true, {{front, subnet.address + 3 + i, 16}}, {}});
  }
  REQUIRE(bed.tasks().update(state, {}).ok());
  CHECK(std::system(
            "test $(nft list chain ip edgeswarm to-10.1.0.2 | grep -o ': 10.1' | wc -l) = 3000") ==
        0);
  KernelWatch table(bed.loop(), table_changes(), [] {});
  REQUIRE(table.restart().ok());

  SUBCASE("the same network state again changes nothing") {
    CHECK(bed.tasks().update(state, {}, wire::NetworkStateScope::kComplete).ok());
    CHECK_FALSE(table.has_changes());
  }
  SUBCASE("its rules also return after more changes than the kernel could report") {
    const auto is_restored = [] {
      return std::system(
                 "nft get element ip edgeswarm echoes '{ 10.1.0.3 . 10.1.0.3 }' >/dev/null 2>&1") ==
             0;
    };
    for (int i = 0; i < 2; ++i) {
      REQUIRE(std::system("nft flush set ip edgeswarm echoes") == 0);
      REQUIRE_FALSE(is_restored());
      CHECK(bed.loop().run_until(bed.loop().now() + seconds(20), is_restored));
    }
  }
}

}  // namespace es::dataplane::test
