// Which nodes have an image, and how names are resolved
// (docs/decisions/0017-image-distribution.md).

#include "services/distribution/image_locator.h"

#include <doctest.h>

#include "core/state/draft.h"
#include "platform/linux/layers/layer_store.h"
#include "services/distribution/fetch.h"

namespace es::distribution {

namespace {

constexpr NodeId kManager{{1, 1}};
constexpr NodeId kWorker{{2, 2}};
constexpr NodeId kOther{{3, 3}};

// A leader that keeps its messages.
struct Leader final : ClusterLink {
  state::Tables state;
  std::set<uint64_t> polls;
  std::map<NodeId, std::vector<wire::ImageOffers>> replies;
  loop::Loop loop;
  ImageLocator locator{loop, *this};

  Leader() {
    state::Draft draft(state);
    for (const NodeId id : {kManager, kWorker, kOther}) {
      Node node;
      node.id = id;
      node.feature_level = kFeatureLevel;
      if (id == kManager) node.spec.role = NodeRole::kManager;
      if (id == kManager) node.manager = ManagerInfo{1};
      draft.put(node);
    }
    REQUIRE_FALSE(state.apply(1, state::Change{{}, {}, draft.take_actions()}).refused);
  }

  std::optional<NodeId> leader() const override { return kManager; }
  const state::Tables* tables() const override { return &state; }
  bool is_down(NodeId) const override { return false; }
  Status send(NodeId to, const driver::Envelope& envelope, const SocketAddress&) override {
    if (const auto* poll = std::get_if<wire::ImagePoll>(&envelope.content))
      polls.insert(poll->search.request);
    else
      replies[to].push_back(std::get<wire::ImageOffers>(envelope.content));
    return {};
  }

  void search(NodeId from, const std::string& content) {
    locator.receive(from, wire::ImageSearch{1, layers::digest_of(content), {}});
  }
  void have_nothing(std::initializer_list<NodeId> nodes) {
    for (const uint64_t poll : polls) {
      for (const NodeId node : nodes) locator.receive(node, wire::ImageOffers{poll, {}});
    }
  }
};

}  // namespace

TEST_CASE("of two nodes that search for an image that nobody has, the second waits for the first") {
  Leader leader;
  leader.search(kWorker, "app");
  leader.search(kOther, "app");
  CHECK(leader.polls.size() == 1);
  leader.have_nothing({kManager, kWorker, kOther});
  CHECK(leader.replies[kWorker].at(0) == wire::ImageOffers{1, {}, false});
  CHECK(leader.replies[kOther].at(0).offers.at(0).node == kWorker);
}

TEST_CASE("a node cannot ask for a name that none of its tasks has") {
  Leader leader;
  leader.locator.receive(kWorker, wire::ImageSearch{1, "private:1", {}});
  CHECK(leader.polls.empty());
  CHECK(leader.replies[kWorker].at(0).offers.empty());
}

TEST_CASE("a node that searches without end does not keep others from searching") {
  Leader leader;
  for (int i = 0; i < 1'000; ++i) leader.search(kWorker, std::to_string(i));
  CHECK(leader.polls.size() == ImageLocator::kMaxSearches);
  CHECK(leader.replies[kWorker].at(0).lacks_manager);
  leader.search(kOther, "app");
  leader.have_nothing({kManager, kWorker, kOther});
  leader.search(kWorker, "later");
  CHECK(leader.polls.size() == ImageLocator::kMaxSearches + 2);
}

TEST_CASE("the reply says if a manager was lost before it replied") {
  for (const NodeId lost : {kManager, kOther}) {
    Leader leader;
    leader.search(kWorker, "app");
    leader.locator.peer_lost(lost);
    leader.have_nothing({kManager, kWorker, kOther});
    CHECK(leader.replies[kWorker].at(0).lacks_manager == (lost == kManager));
  }
}

TEST_CASE("a 32-bit image is offered to a 64-bit node only if no better one is") {
  struct Case {
    const char* name;
    NodeId holder;                           // of the 32-bit image, which was loaded there
    std::optional<bool> is_native_original;  // nothing: no node has a native image
    bool is_offered;
  };
  for (const Case& one :
       {Case{"the only one", kOther, {}, true}, Case{"beside a native copy", kOther, false, false},
        Case{"on a manager, beside a native copy", kManager, false, true},
        Case{"on a manager, beside a loaded one", kManager, true, false}}) {
    CAPTURE(one.name);
    Leader leader;
    leader.search(kWorker, "app");
    const auto offer = [&](NodeId from, const char* content, bool is_original, bool is_compat) {
      const wire::ImageOffer held{
          layers::digest_of(content), is_original, {}, {}, {}, false, is_compat};
      leader.locator.receive(from, wire::ImageOffers{*leader.polls.begin(), {held}});
    };
    offer(one.holder, "32", true, true);
    if (one.is_native_original)
      offer(one.holder == kOther ? kManager : kOther, "64", *one.is_native_original, false);
    leader.have_nothing({kManager, kWorker, kOther});
    const Offers& offers = leader.replies[kWorker].at(0).offers;
    CHECK(std::ranges::any_of(offers, &wire::ImageOffer::is_compat) == one.is_offered);
  }
}

TEST_CASE("managers resolve a name, and workers only if they agree") {
  const auto offer = [](const char* id, bool is_manager, bool is_original, int64_t age = 0) {
    return wire::ImageOffer{id, is_original, WallTime{-age}, {}, {}, is_manager};
  };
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
      {"loaded on two managers",
       {offer("old", true, true, 9), offer("new", true, true)},
       "new",
       ""},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    CHECK(resolve_by_managers(one.offers).value_or("") == one.of_managers);
    CHECK(resolve_by_agreement(one.offers).value_or("") == one.of_all);
  }
}

}  // namespace es::distribution
