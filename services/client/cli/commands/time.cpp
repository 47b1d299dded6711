// `edgeswarm time ls` and `time set`: see docs/internals/design/operation.md#time.

#include "core/base/printable.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/engine/overview.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/time_text.h"
#include "services/shared/json/write.h"
#include "services/shared/status/clocks.h"

namespace es::client::cli {

namespace {

// Above the time in which a board gives up on a chronyd that hangs, after an earlier attempt.
constexpr Duration kSetClockTimeout = seconds(20);

// The time that the boards are compared with. It ignores steps, because this machine may be one of
// them.
struct ReferenceTime {
  WallTime start = os::wall_now();
  Instant started_at = os::steady_now();

  WallTime now() const { return start + (os::steady_now() - started_at); }
};

// Replaces the readings, and returns when they were requested.
Result<status::ClockRange> read_clocks(EngineClient& engine, schema::Overview& overview,
                                       const ReferenceTime& reference) {
  const WallTime before = reference.now();
  ES_CHECK(fetch_readings(engine, overview, false));
  return status::ClockRange{before, reference.now()};
}

std::string utc_text(WallTime time) {
  return json::rfc3339(time).substr(0, 19).replace(10, 1, " ") + " UTC";
}

// Returns why the node does not have the time; empty if it does. Pre: it has readings.
std::string clock_fault(const schema::NodeOverview& node, const status::ClockRange& reference) {
  const wire::NodeReadings& now = *node.readings;
  const auto clock = status::clock_of(node);
  if (!clock) return "its edgeswarm is too old to set the clock";
  if (!now.clock.error.empty()) return now.clock.error;
  if (now.clock.is_being_set) return "its clock is still being set";
  const Duration offset = status::least_offset(*clock, reference);
  if (!status::is_skewed(offset)) return {};
  const std::string fault = "it is " + status::offset_text(offset) + " that time";
  if (wire::is_external(now.time_source))
    return fault + ", and follows a time server or GPS; correct that source, or this machine";
  return fault + (now.clock.has_chrony ? "; try again" : ", and has no chrony; install it there");
}

// Prints what has become of each node. Returns the exit code.
int report_clocks(const Console& console, const schema::Overview& overview,
                  const status::ClockRange& reference) {
  size_t right_count = 0;
  int code = kExitSuccess;
  for (const schema::NodeOverview& node : overview.nodes) {
    const std::string name = one_line(node.name);
    if (!node.readings) {
      console.warn("WARNING: " + name + " does not answer; " +
                   (node.role == schema::Role::kWorker
                        ? "it follows the managers when it returns\n"
                        : "if it has a clock chip, run this again when it returns\n"));
    } else if (const std::string fault = clock_fault(node, reference); !fault.empty()) {
      console.error("ERROR: " + name + ": " + one_line(fault) + "\n");
      code = kExitFailure;
    } else {
      ++right_count;
    }
  }
  console.out("It is " + utc_text(reference.latest) + " on " + std::to_string(right_count) +
              " of " + std::to_string(overview.nodes.size()) + " boards.\n");
  return code;
}

}  // namespace

Result<int> time_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"time ls", "time ls --format '{{.Hostname}} {{.Source}}'"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const auto overview, fetch_overview(engine, false));
  Listing listing;
  listing.columns = {
      {"Hostname", "NODE"}, {"Time", "TIME"}, {"Source", "SOURCE"}, {"Chrony", "CHRONY"}};
  for (const schema::NodeOverview& node : overview.nodes) {
    if (status::clock_of(node))
      listing.rows.push_back({node.name, utc_text(node.readings->time),
                              std::string(to_string(node.readings->time_source)),
                              node.readings->clock.has_chrony ? "yes" : "no"});
    else
      listing.rows.push_back({node.name, "-", "-", "-"});
  }
  ES_CHECK(listing.print(call.console, format));
  if (overview.scope != schema::Scope::kCluster)
    call.console.err("This is only this node; only a manager knows other nodes.\n");
  return kExitSuccess;
}

Result<int> time_set(Call& call) {
  Syntax syntax(call, {"time set", "time set 2027-03-01T14:30:00+01:00"});
  auto& given = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  ReferenceTime reference;
  if (!given.empty()) {
    const auto time = json::parse_rfc3339(given.front());
    if (!time.ok()) return syntax.usage_error("TIME must have the form 2027-03-01T14:30:00+01:00");
    reference.start = *time;
  }

  EngineClient engine(call.endpoint);
  ES_TRY(auto overview, fetch_overview(engine, false));
  if (overview.cluster_error) return unavailable(*overview.cluster_error);
  const auto source = std::ranges::find_if(overview.nodes, [](const schema::NodeOverview& node) {
    return node.role >= schema::Role::kManager && node.readings &&
           wire::is_external(node.readings->time_source);
  });
  if (source == overview.nodes.end())
    ES_CHECK(engine.post("/edgeswarm/v1/time", json::write(wire::SetClock{reference.now()})));
  else
    call.console.err("No clock is set, because the manager " + one_line(source->name) +
                     " follows a time server or GPS.\n");

  status::ClockRange asked;
  for (Polling poll(kSetClockTimeout); poll.next();) {
    ES_TRY(asked, read_clocks(engine, overview, reference));
    const bool is_pending = std::ranges::any_of(overview.nodes, [](const auto& node) {
      return node.readings ? node.readings->clock.is_being_set
                           : node.state == schema::NodeCondition::kReady;
    });
    if (!is_pending) break;
  }
  return report_clocks(call.console, overview, asked);
}

}  // namespace es::client::cli
