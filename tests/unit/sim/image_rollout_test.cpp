// Many nodes fetch one image, with the modelled transfer of the simulator. Without Raft and gossip,
// a hundred nodes and many seeds are cheap.

#include <doctest.h>

#include <deque>

#include "core/state/draft.h"
#include "tests/sim/image_fetcher.h"

namespace es::sim {

namespace {

struct Rollout {
  struct Member final : ImageFetcher::Host {
    Member(Rollout& owner, size_t index)
        : rollout(owner),
          id{{1, index}},
          fetcher(owner.schedule, owner.registry, images, *this, owner.prng.next()) {}

    std::optional<NodeId> known_leader() const override { return rollout.leader; }
    const state::Tables* known_tables() const override { return &rollout.tables; }
    bool seems_down(NodeId) const override { return false; }
    Status send_about_image(const distribution::Outgoing& outgoing) override {
      ++rollout.messages;
      rollout.schedule.after(milliseconds(2), [this, outgoing] {
        if (ImageFetcher* to = reach(outgoing.to))
          std::visit([&](const auto& message) { to->receive(id, message); }, outgoing.message);
      });
      return {};
    }
    ImageFetcher* reach(NodeId node) override {
      Member& other = rollout.members[static_cast<size_t>(node.bits.low)];
      return other.is_dead ? nullptr : &other.fetcher;
    }
    void report_violation(std::string text) override { FAIL_CHECK(text); }

    Rollout& rollout;
    NodeId id;
    BoardImages images;
    ImageFetcher fetcher;
    bool is_dead = false;
    std::optional<Status> outcome;
  };

  explicit Rollout(size_t count, uint64_t seed = 1) : prng(seed) {
    state::Draft draft(tables);
    for (size_t i = 0; i < count; ++i) {
      es::Node node;
      node.id = members.emplace_back(*this, i).id;
      node.feature_level = kFeatureLevel;
      draft.put(node);
    }
    REQUIRE_FALSE(tables.apply(1, state::Change{{}, {}, draft.take_actions()}).refused);
    leader = members[0].id;
  }

  void start(Duration spread = milliseconds(50)) {
    for (Member& one : members) {
      const Duration delay{static_cast<int64_t>(prng.below(static_cast<uint64_t>(spread.ns)))};
      schedule.after(delay, [this, &one] {
        if (one.is_dead) return;
        one.fetcher.ensure_image({}, {digest, {}, {}}, [this, &one](const Status& status) {
          one.outcome = status;
          ended_at = schedule.now();
        });
      });
    }
  }
  void kill(size_t index) {
    members[index].is_dead = true;
    members[index].fetcher.stop();
  }
  void run(Duration time) { schedule.run_until(schedule.now() + time); }
  // Returns how many living nodes have failed. All must have ended, and be idle.
  size_t finish() {
    run(minutes(20));
    CHECK(schedule.empty());
    size_t failed = 0;
    for (const Member& one : members) {
      if (one.is_dead) continue;
      REQUIRE(one.outcome.has_value());
      CHECK(one.outcome->ok() == one.images.digests.contains(digest));
      if (!one.outcome->ok()) ++failed;
    }
    return failed;
  }
  int64_t elapsed_ms() const { return (ended_at - Instant{0}).ms(); }

