#include "services/client/cli/format/task_listing.h"

#include <algorithm>
#include <map>

#include "core/base/printable.h"
#include "core/model/task.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/listing.h"
#include "services/client/console/table.h"
#include "services/client/spec/port_text.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

constexpr size_t kErrorWidth = 28;  // plus two quotes: 30, as in Docker
// With fewer columns, Docker's eight leave too little room for the names.
constexpr int kMinDockerTableColumns = 120;
constexpr size_t kMinImageWidth = 12;  // "…/sensor:2.1"
// What the narrow table needs for ID, STATE, SINCE and the gaps.
constexpr size_t kFixedWidth = 12 + 9 + 5 + 5 * 2;

using Names = std::map<std::string, std::string>;  // by ID

struct TaskRow {
  std::string name;  // "web.1"
  WallTime created;
  std::vector<std::string> cells;
  std::string note;
  // For a narrow terminal:
  std::string short_name;  // a task of a global service has only the name of the service
  std::string state;
  std::string since;
};

enum Cell { kId, kName, kImage, kNode, kDesiredState, kCurrentState, kError, kPorts };

Result<Names> names_of(EngineClient& engine, const std::string& list, const char* name,
                       const char* other_name) {
  Names names;
  ES_CHECK(engine.for_each(list, [&](const Json& object) -> Status {
    const std::string first = text_at(object, name);
    names[text_at(object, "/ID")] = first.empty() ? text_at(object, other_name) : first;
    return {};
  }));
  return names;
}

std::string resolved(const Names& names, const std::string& id) {
  const auto found = names.find(id);
  return found == names.end() || found->second.empty() ? id : found->second;
}

std::string task_name(const Json& task, const Names& services) {
  const int64_t slot = number_at(task, "/Slot");
  const std::string suffix = slot != 0 ? std::to_string(slot) : text_at(task, "/NodeID");
  return resolved(services, text_at(task, "/ServiceID")) + "." + suffix;
}

std::string error_cell(const std::string& error, bool no_trunc) {
  if (error.empty()) return {};
  const std::string line = one_line(error);
  return "\"" + (no_trunc ? line : ellipsis(line, kErrorWidth)) + "\"";
}

// The reason why a task waits is not cut if it names the volumes and their nodes, and
// often a command, or the tasks that move for it.
bool has_remedy(const Json& task) {
  const std::string reason = text_at(task, "/Status/Reason");
  return reason == to_string(TaskReason::kVolume) || reason == to_string(TaskReason::kAwaitsMoves);
}

// Why a task that is being prepared waits; it has no error. Empty if it does not wait.
std::string preparation_obstacle(const Json& task) {
  const std::string message = text_at(task, "/Status/Message");
  const bool waits =
      text_at(task, "/Status/State") == "preparing"
          ? message.starts_with("waiting")
          : value_at(task, "/Status").contains("Wait") && text_at(task, "/Status/Err").empty();
  return waits ? message : "";
}

// "3", or "3, next in 16s". Empty for the history of a slot, and if there was no restart.
std::string restarts_cell(const Json& task, WallTime now) {
  const std::string desired = text_at(task, "/DesiredState");
  const int64_t count = number_at(task, "/Status/Restarts/Count");
  if (count == 0 || desired == "shutdown" || desired == "remove") return {};
  const WallTime next = time_at(task, "/Status/Restarts/NextAttemptAt");
  if (next == WallTime{} || next <= now) return std::to_string(count);
  const int64_t whole_seconds = ((next - now).ns - 1) / seconds(1).ns + 1;
  return std::to_string(count) + ", next in " + go_duration(seconds(whole_seconds));
}

// "busybox:latest@sha256:…" -> "busybox:latest".
std::string image_cell(const Json& task, bool no_trunc) {
  const std::string image = text_at(task, "/Spec/ContainerSpec/Image");
  return no_trunc ? image : image.substr(0, image.find('@'));
}

std::string state_cell(const Json& task, WallTime now) {
  std::string since = human_age(time_at(task, "/Status/Timestamp"), now);
  if (since[0] == 'L' || since[0] == 'A') since[0] = static_cast<char>(since[0] - 'A' + 'a');
  return capitalized(text_at(task, "/Status/State")) + " " + since;
}

// "Running", or "Running*" for a task that should have ended, as on a node that is down.
std::string short_state(const Json& task) {
  const std::string state = text_at(task, "/Status/State");
  const std::string desired = text_at(task, "/DesiredState");
  const bool has_ended = state == "complete" || state == "shutdown" || state == "failed" ||
                         state == "rejected" || state == "orphaned" || state == "remove";
  const bool should_end = desired == "shutdown" || desired == "remove";
  return capitalized(state) + (should_end && !has_ended ? "*" : "");
}

// "5s", "12m", "3h" or "20d"; "-" if the node's clock was not set.
std::string short_age(WallTime at, WallTime now) {
  if (!human_age(at, now).ends_with(" ago")) return "-";
  const int64_t age_s = std::max<int64_t>((now - at).ns / seconds(1).ns, 0);
  if (age_s < 60) return std::to_string(age_s) + "s";
  if (age_s < 3600) return std::to_string(age_s / 60) + "m";
  if (age_s < 2 * 86400) return std::to_string(age_s / 3600) + "h";
  return std::to_string(age_s / 86400) + "d";
}

// Sorts by name, and puts the newest task of a slot first.
bool task_row_less(const TaskRow& a, const TaskRow& b) {
  return a.name != b.name ? natural_less(a.name, b.name) : a.created > b.created;
}

