#include "platform/linux/network/task_network.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <vector>

#include "core/base/prng.h"
#include "core/model/ipv4.h"
#include "doctest.h"
#include "platform/linux/network/foreign_tables.h"
#include "platform/linux/network/kernel_support.h"
#include "platform/linux/network/namespace.h"
#include "platform/linux/network/reserved_ports.h"
#include "platform/linux/network/route.h"
#include "platform/linux/os/file.h"
#include "tests/unit/skip.h"

namespace es::network {

namespace {

constexpr uint16_t kPort = 8080;

sockaddr_in native(const char* ip, uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  inet_pton(AF_INET, ip, &address.sin_addr);
  return address;
}

// TCP repeats a lost first packet after a second.
enum class Patience { kOnePacket, kManyPackets };

os::FileHandle stream_socket(Patience how = Patience::kOnePacket) {
  os::FileHandle socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval patience{how == Patience::kManyPackets ? 5 : 0, 300'000};
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
  return socket;
}

// Gives this address to the device eth0 of the present namespace.
void claim(const char* address) {
  NetlinkSocket socket(NETLINK_ROUTE);
  const auto device = static_cast<int>(if_nametoindex("eth0"));
  REQUIRE(socket.request(add_address(device, *parse_ipv4(address)), "test").ok());
}

os::FileHandle listen_everywhere() {
  os::FileHandle socket = stream_socket();
  const sockaddr_in any = native("0.0.0.0", kPort);
  REQUIRE(bind(socket.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
  REQUIRE(listen(socket.get(), 8) == 0);
  const timeval patience{5, 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  return socket;
}

// From the present namespace; `from`: its source address, or null.
bool connects(Patience patience, const char* ip, const char* from = nullptr) {
  const os::FileHandle socket = stream_socket(patience);
  if (from != nullptr) {
    claim(from);
    const sockaddr_in own = native(from, 0);
    if (bind(socket.get(), reinterpret_cast<const sockaddr*>(&own), sizeof own) != 0) return false;
  }
  const sockaddr_in to = native(ip, kPort);
  if (connect(socket.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0) return true;
  if (errno != EINTR) return false;
  // libuv uses io_uring, which interrupts system calls. The socket goes on connecting.
  pollfd done{socket.get(), POLLOUT, 0};
  while (poll(&done, 1, patience == Patience::kManyPackets ? 5'000 : 300) < 0 && errno == EINTR) {
  }
  int error = ETIMEDOUT;
  socklen_t size = sizeof error;
  return done.revents != 0 && getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 &&
         error == 0;
}

bool can_connect(const char* ip) { return connects(Patience::kManyPackets, ip); }
bool is_refused(const char* ip, const char* from = nullptr) {
  return !connects(Patience::kOnePacket, ip, from);
}

std::string accepted_from(const os::FileHandle& listener) {
  sockaddr_in from{};
  socklen_t size = sizeof from;
  const os::FileHandle connection(
      accept4(listener.get(), reinterpret_cast<sockaddr*>(&from), &size, SOCK_CLOEXEC));
  return connection ? ipv4_text(ntohl(from.sin_addr.s_addr)) : "nobody";
}

std::string no_servers(TaskId) { return {}; }
void no_log(std::string_view) {}

// A node at 192.0.2.1 with a neighbour at 192.0.2.9, each in a namespace of its own.
class Wire {
 public:
  Wire() {
    char name[] = "/tmp/edgeswarm-network-XXXXXX";
    folder_ = mkdtemp(name);
    home_ = os::FileHandle(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
    REQUIRE(unshare(CLONE_NEWNET) == 0);
    outside_.emplace(NetworkNamespace::create(folder_ + "/outside").value());
    request(create_veth(
        {1500, "uplink", {2, 0, 0, 0, 0, 1}, "eth0", {2, 0, 0, 0, 0, 9}, outside_->descriptor()}));
    connect_to("uplink", "192.0.2.1", "192.0.2.9");
    REQUIRE(outside([&] { connect_to("eth0", "192.0.2.9", "192.0.2.1"); }).ok());
    tasks_.emplace(loop_, folder_ + "/tasks", no_servers, no_log, true);
    CHECK(tasks_->update({}, {}).ok());
  }
  ~Wire() {
    for (const TaskId task : made_) tasks_->remove(task);
    outside_.reset();
    NetworkNamespace::remove(folder_ + "/outside");
    setns(home_.get(), CLONE_NEWNET);
    std::filesystem::remove_all(folder_);
  }

  template <class Work>
  Status outside(Work work) const {
    return outside_->run([&]() -> Status {
      work();
      return {};
    });
  }
  template <class Work>
  void inside(const std::string& path, Work work) const {
    const os::FileHandle before(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
    const os::FileHandle task(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    REQUIRE(setns(task.get(), CLONE_NEWNET) == 0);
    work();
    REQUIRE(setns(before.get(), CLONE_NEWNET) == 0);
  }
  // One datagram, through the node.
  void send_from_outside(const char* from, const char* to) const {
    const Status sent = outside([&] {
      NetlinkSocket route(NETLINK_ROUTE);
      const auto device = static_cast<int>(if_nametoindex("eth0"));
      REQUIRE(route.request(add_default_route(device, *parse_ipv4("192.0.2.1")), "test").ok());
      const os::FileHandle socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
      claim(from);
      const sockaddr_in own = native(from, 0);
      REQUIRE(bind(socket.get(), reinterpret_cast<const sockaddr*>(&own), sizeof own) == 0);
      const sockaddr_in target = native(to, kPort);
      CHECK(sendto(socket.get(), "x", 1, 0, reinterpret_cast<const sockaddr*>(&target),
                   sizeof target) == 1);
    });
    CHECK(sent.ok());
  }
  // Returns the file of the task's namespace.
  std::string create(TaskId task, uint32_t address) {
    return create(task, std::vector<NetworkAddress>{{{}, address, 32}});
  }
  std::string create(TaskId task, const std::vector<NetworkAddress>& addresses) {
    made_.push_back(task);
    const auto path = tasks_->create(task, addresses);
    REQUIRE_MESSAGE(path.ok(), path.error().message);
    return *path;
  }
  TaskNetwork& tasks() { return *tasks_; }
  // As a daemon that starts again.
  void restart(os::FileHandle name_socket = {}) {
    tasks_.reset();
    loop_.run_until(loop_.now() + milliseconds(1), [] { return false; });  // sockets close
    tasks_.emplace(loop_, folder_ + "/tasks", no_servers, no_log, true);
    for (const TaskId task : made_) tasks_->adopt(task, std::exchange(name_socket, {}));
  }
  loop::Loop& loop() { return loop_; }
  const std::string& folder() const { return folder_; }

 private:
  static void request(Message message) {
    NetlinkSocket socket(NETLINK_ROUTE);
    const Status done = socket.request(std::move(message), "test");
    REQUIRE_MESSAGE(done.ok(), done.error().message);
  }
  static void connect_to(const char* name, const char* own, const char* other) {
    const auto device = static_cast<int>(if_nametoindex(name));
    request(bring_up(device));
    request(add_address(device, *parse_ipv4(own)));
    request(add_route(device, *parse_ipv4(other)));
  }

  std::string folder_;
  loop::Loop loop_;
  os::FileHandle home_;
  std::optional<NetworkNamespace> outside_;
  std::optional<TaskNetwork> tasks_;
  std::vector<TaskId> made_;
};

bool can_make_networks() { return !skipped_unless(geteuid() == 0, "needs root"); }

TaskId task_number(uint64_t number) { return TaskId{{number << 40, number}}; }

constexpr uint32_t kFirst = 0x0a000002;   // 10.0.0.2
constexpr uint32_t kSecond = 0x0a000003;  // 10.0.0.3

}  // namespace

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

TEST_CASE("this kernel can do what tasks need, and foreign tables that drop packets are found") {
  if (!can_make_networks()) return;
  const NetworkSupport support = try_networks();
  CHECK(support.tasks.ok());
  CHECK(support.overlay.ok());
  const Status seen = NetworkNamespace::try_out([]() -> Status {
    CHECK(forwarding_obstacles().empty());
    CHECK(std::system("nft 'add table inet strict; add chain inet strict forward "
                      "{ type filter hook forward priority 0; policy drop; }; "
                      "add table inet zones; add chain inet zones forward "
                      "{ type filter hook forward priority 10; ct state established accept; "
                      "counter reject with icmpx admin-prohibited; }; "
                      "add table ip easy; add chain ip easy forward "
                      "{ type filter hook forward priority 0; ct state invalid drop; }'") == 0);
    std::vector<std::string> tables;
    for (const std::string& sentence : forwarding_obstacles())
      tables.push_back(sentence.substr(0, sentence.find(" drops")));
    CHECK(tables == std::vector<std::string>{"the firewall table inet strict",
                                             "the firewall table inet zones"});
    CHECK(tables_that_drop_incoming().empty());
    return {};
  });
  CHECK(seen.ok());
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

TEST_CASE("who listens at a port") {
  const std::string table =
      "  sl  local_address rem_address   st tx_queue\n"
      "   0: 3500007F:0035 00000000:0000 0A 00000000\n"
      "   1: 0100007F:0050 00000000:0000 0A 00000000\n"
      "   2: 00000000:0050 00000000:0000 0A 00000000\n"
      "   3: 0200000A:1F90 0300000A:C001 06 00000000\n"
      "   4: cut off";
  const auto find = [&](uint32_t port, PortProtocol protocol = PortProtocol::kTcp) {
    return availability_in(table, {protocol, port});
  };
  CHECK(find(53) == Availability::kNotAtLocalhost);
  CHECK(find(80) == Availability::kTaken);
  CHECK(find(8080) == Availability::kFree);  // a closed connection
  CHECK(find(8080, PortProtocol::kUdp) == Availability::kTaken);
  CHECK(find(22) == Availability::kFree);
}

TEST_CASE("a task asks its name server at port 53, and can bind this port itself") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkAddress address{{{1, 1}}, kFirst, 24};
  const std::string task = wire.create(task_number(1), std::vector<NetworkAddress>{address});
  const auto asks = [&](
                        int type, const std::function<void()>& meanwhile = [] {}) {
    os::FileHandle socket;
    wire.inside(task, [&] {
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
    wire.loop().run_until(wire.loop().now() + seconds(5), [&] {
      received = recv(socket.get(), response, sizeof response, MSG_DONTWAIT);
      return received > 0;
    });
    REQUIRE(received > 8);
    uint32_t last = 0;
    std::memcpy(&last, response + received - 4, sizeof last);
    return ipv4_text(ntohl(last));
  };
  const std::vector<wire::NetworkFact> facts = {
      wire::ServiceEntry{{{3, 3}}, "web", {{address.network, {}, 0}}, {}},
      wire::Endpoint{task_number(1), {}, {{3, 3}}, 1, true, {address}, {}}};
  CHECK(wire.tasks().update(facts, {}).ok());
  CHECK(asks(SOCK_DGRAM) == "10.0.0.2");
  CHECK(asks(SOCK_STREAM) == "10.0.0.2");

  // The next daemon has other sockets. Its loop ends first.
  wire.restart();
  CHECK(wire.tasks().update(facts, {}).ok());
  CHECK(asks(SOCK_DGRAM) == "10.0.0.2");

  // With a copy of the socket, it answers what has arrived before, as soon as it knows the name.
  os::FileHandle copy(dup(wire.tasks().name_server().datagram_socket(task_number(1))));
  const auto restarts = [&] {
    wire.restart(std::exchange(copy, {}));
    CHECK(wire.tasks().update({}, {}, wire::FactScope::kForNames).ok());
    wire.loop().run_until(wire.loop().now() + seconds(5),
                          [&] { return wire.tasks().name_server().counters().queries == 1; });
    CHECK(wire.tasks().update(facts, {}, wire::FactScope::kComplete).ok());
  };
  CHECK(asks(SOCK_DGRAM, restarts) == "10.0.0.2");
}

TEST_CASE("a virtual address sends UDP packets of the same client to another task after a change") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  const char* const virtual_address = "10.1.0.99";
  const char* const addresses[] = {"10.1.0.2", "10.1.0.3"};
  const std::string client = wire.create(task_number(1), {{front, *parse_ipv4("10.1.0.9"), 24}});
  std::vector<os::FileHandle> listeners;
  const auto endpoint = [&](uint64_t i) {
    return wire::Endpoint{
        task_number(2 + i), {}, {{3, 3}}, 1, true, {{front, *parse_ipv4(addresses[i]), 24}}, {}};
  };
  for (uint64_t i = 0; i < 2; ++i) {
    const std::string task = wire.create(task_number(2 + i), endpoint(i).addresses);
    wire.inside(task, [&] {
      listeners.emplace_back(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      const sockaddr_in any = native("0.0.0.0", kPort);
      REQUIRE(bind(listeners[i].get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
    });
  }
  const std::vector<wire::NetworkFact> facts = {
      wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
      wire::ServiceEntry{{{3, 3}}, "dns", {{front, {}, *parse_ipv4(virtual_address)}}, {}},
      endpoint(0)};
  CHECK(wire.tasks().update(facts, {}).ok());
  os::FileHandle sender;
  wire.inside(client,
              [&] { sender = os::FileHandle(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)); });
  // Returns the listener that gets the next packet.
  const auto receiver = [&] {
    const sockaddr_in to = native(virtual_address, kPort);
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
  CHECK(wire.tasks().update({endpoint(1)}, {wire::FactId{task_number(2).bits}}).ok());
  CHECK(receiver() == 1);
}

TEST_CASE("a client that is connecting to a task on a lost node reaches another task") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  const ServiceId web{{3, 3}};
  const NodeId lost{{4, 4}};
  const wire::Endpoint silent{
      task_number(2), lost, web, 1, true, {{front, *parse_ipv4("10.1.0.2"), 24}}, {}};
  const wire::Endpoint other{
      task_number(3), {}, web, 2, true, {{front, *parse_ipv4("10.1.0.3"), 24}}, {}};
  const std::string client = wire.create(task_number(1), {{front, *parse_ipv4("10.1.0.9"), 24}});
  wire.inside(wire.create(silent.id, silent.addresses),
              [] { CHECK(std::system("ip addr flush eth0") == 0); });
  os::FileHandle listener;
  wire.inside(wire.create(other.id, other.addresses), [&] { listener = listen_everywhere(); });
  CHECK(wire.tasks()
            .update({wire::NetworkRange{front, *parse_subnet("10.1.0.0/24")},
                     wire::ServiceEntry{web, "web", {{front, {}, *parse_ipv4("10.1.0.99")}}, {}},
                     silent},
                    {})
            .ok());
  os::FileHandle connecting;
  wire.inside(client, [&] { connecting = stream_socket(); });
  const sockaddr_in to = native("10.1.0.99", kPort);
  CHECK(connect(connecting.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0);
  CHECK(wire.tasks().update({other}, {}).ok());
  wire.tasks().mark_node(lost, true);
  pollfd ready{listener.get(), POLLIN, 0};
  while (poll(&ready, 1, 10'000) < 0 && errno == EINTR) {
  }
  CHECK(ready.revents == POLLIN);
}

TEST_CASE("the next daemon installs the rules for its tasks, too") {
  if (!can_make_networks()) return;
  Wire wire;
  wire.create(task_number(1), kFirst);
  TaskNetwork next(wire.loop(), wire.folder() + "/tasks", no_servers, no_log, true);
  CHECK(next.update({wire::NetworkRange{{{1, 1}}, *parse_subnet("10.1.0.0/24")}}, {}).ok());
  CHECK(std::system("nft list table ip edgeswarm | grep -q 10.1.0.0/24") == 0);
}

TEST_CASE("a resync writes only what differs from the kernel's tables") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  constexpr uint64_t kPrefix = uint64_t{0xfd} << 56;
  std::vector<wire::NetworkFact> facts = {wire::NetworkRange{
      .id = front, .subnet = *parse_subnet("10.1.0.0/24"), .ipv6_prefix = kPrefix}};
  for (uint32_t i = 0; i < 6; ++i) {
    const ServiceId service{{3, i % 2}};
    const uint32_t first = *parse_ipv4("10.1.0.2");
    facts.emplace_back(wire::ServiceEntry{service, "web", {{front, {}, first + i % 2}}, {}});
    facts.emplace_back(wire::Endpoint{task_number(1 + i),
                                      {},
                                      service,
                                      1,
                                      true,
                                      {{front, first + 2 + i, 24, false, false, kPrefix}},
                                      {}});
  }
  REQUIRE(wire.tasks().update(facts, {}).ok());
  // A rule that is written again gets another handle. Its map may then begin with another task.
  const auto listed = [&](const std::string& what) {
    const std::string file = wire.folder() + "/listed";
    REQUIRE(std::system(("nft -s " + what + " | sed 's/map {.*}//' | sort >" + file).c_str()) == 0);
    return os::read_small_file(file).value();
  };
  const std::string all = listed("list ruleset");
  const std::string other = listed("--handle list chain ip edgeswarm to-10.1.0.3");

  SUBCASE("nothing after a restart of the daemon") {
    KernelWatch table(wire.loop(), our_table(), [] {});
    REQUIRE(table.restart().ok());
    wire.restart();
    CHECK(wire.tasks().update(facts, {}, wire::FactScope::kComplete).ok());
    CHECK_FALSE(table.has_news());
  }
  SUBCASE("one chain, if a task has ended in the meantime") {
    wire.restart();
    facts.erase(facts.begin() + 2);
    CHECK(wire.tasks().update(facts, {}, wire::FactScope::kComplete).ok());
    CHECK(listed("list ruleset").find("10.1.0.4") == std::string::npos);
    CHECK(listed("list chain ip edgeswarm to-10.1.0.2").find("mod 2") != std::string::npos);
    CHECK(listed("--handle list chain ip edgeswarm to-10.1.0.3") == other);
  }
  SUBCASE("what somebody has changed by hand") {
    struct Case {
      const char* command;
      bool keeps_others;
    };
    const Case cases[] = {
        {"flush chain ip edgeswarm to-10.1.0.2", true},
        {"insert rule ip6 edgeswarm forward accept", true},
        {"add chain ip edgeswarm forward { policy drop; }", true},
        {"flush chain ip edgeswarm guard; delete chain ip edgeswarm guard", true},
        {"add chain ip edgeswarm mine; add rule ip edgeswarm input jump mine", true},
        {"add element ip edgeswarm nodes { 192.0.2.9 }", true},
        {"delete element ip edgeswarm virtual_addresses { 10.1.0.2 }; "
         "add element ip edgeswarm virtual_addresses { 10.1.0.2 : goto to-10.1.0.3 }",
         true},
        {"add set ip edgeswarm mine { type ipv4_addr; }", false},
        {"add table ip edgeswarm { flags dormant; }", false},
        {"flush ruleset", false},
    };
    for (const auto& [command, keeps_others] : cases) {
      const std::string line = std::string("nft '") + command + "'";
      CAPTURE(line);
      REQUIRE(std::system(line.c_str()) == 0);
      REQUIRE(listed("list ruleset") != all);
      CHECK(wire.tasks().update({}, {}).ok());
      CHECK(listed("list ruleset") == all);
      if (keeps_others) CHECK(listed("--handle list chain ip edgeswarm to-10.1.0.3") == other);
    }
  }
}

TEST_CASE("nothing remains after the last task") {
  if (!can_make_networks()) return;
  Wire wire;
  wire.create(task_number(1), kFirst);
  wire.create(task_number(2), kSecond);
  wire.tasks().remove(task_number(1));
  CHECK(std::system("nft list table ip edgeswarm >/dev/null") == 0);
  wire.tasks().remove(task_number(2));
  wire.tasks().remove(task_number(2));
  CHECK(std::system("test -z \"$(nft list ruleset)\"") == 0);
  CHECK(std::system("test -z \"$(ip -o link | grep es-)\"") == 0);
  CHECK(std::filesystem::is_empty(wire.folder() + "/tasks"));
}

TEST_CASE("a service with thousands of tasks") {
  if (!can_make_networks()) return;
  Wire wire;
  const NetworkId front{{1, 1}};
  const Subnet subnet = *parse_subnet("10.1.0.0/16");
  std::vector<wire::NetworkFact> facts = {
      wire::NetworkRange{front, subnet},
      wire::ServiceEntry{{{3, 3}}, "web", {{front, {}, subnet.address + 2}}, {}}};
  for (uint32_t i = 0; i < 3'000; ++i) {
    facts.emplace_back(wire::Endpoint{
        task_number(1 + i), {}, {{3, 3}}, 1, true, {{front, subnet.address + 3 + i, 16}}, {}});
  }
  REQUIRE(wire.tasks().update(facts, {}).ok());
  CHECK(std::system(
            "test $(nft list chain ip edgeswarm to-10.1.0.2 | grep -o ': 10.1' | wc -l) = 3000") ==
        0);
  KernelWatch table(wire.loop(), our_table(), [] {});
  REQUIRE(table.restart().ok());

  SUBCASE("the same facts again change nothing") {
    CHECK(wire.tasks().update(facts, {}, wire::FactScope::kComplete).ok());
    CHECK_FALSE(table.has_news());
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
      CHECK(wire.loop().run_until(wire.loop().now() + seconds(20), is_restored));
    }
  }
}

}  // namespace es::network