  const std::string digest = digest_of_content("app");
  Prng prng;
  Schedule schedule;
  ImageRegistry registry;
  state::Tables tables;
  std::optional<NodeId> leader;
  std::deque<Member> members;
  size_t messages = 0;
  Instant ended_at;
};

}  // namespace

TEST_CASE("a hundred nodes need one pull, one poll, and little more time than one node") {
  Rollout rollout(100);
  rollout.registry.digests["app"] = rollout.digest;
  rollout.start();
  CHECK(rollout.finish() == 0);
  CHECK(rollout.registry.pulls[rollout.digest] == 1);
  CHECK(rollout.messages == 4 * 100);
  CHECK(rollout.elapsed_ms() < 3'000);
  for (const auto& one : rollout.members) CHECK(one.images.max_receivers <= distribution::kFanOut);
}

TEST_CASE("a hundred nodes soon learn that an image does not exist") {
  Rollout rollout(100);
  rollout.start();
  CHECK(rollout.finish() == 100);
  CHECK(rollout.elapsed_ms() < 30'000);
}

TEST_CASE("a bad source is replaced by another node, or else by one pull") {
  using enum BoardImages::Sender;
  struct Case {
    const char* name;
    BoardImages::Sender sender;
    bool has_second_holder;
    uint64_t pulls;
    int64_t max_ms;
  };
  for (const Case& one :
       {Case{"corrupt", kCorrupt, true, 0, 10'000}, Case{"slow", kSlow, true, 0, 15'000},
        Case{"stalling", kStalling, true, 0, 15'000},
        Case{"corrupt and alone", kCorrupt, false, 1, 15'000},
        Case{"slow and alone", kSlow, false, 0, 70'000},
        Case{"stalling and alone", kStalling, false, 1, 80'000}}) {
    CAPTURE(std::string(one.name));
    Rollout rollout(12);
    rollout.registry.digests["app"] = rollout.digest;
    rollout.members[1].images = {{rollout.digest}, {}, one.sender};
    if (one.has_second_holder) rollout.members[2].images.digests = {rollout.digest};
    rollout.start();
    CHECK(rollout.finish() == 0);
    CHECK(rollout.registry.pulls[rollout.digest] == one.pulls);
    CHECK(rollout.elapsed_ms() < one.max_ms);
  }
}

TEST_CASE("if the only source is corrupt or dies, all nodes fail, and say why") {
  for (const bool dies : {false, true}) {
    Rollout rollout(12);
    rollout.members[1].images.digests = {rollout.digest};
    if (!dies) rollout.members[1].images.sender = BoardImages::Sender::kCorrupt;
    rollout.start();
    rollout.run(seconds(1));
    if (dies) rollout.kill(1);
    CHECK(rollout.finish() == 11);
    CHECK(rollout.elapsed_ms() < 150'000);
    for (const auto& one : rollout.members) {
      if (one.is_dead || one.outcome->ok()) continue;
      const std::string& message = one.outcome->error().message;
      CHECK(message.ends_with("the registry does not have it"));
      if (!dies)
        CHECK(message.substr(0, message.find(';')) == "its content does not match its digest");
    }
  }
}

TEST_CASE("without a leader, nodes pull; if they cannot, they wait for one") {
  for (const bool has_registry : {true, false}) {
    Rollout rollout(4);
    if (has_registry) rollout.registry.digests["app"] = rollout.digest;
    rollout.members[1].images.digests = {rollout.digest};
    rollout.leader.reset();
    rollout.start();
    rollout.run(minutes(5));
    CHECK(rollout.members[2].outcome.has_value() == has_registry);
    rollout.leader = rollout.members[0].id;
    CHECK(rollout.finish() == 0);
  }
}

TEST_CASE("all nodes get an available image despite deaths, bad senders and new leaders") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rollout rollout(12, seed);
    const bool has_registry = seed % 2 == 0;
    if (has_registry) rollout.registry.digests["app"] = rollout.digest;
    if (!has_registry) rollout.members[3].images.digests = {rollout.digest};
    for (const size_t bad : {size_t{4}, size_t{5}}) {
      rollout.members[bad].images.sender = static_cast<BoardImages::Sender>(rollout.prng.below(4));
      if (rollout.prng.chance(1, 3)) rollout.members[bad].images.digests = {rollout.digest};
    }
    rollout.start(seconds(2));
    for (int fault = 0; fault < 3; ++fault) {
      rollout.run(milliseconds(static_cast<int64_t>(rollout.prng.below(1'500))));
      rollout.leader = rollout.members[static_cast<size_t>(rollout.prng.below(3))].id;
      if (rollout.prng.chance(1, 2)) rollout.kill(static_cast<size_t>(6 + rollout.prng.below(6)));
    }
    CHECK(rollout.finish() == 0);
    // Each of three new leaders, three deaths and two bad senders may cost a pull, but few do.
    CHECK(rollout.registry.pulls[rollout.digest] <= 4);
  }
}

}  // namespace es::sim
