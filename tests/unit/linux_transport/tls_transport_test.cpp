// The control port: which peers may connect, and what happens to the others.

#include "platform/linux/transport/tls_transport.h"

#include "tests/unit/linux_transport/members.h"

namespace es::transport::test {

TEST_CASE("two members verify each other and exchange messages") {
  loop::Loop loop;
  const Cluster cluster;
  const auto manager = cluster.member(NodeRole::kManager);
  const auto worker = cluster.member(NodeRole::kWorker);
  Port server(loop, manager), client(loop, worker);
  server.handler = [&](ConnectionId id, std::string_view payload) {
    CHECK(server.transport.send(id, "reply to " + std::string(payload)).ok());
  };
  const ConnectionId id = client.transport.dial(
      server.address, {.channel = Channel::kBulk, .node = manager.self().node});
  CHECK(client.transport.send(id, "hello").ok());  // waits until the handshake is done
  CHECK(client.transport.send(id, "").ok());
  REQUIRE(soon(loop, [&] { return client.messages.size() == 2; }));
  CHECK(client.messages[0].second == "reply to hello");
  CHECK(client.messages[1].second == "reply to ");
  REQUIRE(client.opened.size() == 1);
  CHECK(client.opened[0].peer == manager.self());
  CHECK(client.opened[0].dialed);
  REQUIRE(server.opened.size() == 1);
  CHECK(server.opened[0].peer == worker.self());
  CHECK(server.opened[0].channel == Channel::kBulk);
  CHECK_FALSE(server.opened[0].dialed);

  client.transport.close(id);
  REQUIRE(soon(loop, [&] { return server.closed.size() == 1 && client.closed.size() == 1; }));
  CHECK(client.closed[0].second.kind == CloseKind::kByUs);
  CHECK(server.closed[0].second.kind == CloseKind::kByPeer);
  CHECK_FALSE(server.closed[0].second.was_reset());
  CHECK(client.transport.send(id, "late").error().code == Errc::kUnavailable);
  CHECK(client.transport.connection_count() == 0);
  CHECK(server.transport.connection_count() == 0);
}

TEST_CASE("a certificate of another cluster is refused, on either side") {
  loop::Loop loop;
  const Cluster cluster, other;
  Port server(loop, cluster.member(NodeRole::kManager)),
      outsider(loop, other.member(NodeRole::kManager));
  const ConnectionId id = outsider.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] {
    return outsider.closed.size() == 1 && server.transport.connection_count() == 0;
  }));
  CHECK(outsider.end_of(id).kind == CloseKind::kRefused);
  CHECK(outsider.opened.empty());
  CHECK(server.opened.empty());

  // A peer that also trusts the server's CA, but has a certificate from another one.
  crypto::PrivateKey key = crypto::PrivateKey::generate();
  crypto::OsRandom source;
  const auto certificate =
      other.ca.sign(key.make_csr(), {cluster.id, NodeId::draw(source), NodeRole::kManager},
                    {kCreatedAt, kCreatedAt + hours(1)});
  Port forger(loop, crypto::NodeIdentity::make(*certificate, std::move(key),
                                               {cluster.ca.certificate(), other.ca.certificate()})
                        .value());
  const ConnectionId forged = forger.transport.dial(server.address, {});
  REQUIRE(soon(
      loop, [&] { return forger.closed.size() == 1 && server.transport.connection_count() == 0; }));
  CHECK(forger.end_of(forged).kind == CloseKind::kRefused);
  CHECK(server.opened.empty());
  CHECK(server.transport.counters().refused >= 1);
  REQUIRE_FALSE(server.log.empty());
  CHECK(server.log.back().find("another cluster") != std::string::npos);
}

TEST_CASE("a node that is not the expected one is refused") {
  loop::Loop loop;
  const Cluster cluster;
  Port server(loop, cluster.member()), client(loop, cluster.member());
  const ConnectionId id =
      client.transport.dial(server.address, {.node = client.transport.self()->node});
  REQUIRE(soon(loop, [&] { return client.closed.size() == 1; }));
  CHECK(client.end_of(id).kind == CloseKind::kRefused);
  CHECK(client.end_of(id).reason.find("was expected") != std::string::npos);
  CHECK(client.opened.empty());
}

