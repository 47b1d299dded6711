// Whose turn it is in the roll-out of a new program, and when the roll-out stops.

#include "core/orchestrator/upgrade.h"

#include <doctest.h>

#include <functional>

#include "core/orchestrator/revocation.h"

namespace es::orchestrator {
namespace {

// Nodes have names of one letter: capitals are managers, and "A" leads and has the bundle.
struct UpgradeRig {
  explicit UpgradeRig(std::string_view names) {
    Cluster cluster;
    cluster.id = ClusterId{{1, 1}};
    cluster.feature_level = kFeatureLevel;
    REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, {cluster}}).refused);
    for (const char name : names) add(name);
    edit('A', [this](Node& node) { node.description.upgrade.bundle = bundle; });
  }

  static NodeId id(char name) { return NodeId{{2, static_cast<uint64_t>(name)}}; }
  void add(char name) {
    Node node;
    node.id = id(name);
    node.description.hostname = {name};
    node.feature_level = kFeatureLevel;
    if (name < 'a') {
      node.spec.role = NodeRole::kManager;
      node.manager = ManagerInfo{static_cast<uint64_t>(name)};
    }
    draft.put(node);
    liveness.set(node.id, NodeState::kReady);
  }
  void edit(char name, const std::function<void(Node&)>& change) {
    Node node = *draft.node(id(name));
    change(node);
    draft.put(node);
  }
  Upgrade upgrade() const { return draft.cluster()->upgrade; }
  std::string start(bool is_rollback = false) {
    size_t bytes = 0;
    const Status started =
        start_upgrade({bundle, "b", is_rollback}, draft, {liveness, {}, prng, bytes});
    return started.ok() ? "" : started.error().message;
  }
  void report(char name, UpgradeState state, std::string error = "") {
    edit(name, [&](Node& node) {
      node.description.upgrade = {upgrade().order.id, state, error, bundle};
    });
  }
  // Returns the node whose turn it is, and then its source, if it has one.
  std::string advance() {
    advance_upgrade(draft, liveness, id('A'));
    std::string names;
    for (const NodeId one : {upgrade().node, upgrade().source}) {
      if (const auto node = draft.node(one)) names += node->description.hostname;
    }
    return names;
  }
  // Lets each node succeed that gets the order. Returns them in that order.
  std::string run() {
    std::string names;
    for (std::string turn = advance(); turn.size() == 2; turn = advance()) {
      report(turn[0], UpgradeState::kRunning);
      CHECK(advance() == turn.substr(0, 1));
      report(turn[0], UpgradeState::kCompleted);
      names += turn[0];
    }
    return names;
  }

  std::string bundle = "sha256:" + std::string(64, 'b');
  state::Tables tables;
  state::Draft draft{tables};
  state::Liveness liveness;
  Prng prng{7};
};

TEST_CASE("only a roll-out that has failed for want of a channel begins again, a few times") {
  UpgradeRig rig("A");
  REQUIRE(rig.start().empty());
  std::vector<Duration> delays;
  while (rig.advance() == "AA") {
    rig.report('A', UpgradeState::kFailed, "no channel");
    rig.advance();
    CHECK_FALSE(upgrade_retry_backoff(rig.draft));
    rig.edit('A', [](Node& node) { node.description.upgrade.is_retryable = true; });
    if (const auto delay = upgrade_retry_backoff(rig.draft)) {
      delays.push_back(*delay);
      retry_upgrade(rig.draft);
    }
  }
  CHECK(delays == std::vector{minutes(15), hours(1), hours(2), hours(4), hours(8)});
}

TEST_CASE("an upgrade takes the followers, the leader and the workers, and keeps the quorum") {
  struct Case {
    const char* nodes;
    const char* down;
    const char* order;  // empty: it is refused
  };
  for (const Case& one : {Case{"A", "", "A"}, Case{"ABx", "", "BAx"}, Case{"xABCy", "", "BCAxy"},
                          Case{"ABCxy", "x", "BCAy"}, Case{"ABCx", "C", ""},
                          Case{"ABCDEx", "B", "CDEAx"}, Case{"ABCDEx", "BC", ""}}) {
    CAPTURE(one.order);
    UpgradeRig rig(one.nodes);
    const std::string down = one.down;
    for (const char name : down) rig.liveness.set(rig.id(name), NodeState::kDown);
    CHECK((rig.start().find("quorum") != std::string::npos) == (*one.order == '\0'));
    CHECK(rig.run() == one.order);
    CHECK(rig.upgrade().state == UpgradeState::kCompleted);
    for (const char name : down) rig.liveness.set(rig.id(name), NodeState::kReady);
    CHECK(rig.run() == (*one.order == '\0' ? "" : down));
  }
}

