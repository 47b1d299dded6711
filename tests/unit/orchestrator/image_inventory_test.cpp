// What the leader adds to the images that nodes report.

#include "core/orchestrator/image_inventory.h"

#include <doctest.h>

#include "core/state/image_catalog.h"

namespace es::orchestrator {
namespace {

TEST_CASE("an image is superseded when it leaves the rollback, until it gets a name again") {
  state::Tables tables;
  Cluster cluster;
  cluster.id = ClusterId{{1, 1}};
  cluster.feature_level = kFeatureLevel;
  REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, {cluster}}).refused);
  state::Draft draft(tables);
  Node node;
  node.id = NodeId{{2, 1}};
  draft.put(node);
  const auto build = [](char digit, const char* name = "") {
    return StoredImage{name, "sha256:" + std::string(64, digit), {"arm64", "linux", ""}};
  };
  const auto release = [&](char current, char rollback) {
    Service service;
    service.spec.task.own().container.image = "app:1@" + build(current).digest;
    service.previous_spec.emplace().task.own().container.image = "app:1@" + build(rollback).digest;
    return service;
  };
  const auto superseded = [&] {
    std::string digits;
    const auto known = draft.node(node.id);
    for (const StoredImage& one : known->images) {
      if (one.is_superseded) digits += one.digest.back();
    }
    return digits;
  };

  record_images(draft, node.id, {build('0'), build('1'), build('2'), build('3', "app:1")});
  mark_superseded_images(draft, release('2', '1'), release('1', '2'));
  CHECK(superseded().empty());
  mark_superseded_images(draft, release('2', '1'), release('3', '2'));
  CHECK(superseded() == "1");
  record_images(draft, node.id, {build('1'), build('3'), build('4', "app:1")});
  CHECK(superseded() == "1");
  record_images(draft, node.id, {build('1', "app:1"), build('3'), build('4')});
  CHECK(superseded().empty());
  CHECK(draft.node(node.id)->images.at(0).sequence == 3);
}

TEST_CASE("a build that was taken back stays after its release has left the history") {
  state::Tables tables;
  Cluster cluster;
  cluster.id = ClusterId{{1, 1}};
  cluster.feature_level = kFeatureLevel;
  const std::string good = "sha256:" + std::string(64, 'a');
  const std::string bad = "sha256:" + std::string(64, 'b');
  StackRelease release;
  release.id = StackReleaseId{{3, 1}};
  release.stack = "shop";
  release.phase = ReleasePhase::kSucceeded;
  release.services.emplace_back().task.own().container.image = "web:latest@" + good;
  release.offered_builds = {{"web:latest", bad}, {"worker:latest", good}};
  REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, {cluster, release}}).refused);

  const ImageRetention needs = state::image_needs(tables);
  CHECK(needs.needed == std::vector{image_key(good)});
  CHECK(needs.released == std::vector{image_key(bad)});
}

TEST_CASE("an image that nodes keep only for a failover does not count as a loaded image") {
  state::Tables tables;
  Cluster cluster;
  cluster.id = ClusterId{{1, 1}};
  cluster.feature_level = kFeatureLevel;
  Node mirror;
  mirror.id = NodeId{{2, 1}};
  Node other;
  other.id = NodeId{{2, 2}};
  uint64_t index = 1;
  REQUIRE_FALSE(tables.apply(index, {{}, WallTime{5}, {cluster, mirror, other}}).refused);
  const std::string digest = "sha256:" + std::string(64, 'a');
  const auto report = [&](const Node& node, std::optional<ImageState> state) {
    state::Draft draft(tables);
    std::vector<StoredImage> images;
    if (state) images.push_back({"db:1", digest, {"arm64", "linux", ""}, *state});
    record_images(draft, node.id, images);
    REQUIRE_FALSE(tables.apply(++index, {{}, WallTime{5}, {*draft.node(node.id)}}).refused);
    return state::ImageCatalog(tables).find("db:1").size();
  };

  CHECK(report(mirror, ImageState::kFailed) == 0);
  CHECK(report(mirror, ImageState::kCopied) == 0);
  CHECK(report(other, ImageState::kCopied) == 0);
  CHECK(report(other, ImageState::kLoaded) == 2);
  // The copy of a loaded image outlives the original.
  CHECK(report(mirror, ImageState::kCopied) == 2);
  CHECK(report(other, std::nullopt) == 1);
  CHECK(report(mirror, ImageState::kCopied) == 1);
}

}  // namespace
}  // namespace es::orchestrator
