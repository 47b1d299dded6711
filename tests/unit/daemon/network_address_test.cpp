#include "services/daemon/membership/network_address.h"

#include <sched.h>

#include <chrono>
#include <cstdlib>
#include <thread>

#include "doctest/doctest.h"
#include "tests/unit/skip.h"

namespace es::daemon {

TEST_CASE("a node has a link while its own interface, or the route to a peer, has a carrier") {
  const auto run = [](const char* script) { CHECK(std::system(script) == 0); };
  // The kernel reports a change of the carrier up to a second later.
  const auto becomes = [](bool wanted, const char* ip, const char* peer) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (has_link(ip, {{peer, 7946}}) != wanted) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  };
  bool has_namespace = false;
  std::thread([&] {
    has_namespace = unshare(CLONE_NEWNET) == 0;  // only for this thread and its children
    if (!has_namespace) return;
    run("ip link set lo up && for n in 1 2; do ip link add own$n type veth peer name far$n && "
        "ip addr add 10.0.$n.1/24 dev own$n && ip link set own$n up && ip link set far$n up; done");
    CHECK(becomes(true, "10.0.1.1", "10.0.1.2"));
    run("ip link set far1 down");
    CHECK(becomes(false, "10.0.1.1", "10.0.1.2"));
    CHECK(becomes(true, "10.0.1.1", "10.0.2.2"));
    CHECK(becomes(true, "192.0.2.1", "10.0.1.2"));  // behind NAT
    run("ip addr flush own2");
    CHECK(becomes(false, "10.0.2.1", "10.0.2.2"));
    CHECK(becomes(true, "127.0.0.2", "10.0.1.2"));
  }).join();
  static_cast<void>(skipped_unless(has_namespace, "needs network namespaces"));
}

TEST_CASE("a node advertises no address at which it does not listen") {
  const SocketAddress any{"0.0.0.0", 2377};
  CHECK(advertised_address("127.0.0.1", any).ok());
  CHECK(advertised_address("192.0.2.1:3000", any).ok());  // forwarded by a router
  CHECK_FALSE(advertised_address("127.0.0.1:3000", any).ok());
  CHECK_FALSE(advertised_address("127.0.0.1", {"127.0.0.2", 2377}).ok());
}

}  // namespace es::daemon
