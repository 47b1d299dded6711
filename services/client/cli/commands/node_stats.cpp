#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/engine/overview.h"
#include "services/client/progress/wait.h"
#include "services/shared/status/resource_use.h"

namespace es::client::cli {

namespace {

// Between the two readings that give the use of the processors. The kernel counts in ticks of 10 ms.
constexpr Duration kSampleInterval = seconds(1);

using schema::NodeOverview;

std::string reserved_percent(const NodeOverview& node, int64_t schema::Reservations::* resource) {
  if (!node.allocatable || !node.reserved || *node.allocatable.*resource <= 0) return "-";
  return percent_text(static_cast<double>(*node.reserved.*resource) /
                      static_cast<double>(*node.allocatable.*resource));
}

// "312MiB", "1.8GiB": two of human_memory() do not fit into a column.
std::string brief_memory(int64_t bytes) {
  const int64_t mib = bytes >> 20;
  if (mib < 1'000) return std::to_string(mib) + "MiB";
  const int64_t tenths = (mib * 10 + 512) / 1'024;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + "GiB";
}

// Returns "3/0/41": the percentages of the last 10 s in which programs waited for the processors,
// for memory and for I/O.
std::string pressure_text(const NodeOverview& node) {
  if (!node.readings) return "-";
  const wire::NodeReadings& now = *node.readings;
  std::string text;
  for (const auto& pressure : {now.cpu_pressure, now.memory_pressure, now.io_pressure}) {
    if (!pressure) return "-";
    text += (text.empty() ? "" : "/") + std::to_string(pressure->some_percent);
  }
  return text;
}

std::vector<std::string> node_stats_row(const NodeOverview& before, const NodeOverview& node) {
  const std::optional<double> cpu = status::cpu_use(before, node);
  const std::optional<status::Use> memory = status::memory_use(node);
  const std::optional<status::Use> disk = status::disk_use(node);
  const std::optional<int64_t> temperature = status::temperature_millicelsius(node);
  const int64_t written_bytes = node.readings ? node.readings->board.card_written_bytes : 0;
  return {node.id.to_string(),
          node.name,
          cpu ? percent_text(*cpu) : "-",
          reserved_percent(node, &schema::Reservations::cpu_nano),
          memory ? brief_memory(memory->used_bytes) + "/" + brief_memory(memory->total_bytes) : "-",
          reserved_percent(node, &schema::Reservations::memory_bytes),
          temperature ? celsius_text(*temperature) : "-",
          disk ? human_size(static_cast<uint64_t>(disk->available_bytes())) : "-",
          written_bytes > 0 ? human_size(static_cast<uint64_t>(written_bytes)) : "-",
          pressure_text(node)};
}

bool is_node_named(const schema::Overview& overview, const NodeOverview& node,
                   const std::string& name) {
  if (name == "self") return node.id == overview.self.id;
  return name == node.name || (!name.empty() && node.id.to_string().starts_with(name) &&
                               std::ranges::count(overview.nodes, name, &NodeOverview::name) == 0);
}

}  // namespace

Result<int> node_stats(Call& call) {
  std::string format;
  Syntax syntax(call, {"node stats", "node stats pi-1 pi-2",
                       "node stats --format '{{.Hostname}} {{.Temperature}}'"});
  declare_format(syntax, format);
  auto& names = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const Instant began = os::steady_now();
  ES_TRY(const auto before, fetch_overview(engine, false));
  const std::vector<NodeOverview>& nodes = before.nodes;
  const bool is_local = before.scope != schema::Scope::kCluster;
  const std::string note = is_local ? "; only a manager knows other nodes" : "";
  for (const std::string& name : names) {
    const auto is_it = [&](const NodeOverview& node) { return is_node_named(before, node, name); };
    if (std::none_of(nodes.begin(), nodes.end(), is_it))
      return not_found("node " + name + " not found" + note);
  }
  // The wait for a silent node counts as part of the interval.
  sleep_for(std::max(began + kSampleInterval - os::steady_now(), kSampleInterval / 10));
  schema::Overview now = before;
  const bool was_slow = os::steady_now() - began > kSampleInterval * 3 / 2;
  ES_CHECK(fetch_readings(engine, now, false, was_slow ? 1'000 : 0));

  Listing listing;
  listing.columns = {{"ID", "ID", false},        {"Hostname", "NODE", true, 8},
                     {"CPUPerc", "CPU"},         {"CPUReserved", "RSVD"},
                     {"MemUsage", "MEMORY"},     {"MemReserved", "RSVD"},
                     {"Temperature", "TEMP"},    {"DiskFree", "FREE"},
                     {"CardWritten", "WRITTEN"}, {"Pressure", "PSI C/M/I"}};
  std::string warnings = is_local ? "This is only this node" + note + ".\n" : "";
  if (before.stale_s)
    warnings +=
        "WARNING: no quorum; the reservations are " + std::to_string(*before.stale_s) + " s old\n";
  for (size_t i = 0; i < nodes.size(); ++i) {
    const NodeOverview& node = now.nodes[i];
    const auto is_it = [&](const std::string& name) { return is_node_named(before, node, name); };
    if (!names.empty() && std::ranges::none_of(names, is_it)) continue;
    listing.rows.push_back(node_stats_row(nodes[i], node));
    if (!node.readings)
      warnings +=
          "WARNING: " + one_line(node.name) +
          (node.state == schema::NodeCondition::kDown ? " is down\n" : " does not answer\n");
  }
  ES_CHECK(listing.print(call.console, format));
  if (!warnings.empty()) call.console.warn(warnings);
  return kExitSuccess;
}

}  // namespace es::client::cli