TEST_CASE("an upgrade waits while a restart would cost the quorum") {
  UpgradeRig rig("ABCx");
  REQUIRE(rig.start() == "");
  CHECK(rig.advance() == "BA");
  for (const NodeState state : {NodeState::kUnknown, NodeState::kDisconnected, NodeState::kDown}) {
    rig.liveness.set(rig.id('C'), state);
    CHECK(rig.advance() == "B");
  }
  rig.liveness.set(rig.id('C'), NodeState::kReady);
  CHECK(rig.run() == "BCAx");
}

// Over a slow link, the report of its trial can come later than the news that it is back.
TEST_CASE("a manager that goes down with the order keeps its turn while no other may restart") {
  UpgradeRig rig("ABC");
  REQUIRE(rig.start() == "");
  rig.report('B', UpgradeState::kCompleted);
  CHECK(rig.advance() == "CA");
  rig.liveness.set(rig.id('C'), NodeState::kDown);
  CHECK(rig.advance() == "C");
  rig.liveness.set(rig.id('C'), NodeState::kReady);
  CHECK(rig.run() == "CA");

  UpgradeRig large("ABCDE");
  REQUIRE(large.start() == "");
  CHECK(large.advance() == "BA");
  large.liveness.set(large.id('B'), NodeState::kDown);
  CHECK(large.advance() == "CA");
}

TEST_CASE("a manager whose join was interrupted does not hold up an upgrade") {
  UpgradeRig rig("ABCD");
  rig.liveness.set(rig.id('D'), NodeState::kDown);
  CHECK(rig.start().find("quorum") != std::string::npos);
  rig.edit('D', [](Node& node) { node.is_joining = true; });
  REQUIRE(rig.start() == "");
  CHECK(rig.run() == "BCA");
}

TEST_CASE("an upgrade does not count on a manager that is being demoted") {
  UpgradeRig rig("ABCDE");
  rig.liveness.set(rig.id('E'), NodeState::kDown);
  REQUIRE(rig.start() == "");
  CHECK(rig.advance() == "BA");
  rig.edit('D', [](Node& node) { node.spec.role = NodeRole::kWorker; });
  CHECK(rig.advance() == "B");
}

TEST_CASE("an upgrade waits for a node that goes down only if its trial has begun") {
  UpgradeRig rig("Axyz");
  REQUIRE(rig.start() == "");
  rig.report('A', UpgradeState::kCompleted);
  CHECK(rig.advance() == "xA");
  rig.liveness.set(rig.id('x'), NodeState::kDown);
  CHECK(rig.advance() == "yA");
  rig.report('y', UpgradeState::kRunning);
  rig.liveness.set(rig.id('y'), NodeState::kDown);
  CHECK(rig.advance() == "y");
  REQUIRE(rig.start() == "");
  CHECK(rig.run() == "Az");
}

TEST_CASE("the first failure stops an upgrade, until it is started again") {
  UpgradeRig rig("ABCx");
  REQUIRE(rig.start() == "");
  rig.advance();
  rig.report('B', UpgradeState::kFailed, "it crashed");
  CHECK(rig.run() == "");
  CHECK(rig.upgrade().error == "node B: it crashed");
  rig.draft.remove(rig.id('B'));
  CHECK(rig.run() == "");
  CHECK(rig.upgrade().state == UpgradeState::kFailed);
  REQUIRE(rig.start(true) == "");
  CHECK(rig.run() == "CAx");
}

TEST_CASE("a new upgrade lets the trial of the last one end first") {
  UpgradeRig rig("Ax");
  REQUIRE(rig.start() == "");
  rig.report('x', UpgradeState::kRunning);
  REQUIRE(rig.start(true) == "");
  CHECK(rig.advance() == "x");
  rig.edit('x', [](Node& node) { node.description.upgrade.state = UpgradeState::kFailed; });
  CHECK(rig.run() == "xA");
}

TEST_CASE("only a manager is the source of an upgrade") {
  UpgradeRig rig("Ax");
  REQUIRE(rig.start() == "");
  CHECK(rig.run() == "Ax");
  rig.edit('A', [](Node& node) { node.description.upgrade.bundle.clear(); });
  rig.add('y');
  CHECK(rig.advance() == "");
  CHECK(rig.upgrade().state == UpgradeState::kCompleted);
  CHECK(rig.start() == "no manager has this bundle");
}