TEST_CASE("a joiner is unauthenticated, and finds its cluster by the digest alone") {
  loop::Loop loop;
  const Cluster cluster, other;
  Port server(loop, cluster.member(NodeRole::kManager));
  Port joiner(loop);
  const auto digest = cluster.ca.certificate().digest();
  const ConnectionId good = joiner.transport.dial(server.address, {.ca_digest = digest});
  CHECK(joiner.transport.send(good, "may I join?").ok());
  REQUIRE(soon(loop, [&] { return server.messages.size() == 1; }));
  CHECK_FALSE(server.opened[0].peer.has_value());
  CHECK(joiner.opened[0].peer->role == NodeRole::kManager);

  const ConnectionId bad =
      joiner.transport.dial(server.address, {.ca_digest = other.ca.certificate().digest()});
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 1; }));
  CHECK(joiner.end_of(bad).kind == CloseKind::kRefused);
  CHECK(joiner.end_of(bad).reason.find("join token") != std::string::npos);
  CHECK(joiner.opened.size() == 1);

  // The digest of the node's own certificate does not identify the CA.
  const ConnectionId none = joiner.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 2; }));
  CHECK(joiner.end_of(none).kind == CloseKind::kUnreachable);
}

TEST_CASE("a forged certificate is refused even if the right CA certificate is sent with it") {
  loop::Loop loop;
  const Cluster cluster;
  // Another CA with the same name signs a certificate. The peer sends it together with the true CA
  // certificate.
  const crypto::Ca forger = crypto::Ca::create(kCreatedAt);
  crypto::PrivateKey key = crypto::PrivateKey::generate();
  crypto::OsRandom source;
  const auto certificate =
      forger.sign(key.make_csr(), {cluster.id, NodeId::draw(source), NodeRole::kManager},
                  {kCreatedAt, kCreatedAt + hours(1)});
  const auto identity =
      crypto::NodeIdentity::make(*certificate, std::move(key), {forger.certificate()});
  REQUIRE(identity.ok());
  Port server(loop, *identity), joiner(loop);
  const ConnectionId id =
      joiner.transport.dial(server.address, {.ca_digest = cluster.ca.certificate().digest()});
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 1; }));
  CHECK(joiner.end_of(id).kind == CloseKind::kRefused);
}

TEST_CASE("a certificate that has expired or is not valid yet is accepted") {
  loop::Loop loop;
  const Cluster cluster;
  const crypto::Validity past{crypto::to_wall_time({1999, 1, 1, 0, 0, 0}),
                              crypto::to_wall_time({1999, 4, 1, 0, 0, 0})};
  const crypto::Validity future{crypto::to_wall_time({2150, 1, 1, 0, 0, 0}),
                                crypto::to_wall_time({2150, 4, 1, 0, 0, 0})};
  Port server(loop, cluster.member(NodeRole::kManager, future)),
      client(loop, cluster.member(NodeRole::kWorker, past));
  client.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return server.opened.size() == 1 && client.opened.size() == 1; }));
  CHECK(server.opened[0].peer->valid_from == past.not_before);
  CHECK(client.opened[0].peer->valid_from == future.not_before);
}

TEST_CASE("new connections use a new identity") {
  loop::Loop loop;
  const Cluster cluster;
  const auto worker = cluster.member(NodeRole::kWorker);
  Port server(loop, cluster.member(NodeRole::kManager)), client(loop, worker);
  client.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return server.opened.size() == 1; }));
  const PeerIdentity promoted{cluster.id, worker.self().node, NodeRole::kManager};
  REQUIRE(
      client.transport.set_identity(cluster.member(promoted, {kCreatedAt, kCreatedAt + hours(1)}))
          .ok());
  client.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return server.opened.size() == 2; }));
  CHECK(server.opened[0].peer->role == NodeRole::kWorker);
  CHECK(server.opened[1].peer == promoted);

  server.transport.disconnect(promoted.node);
  REQUIRE(soon(loop, [&] { return client.closed.size() == 2 && server.closed.size() == 2; }));
  CHECK(client.closed[0].second.kind == CloseKind::kByPeer);
}

