#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/board_text.h"
#include "services/cli/format/listing.h"
#include "services/cli/progress/wait.h"
#include "services/cli/status/overview.h"

namespace es::cli {

namespace {

// Between the two readings that give the use of the processors. The kernel counts in ticks of 10 ms.
constexpr Duration kSampleInterval = seconds(1);

std::string reserved_percent(const Json& node, const char* resource) {
  const int64_t offered = number_at(value_at(node, "/Allocatable"), resource);
  if (offered <= 0) return "-";
  return percent_text(static_cast<double>(number_at(value_at(node, "/Reserved"), resource)) /
                      static_cast<double>(offered));
}

// "312MiB", "1.8GiB": two of human_memory() do not fit into a column.
std::string brief_memory(int64_t bytes) {
  const int64_t mib = bytes >> 20;
  if (mib < 1'000) return std::to_string(mib) + "MiB";
  const int64_t tenths = (mib * 10 + 512) / 1'024;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + "GiB";
}

std::vector<std::string> node_stats_row(const Json& before, const Json& node) {
  constexpr const char* kWritten = "/Readings/Board/CardWrittenBytes";
  const std::optional<double> cpu = cpu_use(before, node);
  const std::optional<Use> memory = memory_use(node);
  const std::optional<int64_t> temperature = temperature_millicelsius(node);
  return {text_at(node, "/ID"),
          text_at(node, "/Name"),
          cpu ? percent_text(*cpu) : "-",
          reserved_percent(node, "/NanoCPUs"),
          memory ? brief_memory(memory->used_bytes) + "/" + brief_memory(memory->total_bytes) : "-",
          reserved_percent(node, "/MemoryBytes"),
          temperature ? celsius_text(*temperature) : "-",
          disk_use(node) ? size_at(node, "/Readings/DiskAvailableBytes") : "-",
          number_at(node, kWritten) > 0 ? size_at(node, kWritten) : "-"};
}

bool is_node_named(const Json& overview, const Json& node, const std::string& name) {
  const std::string id = text_at(node, "/ID");
  if (name == "self") return id == text_at(overview, "/Self/ID");
  if (name == text_at(node, "/Name")) return true;
  const auto has_this_name = [&](const Json& other) { return text_at(other, "/Name") == name; };
  const Json& nodes = value_at(overview, "/Nodes");
  return !name.empty() && id.starts_with(name) &&
         std::none_of(nodes.begin(), nodes.end(), has_this_name);
}

}  // namespace

Result<int> node_stats(Call& call) {
  std::string format;
  std::vector<std::string> names;
  Syntax syntax(call, {"node stats", "node stats pi-1 pi-2",
                       "node stats --format '{{.Hostname}} {{.Temperature}}'"});
  declare_format(syntax, format);
  syntax.arguments(names, 0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const Instant began = os::steady_now();
  ES_TRY(const Json before, fetch_overview(engine, false));
  const Json& nodes = value_at(before, "/Nodes");
  const bool is_local = text_at(before, "/Scope") != "cluster";
  const std::string note = is_local ? "; only a manager knows other nodes" : "";
  for (const std::string& name : names) {
    const auto is_it = [&](const Json& node) { return is_node_named(before, node, name); };
    if (std::none_of(nodes.begin(), nodes.end(), is_it))
      return not_found("node " + name + " not found" + note);
  }
  // The wait for a silent node counts as part of the interval.
  sleep_for(std::max(began + kSampleInterval - os::steady_now(), kSampleInterval / 10));
  Json now = before;
  const bool was_slow = os::steady_now() - began > kSampleInterval * 3 / 2;
  ES_CHECK(fetch_readings(engine, now, false, was_slow ? 1'000 : 0));

  Listing listing;
  listing.columns = {
      {"ID", "ID", false},         {"Hostname", "NODE", true, 8}, {"CPUPerc", "CPU"},
      {"CPUReserved", "RESERVED"}, {"MemUsage", "MEMORY"},        {"MemReserved", "RESERVED"},
      {"Temperature", "TEMP"},     {"DiskFree", "DISK FREE"},     {"CardWritten", "WRITTEN"}};
  std::string warnings = is_local ? "This is only this node" + note + ".\n" : "";
  if (!value_at(before, "/StaleSeconds").is_null())
    warnings += "WARNING: no quorum; the reservations are " +
                std::to_string(number_at(before, "/StaleSeconds")) + " s old\n";
  for (size_t i = 0; i < nodes.size(); ++i) {
    const Json& node = now["Nodes"][i];
    const auto is_it = [&](const std::string& name) { return is_node_named(before, node, name); };
    if (!names.empty() && std::ranges::none_of(names, is_it)) continue;
    listing.rows.push_back(node_stats_row(nodes[i], node));
    if (value_at(node, "/Readings").is_null())
      warnings += "WARNING: " + one_line(text_at(node, "/Name")) +
                  (text_at(node, "/State") == "down" ? " is down\n" : " does not answer\n");
  }
  ES_CHECK(listing.print(call.console, format));
  if (!warnings.empty()) call.console.err(warnings);
  return kExitSuccess;
}

}  // namespace es::cli