TEST_CASE("a rollback undoes the last upgrade that a node has completed") {
  for (const bool has_passed_once : {false, true}) {
    UpgradeRig rig("Ax");
    const std::string first = rig.bundle;
    REQUIRE(rig.start() == "");
    REQUIRE(rig.run() == "Ax");
    rig.bundle.back() = 'c';
    rig.edit('A', [&](Node& node) { node.description.upgrade.bundle = rig.bundle; });
    REQUIRE(rig.start() == "");
    REQUIRE(rig.advance() == "AA");
    if (has_passed_once) {
      rig.report('A', UpgradeState::kCompleted);
      rig.advance();
    }
    rig.report(has_passed_once ? 'x' : 'A', UpgradeState::kFailed);
    rig.advance();
    REQUIRE(rig.start(true) == "");
    CHECK(rig.upgrade().order.bundle == (has_passed_once ? rig.bundle : first));
  }
}

TEST_CASE("an upgrade holds the feature level, and cannot be rolled back once that has risen") {
  constexpr uint32_t kNext = kFeatureLevel + 1;
  UpgradeRig rig("Ax");
  CHECK(rig.start(true) == "there is no upgrade to roll back");
  CHECK_FALSE(holds_feature_level(rig.draft, kNext));
  REQUIRE(rig.start() == "");
  rig.report('A', UpgradeState::kCompleted);
  rig.edit('A', [](Node& node) { node.feature_level = kNext; });
  rig.advance();
  CHECK(holds_feature_level(rig.draft, kNext));
  rig.report('x', UpgradeState::kFailed);
  rig.advance();
  CHECK(holds_feature_level(rig.draft, kNext));
  rig.edit('x', [](Node& node) { node.feature_level = kNext; });
  CHECK_FALSE(holds_feature_level(rig.draft, kNext));

  Cluster raised = *rig.draft.cluster();
  raised.feature_level = kNext;
  rig.draft.put(raised);
  REQUIRE(rig.start() == "");
  CHECK(rig.start(true).starts_with("the upgrade has raised the cluster's feature level"));
}

TEST_CASE("a correction or a rollback that fails on a manager still holds the feature level") {
  constexpr uint32_t kNext = kFeatureLevel + 1;
  for (const bool is_rollback : {false, true}) {
    UpgradeRig rig("Ax");
    REQUIRE(rig.start() == "");
    rig.report('A', UpgradeState::kCompleted);
    rig.edit('A', [](Node& node) { node.feature_level = kNext; });
    rig.report('x', UpgradeState::kFailed);
    rig.advance();
    REQUIRE(rig.start(is_rollback) == "");
    rig.report('A', UpgradeState::kFailed);
    REQUIRE(rig.advance() == "A");
    CHECK(holds_feature_level(rig.draft, kNext));
    rig.draft.remove(rig.id('x'));
    CHECK(holds_feature_level(rig.draft, kNext) == is_rollback);
  }
}

TEST_CASE("a newer key list stops a roll-out, and an older one does not") {
  UpgradeRig rig("Ab");
  REQUIRE(adopt_key_list({2, "second"}, rig.draft).ok());
  REQUIRE(rig.start() == "");
  REQUIRE(adopt_key_list({1, "first"}, rig.draft).ok());
  CHECK(rig.advance() == "AA");
  REQUIRE(adopt_key_list({3, "third"}, rig.draft).ok());
  CHECK(rig.run() == "");
  CHECK(rig.upgrade().state == UpgradeState::kFailed);
  CHECK_FALSE(check_not_revoked(rig.draft, {UINT64_MAX, rig.bundle, 2}).ok());
  CHECK(check_not_revoked(rig.draft, {1, rig.bundle, 3}).ok());
}

TEST_CASE("after a newer key list, a new node gets no earlier bundle, but a rollback works") {
  UpgradeRig rig("Ab");
  REQUIRE(rig.start() == "");
  CHECK(rig.run() == "Ab");
  REQUIRE(adopt_key_list({1, "first"}, rig.draft).ok());
  rig.add('c');
  CHECK(rig.run() == "");
  CHECK(rig.upgrade().state == UpgradeState::kCompleted);
  REQUIRE(rig.start(true) == "");
  CHECK(rig.run() == "Abc");
}

}  // namespace
}  // namespace es::orchestrator
