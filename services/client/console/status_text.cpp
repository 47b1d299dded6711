#include "services/client/console/status_text.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/problem_kinds.h"
#include "services/client/console/human.h"
#include "services/client/console/table.h"
#include "services/shared/status/readings.h"
#include "services/shared/status/resource_use.h"

namespace es::client {

namespace {

using schema::Problem;

constexpr size_t kProblemIndent = 9;  // "WARNING" and a gap
constexpr std::string_view kConsequenceMark = "- ";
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
std::string shown_state(const schema::NodeOverview& node) {
  const bool is_silent = node.state == schema::NodeCondition::kReady && !node.readings;
  return std::string(is_silent ? "silent" : to_string(node.state));
}

// Equal problems of several objects are one entry of the list, unless `is_brief` is false.
struct Entry {
  const Problem& problem;
  std::vector<std::string> names;
};

// The consequences of a lost node follow its entry.
std::vector<Entry> entries_of(const std::vector<Problem>& problems, bool is_brief) {
  std::vector<Entry> merged;
  for (const Problem& problem : problems) {
    const auto same = std::ranges::find_if(merged, [&](const Entry& one) {
      return is_brief && one.problem.kind == problem.kind && one.problem.cause == problem.cause &&
             one.problem.caused_by == problem.caused_by;
    });
    (same == merged.end() ? merged.emplace_back(Entry{problem, {}}) : *same)
        .names.push_back(problem.name);
  }
  std::vector<Entry> entries;
  for (const Entry& entry : merged) {
    if (entry.problem.caused_by) continue;
    entries.push_back(entry);
    if (problems::source_of(entry.problem.kind) != problems::kLiveness) continue;
    for (const Entry& other : merged) {
      if (other.problem.caused_by && std::ranges::count(entry.names, *other.problem.caused_by) > 0)
        entries.push_back(other);
    }
  }
  return entries;
}

std::string headline(const schema::Overview& overview, size_t problems, size_t columns) {
  std::string text = problems == 0 ? "No problems" : count_text(problems, "problem");
  if (overview.scope == schema::Scope::kCluster) {
    size_t ready = 0;
    int64_t running = 0;
    for (const schema::NodeOverview& node : overview.nodes) {
      ready += node.state == schema::NodeCondition::kReady && node.readings ? 1 : 0;
      running += node.running;
    }
    text += ". " + std::to_string(ready) + " of " + count_text(overview.nodes.size(), "node") +
            " ready, " + count_text(overview.services.size(), "service") + ", " +
            count_text(static_cast<size_t>(running), "task") + " running.";
  } else {
    const schema::SelfOverview& self = overview.self;
    text += " on " + self.name + ".";
    if (!self.is_manager && !self.managers.empty() && self.reason != Reason::kFenced)
      text += " A worker sees only itself; for the cluster, ask a manager, such as " +
              self.managers.front() + ".";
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
  const size_t indent = kProblemIndent + (problem.caused_by ? kConsequenceMark.size() : 0);
  const size_t width = columns - indent;
  std::vector<std::string> lines =
      wrap(one_line((problem.name.empty() ? "" : subject + ": ") + problem.cause), width);
  // A command that is cut off would do something else, or nothing.
  const bool has_command = problem.cause.find("`edgeswarm ") != std::string::npos;
  if (is_brief && !has_command && lines.size() > kMaxCauseLines) {
    lines.resize(kMaxCauseLines);
    lines.back() += " …";
  }
  for (std::string& line : lines) line = is_brief && !has_command ? ellipsis(line, width) : line;
  if (problem.cause.find(problem.command) == std::string::npos)
    lines.push_back("> " + one_line(problem.command));
  std::string left = problem.severity == schema::Severity::kError ? "ERROR    " : "WARNING  ";
  if (problem.caused_by) left = std::string(kProblemIndent, ' ') + std::string(kConsequenceMark);
  return left + joined_with(lines, "\n" + std::string(indent, ' ')) + "\n";
}

std::string problems_text(const std::vector<Entry>& entries, size_t columns, size_t rows,
                          bool is_brief) {
  std::string out;
  size_t left = entries.size();
  for (const Entry& entry : entries) {
    const std::string lines = problem_lines(entry.problem, entry.names, columns, is_brief);
    if (line_count(out) + line_count(lines) + (left > 1 ? 1 : 0) > rows)
      return out + "… and " + std::to_string(left) + " more: edgeswarm status --all\n";
    out += lines;
    --left;
  }
  return out;
}

std::vector<std::string> status_row(const schema::NodeOverview& node) {
  const auto percent = [](std::optional<status::Use> use) {
    return use ? percent_text(use->ratio()) : "-";
  };
  const NodeAvailability availability = node.availability.value_or(NodeAvailability::kActive);
  const bool is_active = availability == NodeAvailability::kActive;
  const std::optional<int64_t> temperature = status::temperature_millicelsius(node);
  return {node.name,
          capitalized(shown_state(node)) +
              (is_active ? "" : ", " + std::string(to_string(availability))),
          std::string(to_string(node.role)),
          std::to_string(node.running),
          percent(status::memory_use(node)),
          percent(status::disk_use(node)),
          temperature ? celsius_text(*temperature) : "-"};
}

std::vector<std::string> status_row(const schema::ServiceOverview& service) {
  const std::string of_desired = "/" + std::to_string(service.desired);
  std::string update;
  if (service.update && service.update->state != UpdateState::kCompleted) {
    update = to_string(service.update->state);
    std::ranges::replace(update, '_', ' ');
    if (const auto updated = service.update->updated)
      update += ", " + std::to_string(*updated) + of_desired;
  }
  if (service.is_suspended) return {service.name, "stopped", service.image, ""};
  return {service.name,
          std::to_string(service.running) +
              (service.is_job() ? " (" + std::to_string(service.completed) + " completed)"
                                : of_desired),
          service.image, update};
}

std::vector<std::string> status_row(const schema::VolumeOverview& volume) {
  return {volume.name, volume.node, status::mirror_text(volume), volume.moving_to.value_or("")};
}

// Returns at most `rows` lines, or none if no row fits.
template <class Object>
std::string brief_table(Table table, const std::vector<Object>& list, const std::string& object,
                        const std::vector<Problem>& problems, size_t columns, size_t rows) {
  const bool is_cut = list.size() + kTableFrameLines > rows;
  if (list.empty() || (is_cut && rows < kTableFrameLines + 2)) return {};
  const size_t shown = is_cut ? rows - kTableFrameLines - 1 : list.size();
  for (const bool wants_problems : {true, false}) {
    for (const Object& one : list) {
      if (table.rows.size() == shown) break;
      const bool has_problem = is_cut && std::ranges::any_of(problems, [&](const Problem& problem) {
                                 return problem.name == one.name && problem.object == object;
                               });
      if (has_problem == wants_problems) table.rows.push_back(status_row(one));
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

std::string status_text(const schema::Overview& overview, size_t columns, size_t rows) {
  const std::vector<Problem>& problems = *overview.problems;
  columns = std::max<size_t>(columns, 40);
  const std::vector<Entry> entries = entries_of(problems, rows != SIZE_MAX);
  const auto count =
      std::ranges::count_if(entries, [](const Entry& one) { return !one.problem.caused_by; });
  std::string out = headline(overview, static_cast<size_t>(count), columns);
  const auto rows_left = [&] { return rows - std::min(rows, line_count(out)); };
  if (!problems.empty()) {
    out += "\n";
    out += problems_text(entries, columns, rows_left(), rows != SIZE_MAX);
  }
  for (const schema::StackOverview& stack : overview.stacks) {
    const bool is_on_trial = stack.trial == TrialState::kRunning;
    if ((is_under_way(stack.phase) || is_on_trial) && !stack.is_stopped && rows_left() > 0)
      out +=
          ellipsis(one_line("Release " + std::to_string(stack.release) + " of stack " + stack.name +
                            " is " +
                            std::string(is_on_trial ? "on trial" : to_string(stack.phase)) + "."),
                   columns) +
          "\n";
  }
  const std::vector<schema::ServiceOverview>& services = overview.services;
  const size_t service_rows =
      services.empty() ? 0 : std::min(services.size() + kTableFrameLines, rows_left() / 2);
  const Table node_table{
      {{"NODE", 10}, {"STATUS"}, {"ROLE"}, {"TASKS"}, {"MEMORY"}, {"DISK"}, {"TEMP"}}, {}, {}};
  out += brief_table(node_table, overview.nodes, "node", problems, columns,
                     rows_left() - service_rows);
  const Table service_table{
      {{"SERVICE", 12}, {"RUNNING"}, {"IMAGE", 12, false, true}, {"UPDATE"}}, {}, {}};
  out += brief_table(service_table, services, "service", problems, columns, rows_left());
  const Table volume_table{{{"VOLUME", 12}, {"NODE"}, {"MIRROR"}, {"MOVING TO"}}, {}, {}};
  return out +
         brief_table(volume_table, overview.volumes, "volume", problems, columns, rows_left());
}

}  // namespace es::client
