#include "services/cli/status/status_text.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/format/board_text.h"
#include "services/cli/format/table.h"
#include "services/cli/status/overview.h"

namespace es::cli {

namespace {

constexpr size_t kProblemIndent = 9;  // "WARNING" and a gap
constexpr size_t kMaxNamesOfProblem = 3;
constexpr size_t kMaxCauseLines = 3;
constexpr size_t kTableFrameLines = 2;  // an empty line and the header

size_t line_count(const std::string& text) {
  return static_cast<size_t>(std::ranges::count(text, '\n'));
}

std::string count_text(size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

// Without a leader, nobody updates the state of a node that has failed.
std::string shown_state(const Json& node) {
  const std::string state = text_at(node, "/State");
  return state == "ready" && value_at(node, "/Readings").is_null() ? "silent" : state;
}

std::string headline(const Json& overview, size_t problems, size_t columns) {
  std::string text = problems == 0 ? "No problems" : count_text(problems, "problem");
  if (text_at(overview, "/Scope") == "cluster") {
    size_t ready = 0;
    int64_t running = 0;
    for (const Json& node : value_at(overview, "/Nodes")) {
      ready += shown_state(node) == "ready" ? 1 : 0;
      running += number_at(node, "/Running");
    }
    text += ". " + std::to_string(ready) + " of " +
            count_text(value_at(overview, "/Nodes").size(), "node") + " ready, " +
            count_text(value_at(overview, "/Services").size(), "service") + ", " +
            count_text(static_cast<size_t>(running), "task") + " running.";
  } else {
    text += " on " + text_at(overview, "/Self/Name") + ".";
    const std::string manager = text_at(overview, "/Self/Managers/0");
    if (!flag_at(overview, "/Self/Manager") && !manager.empty())
      text +=
          " A worker sees only itself; for the cluster, ask a manager, such as " + manager + ".";
  }
  return joined_with(wrap(one_line(text), columns), "\n") + "\n";
}

// `names`: of all objects that have this problem. The command is that for the first.
std::string problem_lines(const Problem& problem, std::vector<std::string> names, size_t columns,
                          bool is_brief) {
  std::string subject = problem.object + (names.size() > 1 ? "s " : " ");
  const size_t hidden = names.size() - std::min(names.size(), kMaxNamesOfProblem);
  names.resize(names.size() - hidden);
  subject += joined_with(names, ", ");
  if (hidden > 0) subject += " and " + std::to_string(hidden) + " more";
  const size_t width = columns - kProblemIndent;
  std::vector<std::string> lines =
      wrap(one_line((problem.name.empty() ? "" : subject + ": ") + problem.cause), width);
  if (is_brief && lines.size() > kMaxCauseLines) {
    lines.resize(kMaxCauseLines);
    lines.back() += " …";
  }
  for (std::string& line : lines) line = is_brief ? ellipsis(line, width) : line;
  if (problem.cause.find(problem.command) == std::string::npos)
    lines.push_back("> " + one_line(problem.command));
  return (problem.is_error ? "ERROR    " : "WARNING  ") +
         joined_with(lines, "\n" + std::string(kProblemIndent, ' ')) + "\n";
}

std::string problems_text(const std::vector<Problem>& problems, size_t columns, size_t rows,
                          bool is_brief) {
  std::string out;
  std::vector<bool> is_shown(problems.size());
  size_t left = problems.size();
  for (size_t i = 0; i < problems.size(); ++i) {
    if (is_shown[i]) continue;
    const Problem& problem = problems[i];
    std::vector<std::string> names{problem.name};
    for (size_t k = i + 1; is_brief && k < problems.size(); ++k) {
      if (problems[k].kind != problem.kind || problems[k].cause != problem.cause) continue;
      is_shown[k] = true;
      names.push_back(problems[k].name);
    }
    const std::string lines = problem_lines(problem, names, columns, is_brief);
    if (line_count(out) + line_count(lines) + (left > names.size() ? 1 : 0) > rows)
      return out + "… and " + std::to_string(left) + " more: edgeswarm status --all\n";
    out += lines;
    left -= names.size();
  }
  return out;
}

std::vector<std::string> node_row(const Json& node) {
  const auto percent = [](std::optional<Use> use) {
    return use ? percent_text(use->ratio()) : "-";
  };
  const std::string availability = text_at(node, "/Availability");
  const bool is_active = availability.empty() || availability == "active";
  const std::optional<int64_t> temperature = temperature_millicelsius(node);
  return {text_at(node, "/Name"),
          capitalized(shown_state(node)) + (is_active ? "" : ", " + availability),
          text_at(node, "/Role"),
          std::to_string(number_at(node, "/Running")),
          percent(memory_use(node)),
          percent(disk_use(node)),
          temperature ? celsius_text(*temperature) : "-"};
}

std::vector<std::string> service_row(const Json& service) {
  const auto number = [&service](const char* pointer) {
    return std::to_string(number_at(service, pointer));
  };
  std::string update = text_at(service, "/Update/State");
  std::ranges::replace(update, '_', ' ');
  if (update == "completed") update.clear();
  if (!value_at(service, "/Update/Updated").is_null())
    update += ", " + number("/Update/Updated") + "/" + number("/Desired");
  const bool is_job = text_at(service, "/Mode").ends_with("job");
  return {text_at(service, "/Name"),
          number("/Running") +
              (is_job ? " (" + number("/Completed") + " completed)" : "/" + number("/Desired")),
          text_at(service, "/Image"), update};
}

std::vector<std::string> volume_row(const Json& copy) {
  return {text_at(copy, "/Name"), text_at(copy, "/Node"), text_at(copy, "/Mirror"),
          text_at(copy, "/MovingTo")};
}

// Returns at most `rows` lines, or none if no row fits.
std::string brief_table(Table table, const Json& list,
                        std::vector<std::string> (*row_of)(const Json&), const std::string& object,
                        const std::vector<Problem>& problems, size_t columns, size_t rows) {
  const bool is_cut = list.size() + kTableFrameLines > rows;
  if (list.empty() || (is_cut && rows < kTableFrameLines + 2)) return {};
  const size_t shown = is_cut ? rows - kTableFrameLines - 1 : list.size();
  for (const bool wants_problems : {true, false}) {
    for (const Json& one : list) {
      if (table.rows.size() == shown) break;
      const std::string name = text_at(one, "/Name");
      const bool has_problem = is_cut && std::ranges::any_of(problems, [&](const Problem& problem) {
                                 return problem.name == name && problem.object == object;
                               });
      if (has_problem == wants_problems) table.rows.push_back(row_of(one));
    }
  }
  if (std::ranges::all_of(table.rows, [](const auto& row) { return row.back().empty(); })) {
    table.columns.pop_back();
    for (auto& row : table.rows) row.pop_back();
  }
  const std::string rest = "… and " + count_text(list.size() - shown, "more " + object) + "\n";
  return "\n" + table.render(columns) + (is_cut ? rest : "");
}

}  // namespace

std::string status_text(const Json& overview, const std::vector<Problem>& problems, size_t columns,
                        size_t rows) {
  columns = std::max<size_t>(columns, 40);
  std::string out = headline(overview, problems.size(), columns);
  const auto rows_left = [&] { return rows - std::min(rows, line_count(out)); };
  if (!problems.empty()) {
    out += "\n";
    out += problems_text(problems, columns, rows_left(), rows != SIZE_MAX);
  }
  const Json& services = value_at(overview, "/Services");
  const size_t service_rows =
      services.empty() ? 0 : std::min(services.size() + kTableFrameLines, rows_left() / 2);
  const Table node_table{
      {{"NODE", 10}, {"STATUS"}, {"ROLE"}, {"TASKS"}, {"MEMORY"}, {"DISK"}, {"TEMP"}}, {}, {}};
  out += brief_table(node_table, value_at(overview, "/Nodes"), node_row, "node", problems, columns,
                     rows_left() - service_rows);
  const Table service_table{
      {{"SERVICE", 12}, {"RUNNING"}, {"IMAGE", 12, false, true}, {"UPDATE"}}, {}, {}};
  out +=
      brief_table(service_table, services, service_row, "service", problems, columns, rows_left());
  const Table volume_table{{{"VOLUME", 12}, {"NODE"}, {"MIRROR"}, {"MOVING TO"}}, {}, {}};
  return out + brief_table(volume_table, value_at(overview, "/Volumes"), volume_row, "volume",
                           problems, columns, rows_left());
}

}  // namespace es::cli
