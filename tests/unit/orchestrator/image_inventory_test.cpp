// What the leader adds to the images that nodes report.

#include "core/orchestrator/image_inventory.h"

#include <doctest.h>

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

}  // namespace
}  // namespace es::orchestrator
