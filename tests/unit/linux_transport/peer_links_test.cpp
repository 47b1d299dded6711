// Links between nodes: one connection instead of two, a new one after a restart, and quick errors
// for nodes that are away.

#include "platform/linux/transport/peer_links.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <set>

#include "tests/unit/linux_transport/members.h"

namespace es::transport::test {

namespace {

struct Member {
  struct Message {
    NodeId from;
    Channel channel;
    std::string payload;
  };
  std::vector<Message> messages;
  std::vector<std::pair<NodeId, Channel>> down;
  std::vector<std::pair<NodeId, SocketAddress>> found;
  std::vector<Closed> ends;
  std::vector<std::string> log;
  NodeId id;
  PeerLinks links;
  SocketAddress address;

  Member(loop::Loop& loop, const crypto::NodeIdentity& identity, PeerLinks::Limits limits = {},
         uint16_t port = 0)
      : id(identity.self().node),
        links(loop, limits,
              {.on_message =
                   [this](const PeerIdentity& peer, Channel channel, std::string_view payload) {
                     messages.push_back({peer.node, channel, std::string(payload)});
                   },
               .on_down =
                   [this](NodeId node, Channel channel, const Closed& why) {
                     down.emplace_back(node, channel);
                     ends.push_back(why);
                   },
               .on_member_found =
                   [this](const PeerIdentity& peer, const SocketAddress& where) {
                     found.emplace_back(peer.node, where);
                   },
               .on_unauthenticated =
                   [this](ConnectionId connection, const SocketAddress&, std::string_view payload) {
                     CHECK(links.reply(connection, "you said " + std::string(payload)).ok());
                   }},
              Logger([this](const LogRecord& record) { log.push_back(format_log_record(record)); },
                     "transport")) {
    REQUIRE(links.set_identity(identity).ok());
    const auto bound = links.listen({"127.0.0.1", port});
    REQUIRE(bound.ok());
    address = *bound;
  }
};

PeerLinks::Limits short_timeouts() {
  PeerLinks::Limits limits;
  limits.min_backoff = milliseconds(20);
  limits.max_backoff = milliseconds(100);
  limits.spare_timeout = milliseconds(100);
  return limits;
}

// Resets this process's connection to the port: that is what connect(2) does for AF_UNSPEC.
bool reset_connection_to(uint16_t port) {
  for (int fd = 0; fd < 1024; ++fd) {
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (peer.sin_family != AF_INET || ntohs(peer.sin_port) != port) continue;
    const sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
    return connect(fd, &nowhere, sizeof nowhere) == 0;
  }
  return false;
}

}  // namespace

TEST_CASE("a link is dialled once and used both ways, separately for each channel") {
  loop::Loop loop;
  const Cluster cluster;
  Member a(loop, cluster.member()), b(loop, cluster.member());
  CHECK(b.links.send(a.id, {}, "nowhere").error().code == Errc::kUnavailable);
  for (int i = 0; i < 100; ++i) REQUIRE(a.links.send(b.id, b.address, std::to_string(i)).ok());
  REQUIRE(a.links.send(b.id, {}, "snapshot", Channel::kBulk).error().message.find("is unknown") !=
          std::string::npos);
  REQUIRE(a.links.send(b.id, b.address, "snapshot", Channel::kBulk).ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 101; }));
  int next = 0;
  for (const auto& message : b.messages) {
    CHECK(message.from == a.id);
    if (message.channel == Channel::kControl) CHECK(message.payload == std::to_string(next++));
  }
  REQUIRE(b.links.send(a.id, {}, "back on the same connection").ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 1; }));
  CHECK(a.links.connection_count() == 2);
  CHECK(b.links.counters().dialed == 0);
  CHECK(b.links.counters().opened == 2);
  CHECK(a.links.connected(b.id));
  CHECK(a.links.connected(b.id, Channel::kBulk));
}