Result<std::vector<TaskRow>> read_tasks(const Console& console, EngineClient& engine,
                                        const ListOptions& options) {
  Names services;
  Names nodes;
  if (!options.no_resolve) {
    ES_TRY(services, names_of(engine, "/services", "/Spec/Name", "/ID"));
    ES_TRY(nodes, names_of(engine, "/nodes", "/Spec/Name", "/Description/Hostname"));
  }
  std::vector<TaskRow> rows;
  const std::string target = "/tasks" + query({{"filters", filters_document(options.filters)}});
  ES_CHECK(engine.for_each(target, [&](const Json& task) -> Status {
    const std::string id = text_at(task, "/ID");
    const std::string name = task_name(task, services);
    const std::string obstacle = preparation_obstacle(task);
    const std::string own_error = obstacle.empty() ? text_at(task, "/Status/Err") : obstacle;
    const std::string error =
        own_error.empty() ? text_at(task, "/Status/Restarts/LastError") : own_error;
    const std::string restarts = restarts_cell(task, console.now());
    std::string note =
        restarts.empty() ? "" : "Restarts: " + restarts + (error.empty() ? "" : ". ");
    if (!error.empty()) note += (own_error.empty() ? "Last error: " : "Error: ") + error;
    rows.push_back({name,
                    time_at(task, "/CreatedAt"),
                    {options.no_trunc ? id : short_id(id), name, image_cell(task, options.no_trunc),
                     resolved(nodes, text_at(task, "/NodeID")),
                     capitalized(text_at(task, "/DesiredState")), state_cell(task, console.now()),
                     error_cell(error, options.no_trunc || has_remedy(task) || !obstacle.empty()),
                     ports_text(value_at(task, "/Status/PortStatus/Ports")), restarts},
                    std::move(note),
                    number_at(task, "/Slot") != 0 ? name : name.substr(0, name.rfind('.')),
                    short_state(task),
                    short_age(time_at(task, "/Status/Timestamp"), console.now())});
    return {};
  }));
  std::ranges::stable_sort(rows, task_row_less);
  return rows;
}

// One column for both states, and errors and ports below the row, so that names have room.
std::string narrow_table(const std::vector<TaskRow>& rows, bool no_trunc, size_t terminal_columns) {
  const auto cut_to = [&](size_t width) { return no_trunc ? 0 : width; };
  Table table;
  table.columns = {{"ID"},
                   {"NAME", cut_to(28), false, false, true},
                   {"IMAGE", cut_to(kMinImageWidth), false, true, true},
                   {"NODE", cut_to(11), false, false, true},
                   {"STATE"},
                   {"SINCE"}};
  const TaskRow* previous = nullptr;
  size_t name_width = 0;
  size_t node_width = 0;
  bool has_mark = false;
  for (const TaskRow& row : rows) {
    const bool is_history = previous != nullptr && previous->name == row.name;
    table.rows.push_back({row.cells[kId], is_history ? " \\_" : row.short_name, row.cells[kImage],
                          row.cells[kNode], row.state, row.since});
    const bool repeats = is_history && !row.note.empty() && row.note == previous->note;
    std::string note = repeats ? "Error: as above" : row.note;
    if (!row.cells[kPorts].empty())
      note = "Ports: " + row.cells[kPorts] + (note.empty() ? "" : ". " + note);
    table.notes.push_back(std::move(note));
    previous = &row;
    name_width = std::max(name_width, text_width(row.short_name));
    node_width = std::max(node_width, text_width(row.cells[kNode]));
    has_mark |= row.state.ends_with('*');
  }
  // The image goes before a name is cut.
  if (!no_trunc && kFixedWidth + name_width + kMinImageWidth + node_width > terminal_columns) {
    table.columns.erase(table.columns.begin() + kImage);
    for (auto& cells : table.rows) cells.erase(cells.begin() + kImage);
  } else {
    table.columns[kName].min_width = table.columns[kNode].min_width = 0;
  }
  return table.render(terminal_columns) +
         (has_mark ? "* Should have ended: it is stopping, or its node is down.\n" : "");
}

}  // namespace

Status print_tasks(const Console& console, EngineClient& engine, const ListOptions& options) {
  ES_TRY(std::vector<TaskRow> rows, read_tasks(console, engine, options));
  const bool is_table = options.format.empty() || options.format == "table";
  if (is_table && !options.quiet && console.is_terminal &&
      console.columns < kMinDockerTableColumns) {
    console.out(narrow_table(rows, options.no_trunc, static_cast<size_t>(console.columns)));
    return {};
  }
  const bool has_restarts =
      std::ranges::any_of(rows, [](const TaskRow& row) { return !row.cells.back().empty(); });
  Listing listing;
  listing.columns = {{"ID", "ID"},
                     {"Name", "NAME", true, 10},
                     {"Image", "IMAGE", true, 5, false, true},
                     {"Node", "NODE", true, 4},
                     {"DesiredState", "DESIRED STATE", true, 8},
                     {"CurrentState", "CURRENT STATE"},
                     {"Error", "ERROR", true, 12, true},
                     {"Ports", "PORTS"},
                     {"Restarts", "RESTARTS", has_restarts, 0, true}};
  std::string previous;
  for (TaskRow& row : rows) {
    if (is_table && row.name == previous) row.cells[kName] = " \\_ " + row.name;
    previous = std::move(row.name);
    listing.rows.push_back(std::move(row.cells));
    listing.notes.push_back(std::move(row.note));
  }
  if (options.quiet && options.format.empty()) {
    console.out(listing.ids());
    return {};
  }
  return listing.print(console, options.format);
}

}  // namespace es::client::cli
