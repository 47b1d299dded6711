// Which nodes have an image, and how names are resolved
// (docs/internals/design/images.md#distribution).

#include "core/distribution/tracker.h"

#include <doctest.h>

#include "core/distribution/name_lookup.h"
#include "core/state/draft.h"
#include "tests/sim/image_fetcher.h"

namespace es::distribution {

namespace {

// A leader that keeps its messages.
struct TrackerBench final : View {
  static constexpr NodeId kManager{{1, 1}};
  static constexpr NodeId kSecondManager{{2, 2}};
  static constexpr NodeId kWorker{{3, 3}};
  static constexpr NodeId kOther{{4, 4}};

  state::Tables state;
  NodeId down;
  std::set<uint64_t> polls;
  std::set<NodeId> polled;
  std::map<NodeId, std::vector<wire::ImageOffers>> replies;
  Context context{*this, Prng(1)};
  Tracker tracker{context};

  TrackerBench() {
    state::Draft draft(state);
    for (const NodeId id : {kManager, kSecondManager, kWorker, kOther}) {
      Node node;
      node.id = id;
      node.description.hostname = "n" + std::to_string(id.bits.low);
      node.feature_level = kFeatureLevel;
      if (id < kWorker) node.spec.role = NodeRole::kManager;
      if (id < kWorker) node.manager = ManagerInfo{id.bits.low};
      draft.put(node);
    }
    REQUIRE_FALSE(state.apply(1, state::Change{{}, {}, draft.take_actions()}).refused);
  }

  Instant now() const override { return {}; }
  std::optional<NodeId> leader() const override { return kManager; }
  const state::Tables* tables() const override { return &state; }
  bool is_down(NodeId node) const override { return node == down; }
  std::string key_of(const std::string& reference) const override { return reference; }
  Offers own_offers(const wire::ImageSearch&) const override { return {}; }

