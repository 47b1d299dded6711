#include "services/client/engine/overview.h"

#include <map>

#include "platform/linux/os/cancellation.h"
#include "services/client/console/document.h"
#include "services/shared/status/problems.h"
#include "services/shared/status/readings.h"

namespace es::client {

namespace {

// The wait for a leader and the wait for the readings may both be caused by one silent board. If
// the first has taken this long, the second is shortened, so that together they stay below 2 s.
constexpr Duration kSlowOverviewTime = milliseconds(500);
constexpr int64_t kShortReadingsTimeoutMs = 300;

// A multimap needs less code than std::stable_sort for each type.
template <class T>
void sort_by_name(std::vector<T>& list) {
  std::multimap<std::string, size_t, bool (*)(std::string_view, std::string_view)> order(
      natural_less);
  for (size_t i = 0; i < list.size(); ++i) order.emplace(list[i].name, i);
  std::vector<T> unsorted = std::exchange(list, {});
  for (const auto& [name, index] : order) list.push_back(std::move(unsorted[index]));
}

}  // namespace

Result<schema::Overview> fetch_overview(EngineClient& engine, bool with_tasks) {
  using schema::Overview;
  engine.set_accepts_stale(true);
  const std::string parameters = with_tasks ? "?tasks=1" : "";
  ES_TRY(Overview overview,
         read_as<Overview>(engine.get("/edgeswarm/v1/overview/local" + parameters)));
  const Instant began = os::steady_now();
  if (overview.self.is_manager) {
    auto cluster = read_as<Overview>(engine.get("/edgeswarm/v1/overview" + parameters));
    if (cluster.ok()) {
      overview = std::move(*cluster);
      overview.stale_s = engine.stale_age_s();
    } else {
      overview.cluster_error = cluster.error().message;
      overview.cluster_reason = cluster.error().reason;
    }
  }
  sort_by_name(overview.nodes);
  sort_by_name(overview.services);
  sort_by_name(overview.volumes);
  const bool was_slow = os::steady_now() - began > kSlowOverviewTime;
  ES_CHECK(fetch_readings(engine, overview, with_tasks, was_slow ? kShortReadingsTimeoutMs : 0));
  status::find_problems(overview);
  return overview;
}

Status fetch_readings(EngineClient& engine, schema::Overview& overview, bool with_tasks,
                      int64_t timeout_ms) {
  const std::string parameters =
      query({{"tasks", with_tasks ? "1" : ""},
             {"timeout", timeout_ms == 0 ? "" : std::to_string(timeout_ms)}});
  ES_TRY(const auto readings,
         read_as<status::Readings>(engine.get("/edgeswarm/v1/readings" + parameters)));
  status::add_readings(overview, readings);
  return {};
}

}  // namespace es::client