TEST_CASE("frames of all sizes arrive whole and in order") {
  loop::Loop loop;
  const Cluster cluster;
  Port server(loop, cluster.member()), client(loop, cluster.member());
  const ConnectionId id = client.transport.dial(server.address, {});
  std::vector<std::string> sent;
  for (const size_t size : {0, 1, 4090, 4091, 4092, 4096, 16'384, 65'536, 1 << 20, 7, 4 << 20}) {
    sent.push_back(crypto::random_bytes(size));
    REQUIRE(client.transport.send(id, sent.back()).ok());
  }
  for (int i = 0; i < 1000; ++i) {
    sent.push_back("small " + std::to_string(i));
    REQUIRE(client.transport.send(id, sent.back()).ok());
  }
  REQUIRE(soon(loop, [&] { return server.messages.size() == sent.size(); }, seconds(30)));
  for (size_t i = 0; i < sent.size(); ++i) CHECK(server.messages[i].second == sent[i]);
  CHECK(client.transport.send(id, std::string((4 << 20) + 1, 'x')).error().code == Errc::kLimit);
  CHECK(client.closed.empty());
}

TEST_CASE(
    "a full queue gives an error, loses no accepted message, and accepts more when there is room") {
  loop::Loop loop;
  const Cluster cluster;
  TlsTransport::Limits limits;
  limits.connection.send_queue_bytes = 256 * 1024;
  Port server(loop, cluster.member()), client(loop, cluster.member(), limits);
  const ConnectionId id = client.transport.dial(server.address, {});
  size_t taken = 0;
  while (client.transport.send(id, std::string(10'000, 'x')).ok()) ++taken;
  CHECK(taken == 26);
  CHECK(client.transport.counters().sends_refused == 1);
  CHECK(client.transport.queued_bytes(id) == taken * 10'005);
  REQUIRE(soon(loop, [&] { return server.messages.size() == taken; }));
  CHECK(client.transport.queued_bytes(id) == 0);
  CHECK(client.transport.send(id, "again").ok());
  REQUIRE(soon(loop, [&] { return server.messages.size() == taken + 1; }));
}

TEST_CASE("an unauthenticated peer may send small frames only, and stays a short time") {
  loop::Loop loop;
  const Cluster cluster;
  TlsTransport::Limits limits;
  limits.connection.reply_timeout = milliseconds(200);
  limits.max_unauthenticated = 2;
  Port server(loop, cluster.member(NodeRole::kManager), limits), joiner(loop);
  const DialOptions options{.ca_digest = cluster.ca.certificate().digest()};
  const ConnectionId large = joiner.transport.dial(server.address, options);
  CHECK(joiner.transport.send(large, std::string(kMaxUnauthenticatedFrameBytes + 1, 'x')).ok());
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 1; }));
  CHECK(server.messages.empty());
  CHECK(server.transport.counters().protocol_errors == 1);

  joiner.closed.clear();
  for (int i = 0; i < 3; ++i) joiner.transport.dial(server.address, options);
  REQUIRE(soon(loop, [&] { return server.opened.size() == 4 && joiner.closed.size() == 1; }));
  // the server dropped the oldest one
  CHECK(joiner.closed[0].first == large + 1);
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 3; }));  // the others time out
  CHECK(server.transport.connection_count() == 0);
}

TEST_CASE("silent unauthenticated peers do not evict one with a request") {
  loop::Loop loop;
  const Cluster cluster;
  TlsTransport::Limits limits;
  limits.max_unauthenticated = 8;
  limits.max_unauthenticated_per_origin = 4;
  Port server(loop, cluster.member(NodeRole::kManager), limits), crowd(loop), joiner(loop);
  const DialOptions options{.ca_digest = cluster.ca.certificate().digest()};
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 20; ++i) crowd.transport.dial(server.address, options);
    REQUIRE(soon(loop, [&] { return crowd.opened.size() == 20; }));
    CHECK(server.transport.connection_count() <= 5);  // the server may not have removed one yet
    const ConnectionId id = joiner.transport.dial(server.address, options);
    CHECK(joiner.transport.send(id, "may I join?").ok());
    REQUIRE(soon(loop, [&] { return server.messages.size() == 1; }));
    // The joiner has sent its request, so later silent connections do not evict it before the
    // reply.
    for (int i = 0; i < 10; ++i) crowd.transport.dial(server.address, options);
    REQUIRE(soon(loop, [&] { return crowd.opened.size() == 30; }));
    CHECK(server.transport.send(server.messages[0].first, "welcome").ok());
    server.transport.finish(server.messages[0].first);
    REQUIRE(soon(loop, [&] { return joiner.messages.size() == 1; }));
    CHECK(joiner.closed.empty());
    joiner.transport.close(id);
    for (const Opened& one : crowd.opened) crowd.transport.close(one.id);
    REQUIRE(soon(loop, [&] { return server.transport.connection_count() == 0; }));
    server.messages.clear();
    joiner.messages.clear();
    joiner.closed.clear();
    crowd.opened.clear();
  }
}

