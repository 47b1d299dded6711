// A board that loses its power sends no close_notify. A node that sends to it notices within
// seconds.

#include <cstdio>

#include "platform/linux/transport/peer_links.h"
#include "tests/unit/linux_transport/boards.h"
#include "tests/unit/linux_transport/members.h"

namespace es::transport::test {

namespace {

int serve(const crypto::NodeIdentity& identity, const std::function<void()>& signal_ready) {
  loop::Loop loop;
  TlsTransport transport(loop, {},
                         {[](const Opened&) {}, [](ConnectionId, std::string_view) {},
                          [](ConnectionId, const Closed&) {}},
                         Logger());
  if (!transport.set_identity(identity).ok() || !transport.listen({"10.77.0.1", 2377}).ok())
    return 97;
  signal_ready();
  loop.run_until(loop.now() + seconds(25), [] { return false; });
  return 0;
}

// Returns 0 if the loss was noticed in time.
int send_heartbeats(const crypto::NodeIdentity& identity,
                    const std::function<void()>& signal_ready) {
  loop::Loop loop;
  bool lost = false;
  Instant opened_at = kNever;
  TlsTransport transport(
      loop, {},
      {.on_open =
           [&](const Opened&) {
             opened_at = loop.now();
             signal_ready();
           },
       .on_message = [](ConnectionId, std::string_view) {},
       .on_closed = [&](ConnectionId, const Closed& why) { lost = why.kind == CloseKind::kLost; }},
      Logger());
  if (!transport.set_identity(identity).ok()) return 96;
  const ConnectionId id = transport.dial({"10.77.0.1", 2377}, {});
  loop::Timer heartbeat(loop, [&] {
    (void)transport.send(id, "heartbeat");
    heartbeat.after(milliseconds(100));
  });
  heartbeat.after(milliseconds(0));
  if (!loop.run_until(loop.now() + seconds(15), [&] { return lost; })) return 1;
  std::printf("a vanished peer was noticed %.1f s after the connection opened\n",
              static_cast<double>((loop.now() - opened_at).ns) / 1e9);
  std::fflush(stdout);
  // The loss is noticed 3 s after the last packet; the rest is for a busy machine. Without
  // TCP_USER_TIMEOUT it would take a quarter of an hour.
  return loop.now() - opened_at < seconds(14) ? 0 : 2;
}

// Returns 0 if both channels noticed the loss in time, although nothing is sent on the bulk
// channel.
int send_on_both_channels(const crypto::NodeIdentity& identity, NodeId server,
                          const std::function<void()>& signal_ready) {
  loop::Loop loop;
  int down = 0;
  bool is_ready = false;
  const SocketAddress address{"10.77.0.1", 2377};
  PeerLinks links(
      loop, {},
      {.on_message = [](const PeerIdentity&, Channel, std::string_view) {},
       .on_down = [&](NodeId, Channel, const Closed&) { ++down; },
       .on_unauthenticated = [](ConnectionId, const SocketAddress&, std::string_view) {}},
      Logger());
  if (!links.set_identity(identity).ok()) return 96;
  if (!links.send(server, address, "append", Channel::kBulk).ok()) return 95;
  loop::Timer heartbeat(loop, [&] {
    (void)links.send(server, address, "heartbeat").ok();
    if (!is_ready && links.connected(server, Channel::kControl) &&
        links.connected(server, Channel::kBulk)) {
      is_ready = true;
      signal_ready();
    }
    heartbeat.after(milliseconds(100));
  });
  heartbeat.after(milliseconds(0));
  return loop.run_until(loop.now() + seconds(15),
                        [&] { return down >= 2 && !links.connected(server, Channel::kBulk); })
             ? 0
             : 1;
}

}  // namespace

TEST_CASE("a peer that vanishes is lost on both channels, even on an idle one") {
  if (!can_make_boards()) return;
  const Cluster cluster;
  const auto server_identity = cluster.member(), client_identity = cluster.member();
  Board server([&](const auto& signal_ready) { return serve(server_identity, signal_ready); });
  Board client([&](const auto& signal_ready) {
    return send_on_both_channels(client_identity, server_identity.self().node, signal_ready);
  });
  if (!can_connect(server, client)) return;
  server.start();
  REQUIRE(server.wait_ready());
  client.start();
  REQUIRE(client.wait_ready());
  REQUIRE(server.ip("addr del 10.77.0.1/24 dev es-lan"));
  CHECK(client.result() == 0);
}

TEST_CASE("a peer that vanishes is noticed within seconds") {
  if (!can_make_boards()) return;
  const Cluster cluster;
  const auto server_identity = cluster.member(), client_identity = cluster.member();
  Board server([&](const auto& signal_ready) { return serve(server_identity, signal_ready); });
  Board client(
      [&](const auto& signal_ready) { return send_heartbeats(client_identity, signal_ready); });
  if (!can_connect(server, client)) return;
  server.start();
  REQUIRE(server.wait_ready());
  client.start();
  REQUIRE(client.wait_ready());
  REQUIRE(server.ip("addr del 10.77.0.1/24 dev es-lan"));  // packets vanish without a refusal
  CHECK(client.result() == 0);
}

}  // namespace es::transport::test
