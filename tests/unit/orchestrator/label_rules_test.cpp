#include "core/model/task_settings.h"
#include "doctest.h"
#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator {

#ifdef ES_SAMPLE_OBJECTS
TEST_CASE("a setting is refused while a node that could run its tasks does not know it") {
  SmallCluster cluster;
  cluster.add_node("new");
  cluster.add_node("old");
  cluster.change_node("new", [](Node& node) { node.feature_level = kSampleLevel; });
  cluster.change_node("old", [](Node& node) { node.feature_level = kFeatureLevel; });
  ServiceSpec spec = spec_of("app");
  spec.task.own().container.labels["edgeswarm.sample.a"] = "true";
  const auto refused = cluster.execute(CreateService{spec});
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.starts_with("node old runs an older version"));
  spec.task.own().placement.constraints = {"node.hostname!=old"};
  CHECK(cluster.execute(CreateService{spec}).ok());
}
#endif

TEST_CASE("settings that contradict each other are refused") {
  const Labels cases[] = {
      {{kIpcLabel, "host"}, {kShmSizeLabel, "1m"}},
      {{kDevicesLabel, "/dev/a:/dev/x"}, {kSharedDevicesLabel, "/dev/b:/dev/x"}},
      {{kNetworkModeLabel, "none"}},
  };
  for (const Labels& labels : cases) {
    SmallCluster cluster;
    ServiceSpec spec = spec_of("app");
    spec.task.own().networks = {{kHostNetwork, {}}};
    spec.task.own().container.labels = labels;
    const auto refused = cluster.execute(CreateService{spec});
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().code == Errc::kInvalid);
  }
}

}  // namespace es::orchestrator
