#pragma once
// Testbed: a node with tasks and a neighbour, in network namespaces, and sockets to test them with.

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
#include "platform/linux/dataplane/kernel_support.h"
#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/dataplane/nftables/foreign_tables.h"
#include "platform/linux/dataplane/reserved_ports.h"
#include "platform/linux/dataplane/task_network.h"
#include "platform/linux/os/file.h"
#include "tests/unit/skip.h"

namespace es::dataplane::test {

constexpr uint16_t kPort = 8080;

inline sockaddr_in native(const char* ip, uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  inet_pton(AF_INET, ip, &address.sin_addr);
  return address;
}

// TCP repeats a lost first packet after a second.
enum class ConnectTimeout { kOnePacket, kManyPackets };

inline os::FileHandle stream_socket(ConnectTimeout how = ConnectTimeout::kOnePacket) {
  os::FileHandle socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval timeout{how == ConnectTimeout::kManyPackets ? 5 : 0, 300'000};
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  return socket;
}

// Gives this address to the device eth0 of the present namespace.
inline void claim(const char* address) {
  NetlinkSocket socket(NETLINK_ROUTE);
  const auto device = static_cast<int>(if_nametoindex("eth0"));
  REQUIRE(socket.request(add_address(device, *parse_ipv4(address)), "test").ok());
}

inline os::FileHandle listen_everywhere() {
  os::FileHandle socket = stream_socket();
  const sockaddr_in any = native("0.0.0.0", kPort);
  REQUIRE(bind(socket.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0);
  REQUIRE(listen(socket.get(), 8) == 0);
  const timeval timeout{5, 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  return socket;
}

// From the present namespace; `from`: its source address, or null.
inline bool connects(ConnectTimeout timeout, const char* ip, const char* from = nullptr) {
  const os::FileHandle socket = stream_socket(timeout);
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
  while (poll(&done, 1, timeout == ConnectTimeout::kManyPackets ? 5'000 : 300) < 0 &&
         errno == EINTR) {
  }
  int error = ETIMEDOUT;
  socklen_t size = sizeof error;
  return done.revents != 0 && getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 &&
         error == 0;
}

inline bool can_connect(const char* ip) { return connects(ConnectTimeout::kManyPackets, ip); }
inline bool is_refused(const char* ip, const char* from = nullptr) {
  return !connects(ConnectTimeout::kOnePacket, ip, from);
}

inline std::string accepted_from(const os::FileHandle& listener) {
  sockaddr_in from{};
  socklen_t size = sizeof from;
  const os::FileHandle connection(
      accept4(listener.get(), reinterpret_cast<sockaddr*>(&from), &size, SOCK_CLOEXEC));
  return connection ? ipv4_text(ntohl(from.sin_addr.s_addr)) : "nobody";
}

inline std::string no_servers(TaskId) { return {}; }

// A node at 192.0.2.1 with a neighbour at 192.0.2.9, each in a namespace of its own.
class Testbed {
 public:
  Testbed() {
    char name[] = "/tmp/edgeswarm-network-XXXXXX";
    directory_ = mkdtemp(name);
    original_ = os::FileHandle(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
    REQUIRE(unshare(CLONE_NEWNET) == 0);
    outside_.emplace(NetworkNamespace::create(directory_ + "/outside").value());
    request(create_veth(
        {1500, "uplink", {2, 0, 0, 0, 0, 1}, "eth0", {2, 0, 0, 0, 0, 9}, outside_->descriptor()}));
    connect_to("uplink", "192.0.2.1", "192.0.2.9");
    REQUIRE(outside([&] { connect_to("eth0", "192.0.2.9", "192.0.2.1"); }).ok());
    tasks_.emplace(loop_, directory_ + "/tasks", no_servers, Logger(), true);
    CHECK(tasks_->update({}, {}).ok());
  }
  ~Testbed() {
    for (const TaskId task : made_) tasks_->remove(task);
    outside_.reset();
    NetworkNamespace::remove(directory_ + "/outside");
    setns(original_.get(), CLONE_NEWNET);
    std::filesystem::remove_all(directory_);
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
    tasks_.emplace(loop_, directory_ + "/tasks", no_servers, Logger(), true);
    for (const TaskId task : made_) tasks_->adopt(task, std::exchange(name_socket, {}));
  }
  loop::Loop& loop() { return loop_; }
  const std::string& directory() const { return directory_; }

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

  std::string directory_;
  loop::Loop loop_;
  os::FileHandle original_;
  std::optional<NetworkNamespace> outside_;
  std::optional<TaskNetwork> tasks_;
  std::vector<TaskId> made_;
};

inline bool can_make_networks() { return !skipped_unless(geteuid() == 0, "needs root"); }

inline TaskId task_number(uint64_t number) { return TaskId{{number << 40, number}}; }

constexpr uint32_t kFirst = 0x0a000002;   // 10.0.0.2
constexpr uint32_t kSecond = 0x0a000003;  // 10.0.0.3

}  // namespace es::dataplane::test
