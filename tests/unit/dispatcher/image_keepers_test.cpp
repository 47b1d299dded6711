// Which nodes keep the loaded image of a service.

#include "core/dispatcher/image_keepers.h"

#include <doctest.h>

#include "core/state/change.h"

namespace es::dispatcher {
namespace {

const std::string kLoadedDigest = "sha256:" + std::string(64, 'a');
const Platform kKeeperPlatform{"amd64", "linux", ""};

// One letter for each node. L: has loaded the image; C: has a copy; F: has failed to copy it;
// lower case: the same, but down; '.': has nothing; '_': has nothing, and is down.
std::string keepers_of(const std::string& nodes, const std::string& image,
                       std::vector<std::string> constraints = {}) {
  std::vector<state::Action> actions;
  state::Liveness liveness;
  for (size_t i = 0; i < nodes.size(); ++i) {
    Node node;
    node.id = NodeId{{1, i + 1}};
    node.feature_level = kFeatureLevel;
    node.spec.role = i == 0 ? NodeRole::kManager : NodeRole::kWorker;
    node.description.platform = kKeeperPlatform;
    if (i >= 2) node.spec.labels["rack"] = "b";
    const size_t kind = std::string_view("LCFlcf").find(nodes[i]);
    if (kind != std::string_view::npos) {
      node.images = {{kind % 3 == 2 ? "" : "app:1", kLoadedDigest, kKeeperPlatform,
                      static_cast<ImageState>(kind % 3)}};
    }
    liveness.set(node.id, nodes[i] >= '_' ? NodeState::kDown : NodeState::kReady);
    actions.emplace_back(std::move(node));
  }
  Service service;
  service.id = ServiceId{{2, 1}};
  service.spec.name = "app";
  service.spec.task.own().container.image = image;
  service.spec.task.own().placement.constraints = std::move(constraints);
  actions.emplace_back(std::move(service));
  state::Tables tables;
  REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, std::move(actions)}).refused);

  ImageKeepers keepers;
  keepers.update(tables, liveness);
  CHECK(keepers.update(tables, liveness).empty());
  // K: must have it; k: must not remove it.
  std::string kept;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const ImageRetention retention = keepers.retention_of(NodeId{{1, i + 1}});
    kept += retention.kept.empty() ? '.' : retention.kept[0].reference.empty() ? 'k' : 'K';
  }
  return kept;
}

TEST_CASE("a loaded image is kept on two nodes") {
  struct Case {
    const char* name;
    const char* nodes;
    const char* expected;
    std::vector<std::string> constraints = {};
  };
  const Case cases[] = {
      {"one node", "L", "K"},
      {"a second copy is made", "L...", "KK.."},
      {"an existing copy is enough", "L..C", "K..K"},
      {"a third copy is abandoned", "LC.C", "KK.."},
      {"a dead node is replaced", "lC_.", "kK.K"},
      {"nothing is copied without a source", "l...", "k..."},
      {"a node that fails does not count", "LF..", "KKK."},
      {"and is released when another has succeeded", "LFC.", "K.K."},
      {"not all nodes try", "LFFFF..", "KKKKK.."},
      {"nodes that could run it", "LC..", "kkKK", {"node.labels.rack==b"}},
      {"other copies stay until those have it", "LCCC", "k.KK", {"node.labels.rack==b"}},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name));
    CHECK(keepers_of(one.nodes, "app:1@" + kLoadedDigest, one.constraints) == one.expected);
  }
}

TEST_CASE("without a pin, only a manager's image is copied") {
  CHECK(keepers_of("L..", "docker.io/library/app:1") == "KK.");
  CHECK(keepers_of(".L.", "app:1") == ".k.");
  CHECK(keepers_of("L..", "app:2") == "...");
  CHECK(keepers_of("L..", "app:1@sha256:" + std::string(64, 'b')) == "...");
}

}  // namespace
}  // namespace es::dispatcher