TEST_CASE("a node that moved is found although a dial to its old address is still pending") {
  loop::Loop loop;
  const Cluster cluster;
  const Cluster other;
  Member a(loop, cluster.member()), b(loop, cluster.member()), outsider(loop, other.member());
  // Another program has b's old address. It accepts the connection and sends nothing.
  const int silent = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(bind(silent, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  REQUIRE(listen(silent, 4) == 0);
  socklen_t size = sizeof address;
  REQUIRE(getsockname(silent, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  REQUIRE(a.links.send(b.id, {"127.0.0.1", ntohs(address.sin_port)}, "in vain").ok());

  a.links.dial_unknown(outsider.address);  // a member of another cluster does not count
  a.links.dial_unknown(a.address);         // a itself does not count
  a.links.dial_unknown(b.address);
  REQUIRE(soon(loop, [&] { return !a.found.empty(); }, seconds(3)));
  CHECK(a.found == std::vector{std::pair(b.id, b.address)});
  REQUIRE(a.links.send(b.id, {}, "here you are").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 1; }, seconds(3)));
  CHECK(b.messages[0].payload == "here you are");
  CHECK(a.down.empty());
  loop.run_until(loop.now() + milliseconds(200), [] { return false; });
  CHECK(a.found.size() == 1);
  close(silent);
}

TEST_CASE("a clone of this node is a normal peer, but its end does not count as a lost node") {
  loop::Loop loop;
  const Cluster cluster;
  const auto identity = cluster.member();
  Member original(loop, identity, short_timeouts());
  auto cloned = std::make_unique<Member>(loop, identity, short_timeouts());
  REQUIRE(original.links.send(cloned->id, cloned->address, "who are you?").ok());
  REQUIRE(soon(loop, [&] { return cloned->messages.size() == 1; }));
  cloned->links.send_everywhere(original.id, {}, "you");
  REQUIRE(soon(loop, [&] { return original.messages.size() == 1; }));
  CHECK(original.messages[0].payload == "you");
  cloned.reset();
  REQUIRE(soon(loop, [&] { return original.links.connection_count() == 0; }));
  CHECK(original.down.empty());
}

TEST_CASE(
    "two nodes that dial each other at once end up with one connection, and lose no message") {
  for (int round = 0; round < 5; ++round) {
    loop::Loop loop;
    const Cluster cluster;
    Member a(loop, cluster.member(), short_timeouts()), b(loop, cluster.member(), short_timeouts());
    REQUIRE(a.links.send(b.id, b.address, "from a").ok());
    REQUIRE(b.links.send(a.id, a.address, "from b").ok());
    REQUIRE(soon(loop, [&] { return a.messages.size() == 1 && b.messages.size() == 1; }));
    REQUIRE(soon(
        loop, [&] { return a.links.connection_count() == 2 && b.links.connection_count() == 2; }));
    size_t sent = 1;
    loop::Timer sender(loop, [&] {  // both keep sending, with gaps in which the links can switch
      REQUIRE(a.links.send(b.id, {}, "more").ok());
      REQUIRE(b.links.send(a.id, {}, "more").ok());
      ++sent;
      sender.after(milliseconds(30));
    });
    sender.after(milliseconds(0));
    REQUIRE(soon(
        loop, [&] { return a.links.connection_count() == 1 && b.links.connection_count() == 1; }));
    sender.cancel();
    REQUIRE(soon(loop, [&] { return a.messages.size() == sent && b.messages.size() == sent; }));
    CHECK(a.down.empty());
    CHECK(b.down.empty());
    // Both keep the connection that the lower id dialled.
    const auto& lower = a.id < b.id ? a : b;
    CHECK(lower.links.counters().opened == 2);
  }
}

TEST_CASE("after a stall of a bulk connection, the spare one with large segments is not used") {
  loop::Loop loop;
  const Cluster cluster;
  PeerLinks::Limits limits;
  limits.spare_timeout = minutes(1);
  Member a(loop, cluster.member(), limits), b(loop, cluster.member(), limits);
  REQUIRE(a.links.send(b.id, b.address, "from a", Channel::kBulk).ok());
  REQUIRE(b.links.send(a.id, a.address, "from b", Channel::kBulk).ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 1 && b.messages.size() == 1; }));
  REQUIRE(a.links.connection_count() == 2);
  REQUIRE(reset_connection_to(b.address.port));
  REQUIRE(soon(loop, [&] { return a.down.size() == 1 && b.down.size() == 1; }));
  REQUIRE(a.links.send(b.id, {}, "again", Channel::kBulk).ok());
  CHECK(soon(loop, [&] { return b.messages.size() == 2; }));
}

