// The text format of Prometheus, and which node reports the figures of the cluster.

#include "doctest/doctest.h"
#include "services/daemon/api/documents/metric_list.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api::metrics_test {
namespace {

bool has_line(const std::string& text, const std::string& line) {
  return text.find("\n" + line + "\n") != text.npos;
}

TEST_CASE("metrics are grouped by name, and unknown values are absent") {
  MetricList all;
  all.gauge("tasks", "the \"tasks\"", 3, {{"state", "a\"\\\n"}, {"unknown", ""}, {"z", "1"}});
  all.counter("commits_total", "entries", uint64_t{123'456'789'012'345});
  all.gauge("tasks", "the \"tasks\"", 0.1, {{"unknown", ""}});
  all.gauge("temperature", "unknown", std::optional<int64_t>());
  CHECK(all.text() ==
        "# HELP commits_total entries\n"
        "# TYPE commits_total counter\n"
        "commits_total 123456789012345\n"
        "# HELP tasks the \"tasks\"\n"
        "# TYPE tasks gauge\n"
        "tasks{state=\"a\\\"\\\\\\n\",z=\"1\"} 3\n"
        "tasks 0.1\n");
}

TEST_CASE("metrics: the buckets of a histogram are cumulative, and include their bound") {
  Histogram durations;
  for (const int64_t ms : {1, 2, 10'001}) durations.observe(milliseconds(ms));
  MetricList all;
  all.histogram("t", "time", durations);
  for (const char* line :
       {"# TYPE t histogram", "t_bucket{le=\"0.001\"} 1", "t_bucket{le=\"0.0025\"} 2",
        "t_bucket{le=\"10\"} 2", "t_bucket{le=\"+Inf\"} 3", "t_sum 10.004", "t_count 3"})
    CHECK_MESSAGE(has_line(all.text(), line), std::string(line));
}

TEST_CASE("metrics: only the leader has those of the cluster") {
  ApiFixture it;
  it.create("web");
  LocalStatus& local = it.cluster.membership.local;
  local.leader = local.node;
  const std::string text = it.call("GET", "/metrics")->body;
  for (const char* line : {"edgeswarm_has_leader 1", "edgeswarm_nodes{state=\"down\"} 0",
                           "edgeswarm_managers{state=\"unreachable\"} 0",
                           "edgeswarm_service_desired_replicas{service=\"web\"} 1",
                           "edgeswarm_service_running_replicas{service=\"web\"} 1"})
    CHECK_MESSAGE(has_line(text, line), text);

  const NodeId other = it.cluster.add_node("other", NodeRole::kManager);
  for (const auto& leader : {std::optional(other), std::optional<NodeId>()}) {
    local.leader = leader;
    const std::string own = it.call("GET", "/metrics")->body;
    CHECK(has_line(own, leader ? "edgeswarm_has_leader 1" : "edgeswarm_has_leader 0"));
    for (const char* name : {"_nodes", "_node_ready", "_managers", "_service_", "_networks"})
      CHECK(own.find(name) == own.npos);
  }
}

}  // namespace
}  // namespace es::daemon::api::metrics_test