  void advance() {
    tracker.advance();
    for (const Outgoing& one : std::exchange(context.outgoing, {})) {
      if (const auto* poll = std::get_if<wire::ImagePoll>(&one.message)) {
        polls.insert(poll->search.request);
        polled.insert(one.to);
      } else {
        replies[one.to].push_back(std::get<wire::ImageOffers>(one.message));
      }
    }
  }
  void search(NodeId from, const std::string& key) {
    tracker.receive(from, wire::ImageSearch{1, key, {}});
    advance();
  }
  // All nodes reply to all polls.
  void reply(const std::map<NodeId, wire::ImageOffer>& held = {}) {
    for (const NodeId node : {kManager, kSecondManager, kWorker, kOther}) {
      for (const uint64_t poll : std::set(polls)) {
        tracker.receive(
            node, wire::ImageOffers{poll, held.contains(node) ? Offers{held.at(node)} : Offers()});
        advance();
      }
    }
  }
};
using Ids = TrackerBench;

wire::ImageOffer held_image(const char* content, bool is_original, bool is_compat = false) {
  return {sim::digest_of_content(content), is_original, {}, {}, {}, false, is_compat};
}

}  // namespace

TEST_CASE("of two nodes that search for an image that nobody has, the second waits for the first") {
  TrackerBench leader;
  leader.search(Ids::kWorker, sim::digest_of_content("app"));
  leader.search(Ids::kOther, sim::digest_of_content("app"));
  CHECK(leader.polls.size() == 1);
  leader.reply();
  CHECK(leader.replies[Ids::kWorker].at(0) == wire::ImageOffers{1, {}, false});
  CHECK(leader.replies[Ids::kOther].at(0).offers.at(0).node == Ids::kWorker);
}

TEST_CASE("a worker cannot ask for a name that none of its tasks has") {
  TrackerBench leader;
  leader.search(Ids::kWorker, "private:1");
  CHECK(leader.polls.empty());
  CHECK(leader.replies[Ids::kWorker].at(0).offers.empty());
}

TEST_CASE("a node that searches without end does not keep others from searching") {
  TrackerBench leader;
  for (int i = 0; i < 200; ++i)
    leader.search(Ids::kWorker, sim::digest_of_content(std::to_string(i)));
  CHECK(leader.polls.size() == Tracker::kMaxSearches);
  CHECK(leader.replies[Ids::kWorker].at(0).is_incomplete);
  leader.search(Ids::kOther, sim::digest_of_content("app"));
  leader.reply();
  leader.search(Ids::kWorker, sim::digest_of_content("later"));
  CHECK(leader.polls.size() == Tracker::kMaxSearches + 2);
}

TEST_CASE("the reply names a manager that is lost or down") {
  for (const NodeId absent : {Ids::kSecondManager, Ids::kOther}) {
    for (const bool is_down : {false, true}) {
      TrackerBench leader;
      if (is_down) leader.down = absent;
      leader.search(Ids::kManager, "app:1");
      if (!is_down) leader.tracker.peer_lost(absent);
      leader.reply();
      const wire::ImageOffers& reply = leader.replies[Ids::kManager].at(0);
      CHECK(reply.missing_manager == (absent == Ids::kSecondManager ? "n2" : ""));
      CHECK(reply.is_incomplete == (absent == Ids::kSecondManager && !is_down));
    }
  }
}

TEST_CASE("the reply for a digest names a node that is down only if it has the image") {
  const std::string digest = sim::digest_of_content("app");
  for (const NodeId down : {Ids::kSecondManager, Ids::kOther}) {
    TrackerBench leader;
    state::Draft draft(leader.state);
    Node holder = *draft.node(Ids::kOther);
    holder.images.push_back({"app:1", digest, {}});
    draft.put(holder);
    REQUIRE_FALSE(leader.state.apply(2, state::Change{{}, {}, draft.take_actions()}).refused);
    leader.down = down;
    leader.search(Ids::kWorker, digest);
    leader.reply();
    CHECK(leader.replies[Ids::kWorker].at(0).missing_manager == (down == Ids::kOther ? "n4" : ""));
  }
}

TEST_CASE("workers are not asked for a name that was loaded on a manager") {
  TrackerBench leader;
  leader.search(Ids::kManager, "app:1");
  leader.reply({{Ids::kSecondManager, held_image("app", true)}});
  CHECK(leader.polled == std::set{Ids::kManager, Ids::kSecondManager});
  CHECK(leader.replies[Ids::kManager].at(0).offers.size() == 1);
}

TEST_CASE("a 32-bit image is offered to a 64-bit node only if no better one is") {
  struct Case {
    const char* name;
    NodeId holder;                           // of the 32-bit image, which was loaded there
    std::optional<bool> is_native_original;  // on kOther; nothing: no node has a native image
    bool is_offered;
  };
  for (const Case& one :
       {Case{"the only one", Ids::kWorker, {}, true},
        Case{"beside a native copy", Ids::kWorker, false, false},
        Case{"on a manager, beside a native copy", Ids::kSecondManager, false, true},
        Case{"on a manager, beside one loaded on a worker", Ids::kSecondManager, true, true}}) {
    CAPTURE(one.name);
    TrackerBench leader;
    leader.search(Ids::kManager, "app:1");
    std::map<NodeId, wire::ImageOffer> held{{one.holder, held_image("32", true, true)}};
    if (one.is_native_original) held[Ids::kOther] = held_image("64", *one.is_native_original);
    leader.reply(held);
    const Offers& offers = leader.replies[Ids::kManager].at(0).offers;
    CHECK(std::ranges::any_of(offers, &wire::ImageOffer::is_compat) == one.is_offered);
  }
}

TEST_CASE("no node is a source whose data would come from the requester, or from a cycle") {
  Tree tree;
  const auto add = [&](uint64_t node, uint64_t source) {
    wire::ImageOffer& offer = tree[NodeId{{0, node}}];
    offer.node = {{0, node}};
    offer.source = {{0, source}};
  };
  add(1, 0);
  add(2, 1);
  add(3, 2);
  add(4, 5);
  add(5, 4);
  add(6, 7);
  wire::ImageSearch search;
  search.excluded = {NodeId{{0, 1}}};
  CHECK_FALSE(choose_source(tree, NodeId{{0, 2}}, search));
  CHECK(choose_source(tree, NodeId{{0, 4}}, search)->source->node == NodeId{{0, 2}});
}

TEST_CASE("managers resolve a name, and workers only if they agree") {
  const auto offer = [](const char* id, bool is_manager, bool is_original, int64_t age = 0) {
    return wire::ImageOffer{id, is_original, WallTime{-age}, {}, {}, is_manager};
  };
  wire::ImageOffer foreign = offer("b", true, true);
  foreign.is_foreign = true;
  struct Case {
    const char* name;
    Offers offers;
    const char* of_managers;
    const char* of_all;
  };
  const Case cases[] = {
      {"nobody has it", {}, "", ""},
      {"loaded on a worker", {offer("a", false, true), offer("a", false, false)}, "", "a"},
      {"workers disagree", {offer("a", false, true), offer("b", false, true)}, "", ""},
      {"a manager has a copy", {offer("a", false, true), offer("b", true, false)}, "", "b"},
      {"loaded on a manager", {offer("a", false, true), offer("b", true, true)}, "b", "b"},
      {"on a manager, for another platform", {offer("a", false, true), foreign}, "", ""},
      {"loaded on two managers",
       {offer("old", true, true, 9), offer("new", true, true)},
       "new",
       ""},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const wire::ImageOffer* loaded = resolve_by_managers(one.offers);
    CHECK((loaded == nullptr ? std::string() : loaded->image_id) == one.of_managers);
    CHECK(resolve_by_agreement(one.offers).value_or("") == one.of_all);
  }
}

}  // namespace es::distribution