TEST_CASE("an unreachable node: fast failures, backoff, and a new connection when it returns") {
  loop::Loop loop;
  const Cluster cluster;
  const auto identity = cluster.member();
  Member a(loop, cluster.member(), short_timeouts());
  auto b = std::make_unique<Member>(loop, identity, short_timeouts());
  const SocketAddress address = b->address;
  const NodeId id = b->id;
  REQUIRE(a.links.send(id, address, "one").ok());
  REQUIRE(soon(loop, [&] { return b->messages.size() == 1; }));

  b.reset();  // like a killed process, without close_notify
  REQUIRE(soon(loop, [&] { return a.down.size() == 1; }));
  CHECK(a.ends[0].was_reset());
  CHECK_FALSE(a.links.connected(id));
  REQUIRE(a.links.send(id, {}, "lost").ok());  // queued while the link dials
  REQUIRE(soon(loop, [&] { return a.down.size() == 2; }));
  CHECK(a.ends[1].kind == CloseKind::kUnreachable);
  const Status refused = a.links.send(id, {}, "during the backoff");
  CHECK(refused.error().code == Errc::kUnavailable);
  CHECK(refused.error().message.find("could not be reached") != std::string::npos);
  const uint64_t dialed = a.links.counters().dialed;
  for (int i = 0; i < 50; ++i) CHECK_FALSE(a.links.send(id, {}, "during the backoff").ok());
  CHECK(a.links.counters().dialed == dialed);

  Member again(loop, identity, short_timeouts(), address.port);
  loop::Timer tick(loop, [] {});
  REQUIRE(soon(loop, [&] {
    tick.after(milliseconds(10));
    (void)a.links.send(id, {}, "two");
    return !again.messages.empty();
  }));
  CHECK(again.messages[0].payload == "two");
  CHECK(a.links.connected(id));
}

TEST_CASE("after a redial the new connection is used, and the old one is closed when idle") {
  loop::Loop loop;
  const Cluster cluster;
  const auto identity = cluster.member();
  Member a(loop, cluster.member(), short_timeouts());
  Port b(loop, identity);
  const NodeId id = identity.self().node;
  const DialOptions options{.node = a.id};
  const ConnectionId first = b.transport.dial(a.address, options);
  CHECK(b.transport.send(first, "one").ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 1; }));
  REQUIRE(a.links.send(id, {}, "to the first").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 1; }));
  const ConnectionId second = b.transport.dial(a.address, options);
  REQUIRE(soon(loop, [&] { return a.links.counters().opened == 2; }));
  REQUIRE(a.links.send(id, {}, "to the second").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 2; }));
  CHECK(b.messages[1].first == second);
  REQUIRE(soon(loop, [&] { return b.closed.size() == 1; }));
  CHECK(b.closed[0].first == first);
  CHECK(a.down.empty());
}

TEST_CASE("a node and its clone can both connect; of more connections two stay") {
  loop::Loop loop;
  const Cluster cluster;
  const auto identity = cluster.member();
  Member a(loop, cluster.member());
  Port original(loop, identity), cloned(loop, identity);
  const DialOptions options{.node = a.id};
  const ConnectionId first = original.transport.dial(a.address, options);
  CHECK(original.transport.send(first, "one").ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 1; }));
  CHECK(cloned.transport.send(cloned.transport.dial(a.address, options), "two").ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 2; }));
  CHECK(original.transport.send(first, "still here").ok());
  REQUIRE(soon(loop, [&] { return a.messages.size() == 3; }));
  a.links.send_everywhere(identity.self().node, {}, "who are you?");
  REQUIRE(soon(loop, [&] { return original.messages.size() == 1 && cloned.messages.size() == 1; }));
  for (int i = 0; i < 5; ++i) static_cast<void>(cloned.transport.dial(a.address, options));
  REQUIRE(soon(loop, [&] { return a.links.counters().opened >= 7; }));
  REQUIRE(soon(loop, [&] { return a.links.connection_count() == 2; }));
  CHECK(a.down.empty());
}

