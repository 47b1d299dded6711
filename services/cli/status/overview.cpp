#include "services/cli/status/overview.h"

#include <map>

#include "platform/linux/os/cancellation.h"
#include "services/cli/client/document.h"
#include "services/cli/status/mirror_state.h"

namespace es::cli {

namespace {

// The wait for a leader and that for the readings may both be caused by one silent board. If the
// first has taken this long, the second is shortened, so that together they stay below 2 s.
constexpr Duration kSlowOverviewTime = milliseconds(500);
constexpr int64_t kShortReadingsTimeoutMs = 300;

Json sorted_by_name(const Json& list) {
  using Less = bool (*)(std::string_view, std::string_view);
  std::multimap<std::string, const Json*, Less> by_name(natural_less);
  for (const Json& one : list) by_name.emplace(text_at(one, "/Name"), &one);
  Json sorted = Json::array();
  for (const auto& [name, one] : by_name) sorted.push_back(*one);
  return sorted;
}

std::optional<Use> use_at(const Json& node, const char* available, const char* total) {
  const int64_t total_bytes = number_at(node, total);
  if (total_bytes <= 0 || value_at(node, available).is_null()) return std::nullopt;
  return Use{total_bytes - std::clamp<int64_t>(number_at(node, available), 0, total_bytes),
             total_bytes};
}

}  // namespace

Result<Json> fetch_overview(EngineClient& engine, bool with_tasks) {
  engine.set_accepts_stale(true);
  const std::string parameters = with_tasks ? "?tasks=1" : "";
  ES_TRY(Json known, engine.get("/edgeswarm/v1/overview/local" + parameters));
  const Instant began = os::steady_now();
  Json out;
  out["Scope"] = "node";
  out["Self"] = value_at(known, "/Self");
  if (flag_at(known, "/Self/Manager")) {
    if (auto cluster = engine.get("/edgeswarm/v1/overview" + parameters); cluster.ok()) {
      known = std::move(*cluster);
      out["Scope"] = "cluster";
      out["FaultTolerance"] = text_at(known, "/FaultTolerance");
      out["ManagersKept"] = number_at(known, "/ManagersKept");
      if (flag_at(known, "/Restoring")) out["Restoring"] = true;
      out["Upgrade"] = value_at(known, "/Upgrade");
      if (const auto age_s = engine.stale_age_s()) out["StaleSeconds"] = *age_s;
    } else {
      out["ClusterError"] = cluster.error().message;
    }
  }
  out["Nodes"] = sorted_by_name(value_at(known, "/Nodes"));
  out["Services"] = sorted_by_name(value_at(known, "/Services"));
  if (known.contains("Volumes")) out["Volumes"] = sorted_by_name(value_at(known, "/Volumes"));
  const bool was_slow = os::steady_now() - began > kSlowOverviewTime;
  ES_CHECK(fetch_readings(engine, out, with_tasks, was_slow ? kShortReadingsTimeoutMs : 0));
  return out;
}

Status fetch_readings(EngineClient& engine, Json& overview, bool with_tasks, int64_t timeout_ms) {
  const std::string parameters =
      query({{"tasks", with_tasks ? "1" : ""},
             {"timeout", timeout_ms == 0 ? "" : std::to_string(timeout_ms)}});
  ES_TRY(const Json readings, engine.get("/edgeswarm/v1/readings" + parameters));
  for (Json& node : overview["Nodes"])
    node["Readings"] = json::member(readings, text_at(node, "/ID").c_str());
  if (!overview.contains("Volumes")) return {};
  for (Json& copy : overview["Volumes"]) {
    const MirrorState mirror = mirror_state(copy, [&](const std::string& node) -> const Json& {
      return json::member(readings, node.c_str());
    });
    copy["Mirror"] = mirror.text();
    copy["MirrorComplete"] = mirror.is_complete;
    copy["MirrorError"] = mirror.error;
    copy["MirrorAgeSeconds"] = mirror.age ? Json(mirror.age->ns / seconds(1).ns) : Json();
  }
  return {};
}

std::optional<Use> memory_use(const Json& node) {
  return use_at(node, "/Readings/MemoryAvailableBytes", "/Readings/MemoryTotalBytes");
}

std::optional<Use> disk_use(const Json& node) {
  return use_at(node, "/Readings/DiskAvailableBytes", "/Readings/DiskTotalBytes");
}

std::optional<double> cpu_use(const Json& before, const Json& now) {
  constexpr const char* kBusy = "/Readings/CPUBusyNanoseconds";
  constexpr const char* kTotal = "/Readings/CPUTotalNanoseconds";
  const int64_t total_ns = number_at(now, kTotal) - number_at(before, kTotal);
  if (value_at(before, kBusy).is_null() || value_at(now, kBusy).is_null() || total_ns <= 0)
    return std::nullopt;
  const int64_t busy_ns = number_at(now, kBusy) - number_at(before, kBusy);
  return std::clamp(static_cast<double>(busy_ns) / static_cast<double>(total_ns), 0.0, 1.0);
}

std::optional<int64_t> temperature_millicelsius(const Json& node) {
  constexpr const char* kPointer = "/Readings/Board/TemperatureMillicelsius";
  if (value_at(node, kPointer).is_null()) return std::nullopt;
  return number_at(node, kPointer);
}

std::string percent_text(double ratio) {
  return std::to_string(static_cast<int>(std::clamp(ratio, 0.0, 1.0) * 1'000 + 5) / 10) + "%";
}

}  // namespace es::cli
