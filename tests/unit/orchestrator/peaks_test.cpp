#include "core/orchestrator/peaks.h"

#include <doctest.h>

#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator::peaks_test {
namespace {

struct Site : SmallCluster {
  Site() {
    add_node("a");
    change_cluster([](Cluster& cluster) {
      cluster.feature_level = kFeatureLevel;
      cluster.peaks_recorded_at = WallTime{-kPeakWriteInterval.ns};
    });
  }

  void start(const std::string& name) {
    create(spec_of(name));
    run(seconds(1));
  }
  wire::ReadingsByNode report(const std::string& name, int64_t bytes, Duration observed) const {
    const Task task = running(name).at(0);
    wire::ReadingsByNode readings;
    readings[task.node_id].task_peaks = {{task.id, bytes, bytes, 0, observed.ns}};
    return readings;
  }
  std::optional<RecordPeaks> news(const wire::ReadingsByNode& readings) const {
    return peaks_to_record(tables(), credible_peaks(tables(), readings));
  }
};

TEST_CASE("a peak is stored when it has changed by much, and falls only after a long look") {
  struct Case {
    const char* what;
    bool has_new_build;
    int64_t reported_mib;
    Duration observed;
    int64_t stored_mib;  // 0: nothing is written
  };
  for (const Case& one : {Case{"a small rise", false, 220, hours(1), 0},
                          Case{"a large rise", false, 300, hours(1), 300},
                          Case{"a task that has just started", false, 300, minutes(1), 0},
                          Case{"a quiet day after a power cut", false, 50, hours(24), 0},
                          Case{"a quiet week", false, 50, kPeakWindow, 50},
                          Case{"a build that needs less", true, 50, minutes(10), 50},
                          Case{"more than the board has", false, 5'000, hours(1), 1'024}}) {
    CAPTURE(one.what);
    Site site;
    site.start("db");
    REQUIRE(site.execute(site.news(site.report("db", 200 * kMiB, hours(1))).value()).ok());
    if (one.has_new_build) {
      site.update("db", [](ServiceSpec& spec) { spec.task.own().container.image = "lean"; });
      site.run(seconds(30));
    }
    const auto news = site.news(site.report("db", one.reported_mib * kMiB, one.observed));
    CHECK((news ? news->peaks.at(0).memory_bytes / kMiB : 0) == one.stored_mib);
    if (news) CHECK(site.execute(*news).error().code == Errc::kPrecondition);
  }
}

TEST_CASE("a node cannot report on the task of another") {
  Site site;
  site.start("db");
  const wire::NodeReadings readings = site.report("db", 200 * kMiB, hours(1)).begin()->second;
  CHECK_FALSE(site.news({{site.add_node("b"), readings}}));
}

TEST_CASE("tasks without a reservation are placed by their peaks, which move no task") {
  for (const bool has_peaks : {false, true}) {
    CAPTURE(has_peaks);
    Site site;
    site.start("large");
    site.add_node("b");
    site.set_availability("a", NodeAvailability::kPause);
    site.start("small");
    site.start("tiny");
    site.set_availability("a", NodeAvailability::kActive);
    wire::ReadingsByNode readings = site.report("large", 900 * kMiB, hours(1));
    readings.merge(site.report("small", 20 * kMiB, hours(1)));
    if (has_peaks) REQUIRE(site.execute(site.news(readings).value()).ok());
    site.start("new");
    CHECK(site.running_on("new", has_peaks ? "b" : "a") == 1);
    CHECK(site.running_on("large", "a") == 1);
  }
}

}  // namespace
}  // namespace es::orchestrator::peaks_test