TEST_CASE("a wrong node at the address, a promoted node, a removed node") {
  loop::Loop loop;
  const Cluster cluster;
  const auto worker = cluster.member(NodeRole::kWorker);
  Member a(loop, worker, short_timeouts()), b(loop, cluster.member(), short_timeouts()),
      c(loop, cluster.member(), short_timeouts());
  REQUIRE(a.links.send(c.id, b.address, "for c").ok());
  REQUIRE(soon(loop, [&] { return a.down.size() == 1; }));
  CHECK(a.ends[0].kind == CloseKind::kRefused);
  CHECK(b.messages.empty());

  REQUIRE(a.links.send(b.id, b.address, "for b").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 1; }));
  const PeerIdentity promoted{cluster.id, a.id, NodeRole::kManager};
  REQUIRE(a.links.set_identity(cluster.member(promoted, {kCreatedAt, kCreatedAt + hours(1)})).ok());
  REQUIRE(soon(loop, [&] { return b.down.size() == 1; }));
  REQUIRE(a.links.send(b.id, b.address, "as a manager").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 2; }));
  REQUIRE(a.links.set_identity(cluster.member(promoted, {kCreatedAt, kCreatedAt + hours(9)}))
              .ok());  // the same role, renewed
  REQUIRE(a.links.send(b.id, b.address, "on the same connection").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 3; }));
  CHECK(b.down.size() == 1);

  b.links.disconnect(a.id);  // as when the node is removed
  REQUIRE(soon(loop, [&] { return !a.links.connected(b.id); }));
}

TEST_CASE("a handshake that began before a promotion gives no connection with the old role") {
  loop::Loop loop;
  const Cluster cluster;
  Member a(loop, cluster.member(NodeRole::kWorker));
  loop::Loop leader_loop;  // so that the handshake cannot end before the promotion
  Member leader(leader_loop, cluster.member(NodeRole::kManager));
  REQUIRE(leader.links.send(a.id, a.address, "a snapshot", Channel::kBulk).ok());
  REQUIRE(soon(loop, [&] { return a.links.counters().accepted == 1; }));
  const PeerIdentity promoted{cluster.id, a.id, NodeRole::kManager};
  REQUIRE(a.links.set_identity(cluster.member(promoted, {kCreatedAt, kCreatedAt + hours(1)})).ok());
  REQUIRE(soon(leader_loop, [&] { return leader.down.size() == 1; }));
  CHECK(leader.ends[0].stall == Stall::kNone);
}

TEST_CASE("an unauthenticated peer can send a request and gets the reply") {
  loop::Loop loop;
  const Cluster cluster;
  Member a(loop, cluster.member(NodeRole::kManager));
  Port joiner(loop);
  const ConnectionId id =
      joiner.transport.dial(a.address, {.ca_digest = cluster.ca.certificate().digest()});
  CHECK(joiner.transport.send(id, "join").ok());
  REQUIRE(soon(loop, [&] { return joiner.messages.size() == 1; }));
  CHECK(joiner.messages[0].second == "you said join");
}

TEST_CASE("idle links are closed, quietly") {
  loop::Loop loop;
  const Cluster cluster;
  auto limits = short_timeouts();
  limits.idle_timeout = milliseconds(50);
  Member a(loop, cluster.member(), limits), b(loop, cluster.member());
  REQUIRE(a.links.send(b.id, b.address, "one").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 1; }));
  REQUIRE(soon(loop, [&] { return b.down.size() == 1 && a.down.size() == 1; }));
  CHECK_FALSE(a.ends[0].was_reset());
  CHECK_FALSE(b.ends[0].was_reset());
  REQUIRE(a.links.send(b.id, b.address, "two").ok());
  REQUIRE(soon(loop, [&] { return b.messages.size() == 2; }));
}

TEST_CASE("the bound on links") {
  loop::Loop loop;
  const Cluster cluster;
  auto limits = short_timeouts();
  limits.max_links = 2;
  Member a(loop, cluster.member(), limits), b(loop, cluster.member()), c(loop, cluster.member());
  REQUIRE(a.links.send(b.id, b.address, "1").ok());
  REQUIRE(a.links.send(b.id, b.address, "2", Channel::kBulk).ok());
  CHECK(a.links.send(c.id, c.address, "3").error().code == Errc::kLimit);
}

}  // namespace es::transport::test