TEST_CASE("an unauthenticated peer may send one request in time, and is closed after the reply") {
  loop::Loop loop;
  const Cluster cluster;
  TlsTransport::Limits limits;
  limits.connection.request_timeout = milliseconds(100);
  limits.connection.linger_timeout = milliseconds(100);
  Port server(loop, cluster.member(NodeRole::kManager), limits), joiner(loop);
  const DialOptions options{.ca_digest = cluster.ca.certificate().digest()};
  joiner.transport.dial(server.address, options);
  // closed, because it sent nothing
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 1; }));

  const ConnectionId requester = joiner.transport.dial(server.address, options);
  CHECK(joiner.transport.send(requester, "may I join?").ok());
  REQUIRE(soon(loop, [&] { return server.messages.size() == 1; }));
  const Instant requested_at = loop.now();
  // The reply takes a while.
  CHECK_FALSE(soon(loop, [&] { return joiner.closed.size() == 2; }, milliseconds(300)));
  CHECK(server.transport.send(server.messages[0].first, "no").ok());
  server.transport.finish(server.messages[0].first);
  REQUIRE(soon(loop, [&] { return joiner.messages.size() == 1 && joiner.closed.size() == 2; }));
  CHECK(loop.now() - requested_at < seconds(5));

  const ConnectionId twice = joiner.transport.dial(server.address, options);
  CHECK(joiner.transport.send(twice, "may I join?").ok());
  CHECK(joiner.transport.send(twice, "and what about now?").ok());
  REQUIRE(soon(loop, [&] { return joiner.closed.size() == 3; }));
  CHECK(server.messages.size() == 2);
  CHECK(server.transport.connection_count() == 0);
}

TEST_CASE("a failed dial ends with a reason") {
  loop::Loop loop;
  const Cluster cluster;
  Port client(loop, cluster.member());
  SocketAddress nobody;
  {
    Port gone(loop, cluster.member());
    nobody = gone.address;
  }
  const ConnectionId refused = client.transport.dial(nobody, {});
  const ConnectionId name = client.transport.dial({"board-7.local", 2377}, {});
  CHECK(client.closed.empty());  // callbacks never come from inside a call
  REQUIRE(soon(loop, [&] { return client.closed.size() == 2; }));
  CHECK(client.end_of(refused).kind == CloseKind::kUnreachable);
  CHECK(client.end_of(refused).was_reset());
  CHECK(client.end_of(name).reason.find("numeric") != std::string::npos);
}

TEST_CASE("too many dials at once are refused, not lost") {
  loop::Loop loop;
  const Cluster cluster;
  TlsTransport::Limits limits;
  limits.max_outbound_handshakes = 4;
  Port server(loop, cluster.member()), client(loop, cluster.member(), limits);
  for (int i = 0; i < 6; ++i) client.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return client.opened.size() == 4 && client.closed.size() == 2; }));
  CHECK(client.closed[0].second.reason == "too many connection attempts at once");
}

TEST_CASE("the number of simultaneous handshakes is limited") {
  loop::Loop loop;
  const Cluster cluster;
  Port server(loop, cluster.member()), client(loop, cluster.member());
  for (int i = 0; i < 24; ++i) client.transport.dial(server.address, {});
  REQUIRE(soon(loop, [&] { return client.opened.size() == 24 && server.opened.size() == 24; }));
  CHECK(client.closed.empty());
}

TEST_CASE("a port that is already in use gives a clear error") {
  loop::Loop loop;
  const Cluster cluster;
  Port first(loop, cluster.member()), second(loop, cluster.member());
  const auto again = second.transport.listen(first.address);
  REQUIRE_FALSE(again.ok());
  CHECK(again.error().message.find("Address already in use") != std::string::npos);
  CHECK_FALSE(second.transport.listen({"not-an-ip", 1}).ok());
}

}  // namespace es::transport::test
