// What the driver itself decides: the order of events, full queues, closing connections, envelopes,
// images.

#include <doctest.h>

#include <string>
#include <vector>

#include "core/driver/driver.h"
#include "core/wire/codec.h"

namespace es::driver {

namespace {

// Fake ports that record each call, around the only manager of a cluster.
class Bench final : private ports::Transport,
                    private ports::Clock,
                    private ports::Store,
                    private ports::Signer,
                    private ports::Images,
                    private ports::Runtime,
                    private Host {
 public:
  Bench() {
    Prng prng(5);
    es::Cluster cluster;
    cluster.id = ClusterId::draw(prng);
    cluster.gossip_keys = {std::string(16, 'k')};
    cluster.join_secrets = {std::string(16, 'm'), std::string(16, 'w')};
    cluster.next_raft_id = 2;
    cluster.feature_level = kFeatureLevel;
    es::Node self;
    self.id = NodeId::draw(prng);
    self.spec.role = NodeRole::kManager;
    self.certificate_role = NodeRole::kManager;
    self.address = {"10.0.0.1", 2377};
    self.manager = ManagerInfo{1};
    self.description.platform = {"arm64", "linux", "v8"};
    self.description.resources.cpu_nano = 1'000'000'000;
    self.description.resources.memory_bytes = 1 << 30;
    me = {cluster.id, self.id, NodeRole::kManager};
    peer = {cluster.id, NodeId::draw(prng), NodeRole::kWorker};
    es::Node other;
    other.id = peer.node;
    ports::Batch first = node::LocalNode::first_manager(cluster, self, wall());
    first.snapshot =
        node::Replica::first_batch(1, {{self.id, 1}, wall(), {cluster, self, other}}).snapshot;
    ports::Loaded loaded;
    loaded.snapshot = first.snapshot;
    loaded.hard_state = *first.hard_state;
    for (const auto& [name, value] : first.records) loaded.records[name] = *value;
    node::LocalNodeOptions options;
    options.description = self.description;
    options.address = self.address;
    options.seed = 1;
    driver_ = Driver::start({*this, *this, *this, *this, *this, *this, *this}, options, loaded, {})
                  .value();
    driver_->begin();
    complete_writes();
  }

  Driver& driver() { return *driver_; }
  // Completes writes until there are none.
  void complete_writes() {
    while (!writes.empty()) {
      auto done = std::move(writes.front());
      writes.erase(writes.begin());
      done({});
    }
  }
  void pass(Duration time) {
    now_ = now_ + time;
    if (now_ < wakes_at) return;
    wakes_at = kNever;
    driver_->wake();
  }
  void deliver(const PeerIdentity& from, node::Body body) {
    driver_->on_message(from, wire::encode(Envelope{node::Message{std::move(body)}}));
  }
  size_t sent_to(NodeId node) const {
    size_t count = 0;
    for (const auto& [to, bytes] : sent) count += to == node;
    return count;
  }

  PeerIdentity me, peer;
  std::vector<std::function<void(Status)>> writes;
  std::vector<std::pair<NodeId, std::string>> sent;
  std::vector<node::Message> bulk;
  std::vector<NodeId> disconnected;
  std::vector<std::string> lines;
  std::vector<Envelope> logs;
  std::vector<size_t> handled;  // the kinds of the events that the node handled
  std::vector<TaskId> mounted;
  std::optional<ports::Image> image;
  bool queues_full = false;
  bool is_away = false;  // the bulk channel cannot reach the peer
  Instant wakes_at = kNever;

 private:
  Status send(NodeId to, const SocketAddress&, ports::Channel channel, std::string bytes) override {
    if (queues_full) return Error{Errc::kLimit, "full"};
    if (channel == ports::Channel::kBulk) {
      if (is_away) return unavailable("it could not be reached a moment ago");
      bulk.push_back(std::get<node::Message>(wire::decode<Envelope>(bytes).value().content));
    }
    sent.emplace_back(to, std::move(bytes));
    return {};
  }
  void reply(uint64_t, std::string) override {}
  void close() override {}
  void disconnect(NodeId node) override { disconnected.push_back(node); }
  void send_datagram(const SocketAddress&, std::string_view) override {}
  void send_sync(const SocketAddress&, std::string_view) override {}
  void use_gossip_keys(const std::vector<std::string>&) override {}
  void serve_discovery(Managers) override {}
  Instant now() const override { return now_; }
  WallTime wall() const override { return WallTime{1'000'000'000'000} + (now_ - Instant{0}); }
  void wake_at(Instant at) override { wakes_at = at; }
  Result<ports::Loaded> load() override { return ports::Loaded{}; }
  void write(ports::Batch, std::function<void(Status)> done) override {
    writes.push_back(std::move(done));
  }
  Result<std::string> sign(const std::string&, const PeerIdentity&,
                           const ports::CertificateValidity&, const RootCa&) override {
    return std::string("certificate");
  }
  std::string make_request() override { return "request"; }
  void install(const std::string&, NodeRole, const std::vector<std::string>&,
               std::function<void(Status)> done) override {
    done(invalid("it is for another node"));
  }
  ports::CertificateValidity validity() const override { return {}; }
  std::vector<ports::Image> list() const override { return {}; }
  std::optional<ports::Image> find(const std::string&) const override { return image; }
  void mount(TaskId task, const std::string&, ports::LayerForm,
             std::function<void(Result<std::string>)>) override {
    mounted.push_back(task);
  }
  void unmount(TaskId) override {}
  void tag(const std::string&, const std::string&, std::function<void(Status)> done) override {
    done({});
  }
  void remove(const std::string&, bool, std::function<void(Status)> done) override { done({}); }
  void set_listener(Runtime::Listener) override {}
  Result<std::vector<ports::AdoptedContainer>> adopt() override {
    return std::vector<ports::AdoptedContainer>();
  }
  void start(ports::ContainerConfig) override {}
  void probe(TaskId, std::function<void(Probe)>) override {}
  void stop(TaskId) override {}
  void kill(TaskId) override {}
  void remove(TaskId) override {}
  void update_network(const std::vector<wire::NetworkState>&,
                      const std::vector<wire::NetworkStateId>&, wire::NetworkStateScope) override {}
  void fence_volumes(const ports::VolumeDeadlines&) override {}
  void set_volume_aside(const std::string&, const std::string&, const SetAside&) override {}
  void mark_node(NodeId, bool, bool) override {}
  void probe_paths(const std::vector<NodeId>&, bool, std::function<void(ProbedPaths)>) override {}
  void log(LogRecord record) override { lines.push_back(format_log_record(record)); }
  void changed(const state::Event&) override {}
  void received_out_of_band(NodeId, Envelope envelope) override {
    logs.push_back(std::move(envelope));
  }
  void bulk_lost(NodeId) override {}
  void ended(std::string) override {}
  void before_event(const node::Event& event) override { handled.push_back(event.body.index()); }

  Instant now_{seconds(10).ns};
  std::unique_ptr<Driver> driver_;
};

bool contains(const std::vector<std::string>& lines, const std::string& words) {
  for (const std::string& line : lines) {
    if (line.find(words) != std::string::npos) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("invalid messages are logged and dropped") {
  Bench bench;
  bench.handled.clear();
  bench.driver().on_message(bench.peer, "\xff\xff\xff");
  CHECK(bench.handled.empty());
  CHECK(contains(bench.lines, "invalid message"));
  bench.driver().on_unauthenticated_message(1, {"10.0.0.9", 1}, "\xff\xff\xff");
  CHECK(bench.handled.empty());
}

TEST_CASE("only managers read other nodes' logs, and everybody may reply") {
  Bench bench;
  const std::string ask = wire::encode(Envelope{wire::StreamInput{1, {}, wire::LogRequest{}}});
  bench.driver().on_message(bench.peer, ask);
  CHECK(bench.logs.empty());
  bench.driver().on_message(bench.me, ask);
  CHECK(bench.logs.size() == 1);
  bench.driver().on_message(bench.peer, wire::encode(Envelope{wire::StreamOutput{1, {}}}));
  CHECK(bench.logs.size() == 2);
}

TEST_CASE("a full queue to a peer counts as a lost peer, handled after the current step") {
  Bench bench;
  bench.queues_full = true;
  bench.handled.clear();
  // the peer has no session here, so the node has to reply
  bench.deliver(bench.peer, wire::SessionCheck{7, 0});
  REQUIRE(bench.handled.size() == 2);
  CHECK(bench.handled.back() == node::EventBody(node::PeerLost{}).index());
}

TEST_CASE("a removed node cannot delay its disconnection by sending more messages") {
  Bench bench;
  for (int i = 0; i < 50 && !bench.driver().node().leads(); ++i) {
    bench.complete_writes();
    bench.pass(milliseconds(100));
  }
  bench.driver().submit(orchestrator::RemoveNode{bench.peer.node, true}, [](const auto&) {});
  bench.complete_writes();
  REQUIRE(bench.driver().node().tables()->node(bench.peer.node) == nullptr);
  for (int i = 0; i < 20; ++i) {
    bench.deliver(bench.peer, wire::SessionCheck{7, 0});
    bench.pass(milliseconds(20));
  }
  CHECK(bench.disconnected.size() >= 2);  // once for each time that it came back
  CHECK(bench.disconnected.size() <= 5);
}

TEST_CASE(
    "assignments take the bulk channel, and the node learns after the step if they cannot be "
    "sent") {
  for (const bool is_away : {false, true}) {
    CAPTURE(is_away);
    Bench bench;
    bench.is_away = is_away;
    for (int i = 0; i < 50 && !bench.driver().node().leads(); ++i) {
      bench.complete_writes();
      bench.pass(milliseconds(100));
    }
    NodeDescription description = bench.driver().node().description();
    description.hostname = "w1";
    bench.deliver(bench.peer, wire::Register{description, {"10.0.0.2", 2377}, 7, 1, kFeatureLevel});
    uint64_t session = 0;
    for (const auto& [to, bytes] : bench.sent) {
      const auto message = std::get<node::Message>(wire::decode<Envelope>(bytes).value().content);
      if (const auto* info = std::get_if<wire::SessionInfo>(&message.body);
          info != nullptr && to == bench.peer.node)
        session = info->session;
    }
    REQUIRE(session != 0);
    bench.handled.clear();
    bench.deliver(bench.peer, wire::AssignmentsAck{session, 0});
    if (is_away) {
      REQUIRE(bench.handled.size() == 2);
      CHECK(bench.handled.back() == node::EventBody(node::AssignmentsUnsent{}).index());
    } else {
      REQUIRE(bench.bulk.size() == 1);
      CHECK(std::holds_alternative<wire::Assignments>(bench.bulk[0].body));
    }
  }
}

TEST_CASE("only a manager may speak for another node, and only with a worker's rights") {
  Bench bench;
  for (int i = 0; i < 50 && !bench.driver().node().leads(); ++i) {
    bench.complete_writes();
    bench.pass(milliseconds(100));
  }
  const PeerIdentity other{bench.me.cluster, NodeId{{4, 4}}, NodeRole::kManager};
  const std::string chunk = encode(Envelope{wire::StreamOutput{1, {}}});
  struct Case {
    const char* name;
    PeerIdentity via;
    wire::Relayed relayed;
    bool is_accepted;
  };
  for (const Case& c : {
           Case{"through a manager", bench.me, {bench.peer, chunk}, true},
           Case{"through a worker", bench.peer, {other, chunk}, false},
           Case{"through an unconfirmed manager", other, {bench.peer, chunk}, false},
           Case{"in the receiver's name", bench.me, {bench.me, chunk}, false},
           Case{"a vote",
                bench.me,
                {other, encode(Envelope{node::Message{raft::Message{}}})},
                false},
           Case{"nested",
                bench.me,
                {other, encode(Envelope{wire::Relayed{bench.peer, chunk}})},
                false},
       }) {
    CAPTURE(c.name);
    const uint64_t refused = bench.driver().node().refused_messages();
    bench.logs.clear();
    bench.driver().on_message(c.via, encode(Envelope{c.relayed}));
    CHECK(bench.logs.size() == (c.is_accepted ? 1u : 0u));
    CHECK(bench.driver().node().refused_messages() == refused + (c.is_accepted ? 0u : 1u));
  }
}

TEST_CASE("a request from inside a callback is handled after the current step") {
  Bench bench;
  int results = 0;
  std::function<void(Result<orchestrator::CommandResult>)> again =
      [&](const Result<orchestrator::CommandResult>&) {
        if (++results < 3) bench.driver().submit(orchestrator::RemoveService{}, again);
      };
  bench.driver().submit(orchestrator::RemoveService{}, again);
  for (int i = 0; i < 50 && results < 3; ++i) {
    bench.complete_writes();
    bench.pass(milliseconds(100));
  }
  CHECK(results == 3);
}

TEST_CASE("a missing image, or one for another platform, is refused with a clear error") {
  for (const bool here : {false, true}) {
    CAPTURE(here);
    Bench bench;
    if (here) {
      bench.image.emplace();
      bench.image->platform = {"amd64", "linux", ""};
    }
    ServiceSpec spec;
    spec.name = "web";
    spec.task.own().container.image = "web";
    spec.mode.replicated = ReplicatedMode{1};
    bench.driver().submit(orchestrator::CreateService{spec}, [](const auto&) {});
    const auto refusal = [&]() -> std::string {
      for (const auto& [id, task] : bench.driver().node().tables()->rows<Task>()) {
        if (task->status.state == TaskState::kRejected) return task->status.err;
      }
      return {};
    };
    for (int i = 0; i < 200 && refusal().empty(); ++i) {
      bench.complete_writes();
      bench.pass(milliseconds(100));
    }
    CHECK(refusal().find(here ? "cannot run on this node" : "No such image: web") !=
          std::string::npos);
    CHECK(bench.mounted.empty());
  }
}

TEST_CASE("pending requests get an error when the driver is destroyed") {
  bool failed = false;
  {
    Bench bench;
    bench.driver().submit(orchestrator::CreateService{},
                          [&](const auto& result) { failed = !result.ok(); });
  }
  CHECK(failed);
}

}  // namespace es::driver
