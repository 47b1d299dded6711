#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/printable.h"
#include "core/model/volume_mirror.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/failover.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/status_text.h"
#include "services/client/dashboard/server.h"
#include "services/client/engine/overview.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/alerts.h"

namespace es::client::cli {
namespace {

// The output of `status --since`.

// Returns a paragraph for each entry, with its time in UTC and its length.
std::string history_text(const std::vector<schema::HistoryEntry>& entries, size_t columns) {
  constexpr size_t kLengthColumn = 17, kSeverityColumn = 26, kTextColumn = 35;
  if (entries.empty()) return "No problems and no events in this time.\n";
  std::string out = "BEGAN (UTC)      LASTED   TYPE     WHAT\n";
  for (const schema::HistoryEntry& entry : entries) {
    std::string left = json::rfc3339(entry.began_at).substr(5, 14);
    left[5] = ' ';
    left.resize(kLengthColumn, ' ');
    const bool is_single_event =
        entry.severity == wire::RecordLevel::kEvent && entry.ended_at == entry.began_at;
    left += is_single_event  ? "-"
            : entry.ended_at ? age_text(std::max(*entry.ended_at - entry.began_at, Duration{}))
                             : "goes on";
    left.resize(kSeverityColumn, ' ');
    left += to_string(entry.severity);
    for (const std::string& line :
         wrap(one_line(entry.text()), std::max<size_t>(columns, 60) - kTextColumn)) {
      left.resize(kTextColumn, ' ');
      out += std::exchange(left, {}) + line + "\n";
    }
  }
  return out;
}

constexpr Duration kWatchInterval = seconds(2);  // as in watch(1)

struct StatusOptions {
  std::string format;
  bool shows_all = false;
  bool watches = false;
  std::optional<Duration> since;
};

// Returns the exit code. Errors: those of print_document().
Result<int> print_status(const Console& console, const StatusOptions& options,
                         const schema::Overview& overview) {
  if (options.format.empty()) {
    const int columns = console.is_terminal ? console.columns : kDefaultColumns;
    // One line stays free for the prompt.
    const int rows = std::max(console.is_terminal ? console.rows : kDefaultRows, 9) - 1;
    console.out(status_text(overview, static_cast<size_t>(columns),
                            options.shows_all ? SIZE_MAX : static_cast<size_t>(rows)));
  } else {
    ES_CHECK(print_document(console, json::write(overview), options.format));
  }
  return overview.problems->empty() ? kExitSuccess : kExitFailure;
}

// The exit code says only whether the history could be read.
Result<int> print_history(const Console& console, const StatusOptions& options,
                          EngineClient& engine) {
  const int64_t age_s = std::min<int64_t>(options.since->ms() / 1'000, UINT32_MAX);
  ES_TRY(const Json list, engine.get("/edgeswarm/v1/history?seconds=" + std::to_string(age_s)));
  if (!options.format.empty()) {
    for (const Json& entry : list) ES_CHECK(print_document(console, entry, options.format));
    return kExitSuccess;
  }
  ES_TRY(const auto entries, read_as<std::vector<schema::HistoryEntry>>(list));
  console.out(
      history_text(entries, console.is_terminal ? static_cast<size_t>(console.columns) : SIZE_MAX));
  return kExitSuccess;
}

}  // namespace

Result<int> cluster_status(Call& call) {
  StatusOptions options;
  Syntax syntax(call, {"status", "status --watch", "status --since 24h", "status --format json"});
  syntax.flag(options.shows_all, "a,all", "Show everything, even if it fills more than one screen");
  syntax.text(options.format, "format", "FORMAT", "Print \"json\", or use a Go template");
  syntax.flag(options.watches, "w,watch", "Refresh every 2 seconds, until interrupted");
  syntax.value("since", "DURATION", "List the problems and events of this time instead",
               parse_into(options.since, parse_duration));
  if (const auto code = syntax.parse()) return *code;
  if (options.since && options.watches) return syntax.usage_error("--since excludes --watch");

  const Console& console = call.console;
  if (options.watches) use_any_manager(call);
  EngineClient engine(call.endpoint);
  if (options.since) return print_history(console, options, engine);
  ES_TRY(auto first, fetch_overview(engine, false));
  if (!options.watches) return print_status(console, options, first);
  for (Result<schema::Overview> overview = std::move(first);;
       overview = fetch_overview(engine, false)) {
    if (options.format.empty()) console.out(console.is_terminal ? "\033[H\033[J" : "\n");
    if (overview.ok())
      ES_CHECK(print_status(console, options, *overview));
    else  // the daemon may come back
      console.error("edgeswarm: " + overview.error().message + "\n");
    sleep_for(kWatchInterval);
  }
}

Result<int> dashboard(Call& call) {
  SocketAddress address{"127.0.0.1", 0};
  std::string token_file;
  Syntax syntax(call,
                {"dashboard", "dashboard --listen 0.0.0.0:8080 --token-file dashboard.token"});
  syntax.value("listen", "IP[:PORT]", "Address of the page (default: a free port of 127.0.0.1)",
               [&](const std::string& text) -> Status {
                 ES_TRY(address, SocketAddress::parse(text, 0));
                 return {};
               });
  syntax.text(token_file, "token-file", "FILE",
              "Keep the token in this file, so that the address outlasts a restart");
  if (const auto code = syntax.parse()) return *code;

  use_any_manager(call);
  ES_CHECK(serve_dashboard(call.console, call.endpoint, address, token_file));
  return kExitSuccess;
}

}  // namespace es::client::cli
