#include "services/client/progress/task_progress.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"

namespace es::client {

namespace {

constexpr size_t kMaxErrorCharacters = 60;  // fits into 80 columns with its label
constexpr int kStepOfComplete = kStepsToRunning + 1;

// Returns the position in the order of states, 1 for "new", or 0 if a task in this state is no
// longer part of the service.
int step_of(const std::string& state) {
  constexpr std::array<std::string_view, 13> kStates{
      "new",      "allocated", "pending",  "assigned", "accepted", "preparing", "ready",
      "starting", "running",   "complete", "shutdown", "failed",   "rejected"};
  const auto* const found = std::ranges::find(kStates, state);
  return found == kStates.end() ? 0 : static_cast<int>(found - kStates.begin()) + 1;
}

struct TaskView {
  std::string key;  // its slot, or its node for a global service
  std::string node;
  std::string state;
  std::string error;
  std::string cause;    // see cause_of()
  std::string message;  // why it waits, or where its image comes from
  uint64_t restart_count = 0;
  bool has_advice = false;  // the error recommends a command
  bool is_unschedulable = false;
  bool has_obstacle = false;
  bool is_unhealthy = false;
  int desired = 0;   // see step_of()
  int observed = 0;  // see step_of()
  WallTime created;

  bool is_running() const {
    return desired < kStepOfComplete && state == "running" && !is_unhealthy;
  }
};

std::set<std::string> live_nodes(const Json& nodes) {
  std::set<std::string> ids;
  for (const Json& node : nodes) {
    if (text_at(node, "/Status/State") != "down") ids.insert(text_at(node, "/ID"));
  }
  return ids;
}

TaskView view_of(const Json& task, const Json& nodes, bool by_node) {
  TaskView view;
  view.node = text_at(task, "/NodeID");
  view.key = by_node ? view.node : std::to_string(number_at(task, "/Slot"));
  view.state = text_at(task, "/Status/State");
  view.error = text_at(task, "/Status/Err");
  view.desired = step_of(text_at(task, "/DesiredState"));
  view.observed = step_of(view.state);
  view.created = time_at(task, "/CreatedAt");
  view.cause = cause_of(task, nodes);
  view.restart_count = static_cast<uint64_t>(number_at(task, "/Status/Restarts/Count"));
  view.has_obstacle = value_at(task, "/Status/Wait").contains("Obstacle");
  view.has_advice = !text_at(task, "/Status/Advice").empty();
  view.is_unschedulable = view.state == "pending" && !view.error.empty();
  // In these states, the usual message is one word.
  const std::string message = text_at(task, "/Status/Message");
  view.is_unhealthy = flag_at(task, "/Status/Unhealthy");
  if (view.observed >= step_of("preparing") &&
      (view.observed < kStepsToRunning || view.is_unhealthy) &&
      message.find(' ') != std::string::npos)
    view.message = message;
  return view;
}

// Keeps the newest ended task of each slot. Until its successor runs, its error explains why the
// service does not converge.
void record_end(const TaskView& ended, std::map<std::string, TaskView>& ends) {
  TaskView& last = ends[ended.key];
  if (ended.created >= last.created) last = ended;
}

// If a slot has several tasks, the one that should run counts. During a start-first update, two
// should run, and the less advanced one counts.
bool replaces(const TaskView& candidate, const TaskView& current) {
  if (candidate.desired != current.desired) return candidate.desired < current.desired;
  if (candidate.observed >= kStepOfComplete && current.observed >= kStepOfComplete)
    return candidate.created > current.created;
  return candidate.observed < current.observed;
}

std::vector<TaskView> current_tasks(const Json& tasks, const Json& nodes, bool by_node) {
  const std::set<std::string> live = live_nodes(nodes);
  std::map<std::string, TaskView> by_key;
  std::map<std::string, TaskView> ends;
  for (const Json& task : tasks) {
    TaskView view = view_of(task, nodes, by_node);
    if (view.desired == 0 || view.observed == 0) continue;
    if (view.observed >= kStepOfComplete) record_end(view, ends);
    if (!view.node.empty() && live.count(view.node) == 0) continue;
    const auto found = by_key.find(view.key);
    if (found == by_key.end() || replaces(view, found->second)) by_key[view.key] = view;
  }
  std::vector<TaskView> list;
  for (auto& [key, view] : by_key) {
    if (view.error.empty() && !view.is_running() && view.observed < kStepOfComplete) {
      const TaskView& last = ends[key];
      view.error = last.error;
      view.cause = last.cause;
    }
    list.push_back(std::move(view));
  }
  std::ranges::sort(list, natural_less, &TaskView::key);
  return list;
}

ProgressLine task_line(const std::string& label, const TaskView& task) {
  // A command that the reason recommends is at its end. Only a terminal cuts this line.
  if (task.has_advice) return {label, one_line(task.error), 0, false};
  if (!task.message.empty()) return {label, one_line(task.message), 0, false};
  if (!task.error.empty())
    return {label, ellipsis(one_line(task.error), kMaxErrorCharacters), 0, false};
  const bool is_in_progress = task.desired < kStepOfComplete && task.observed < kStepOfComplete;
  return {label, task.state, is_in_progress ? task.observed : 0, true};
}

std::string sum_text(uint64_t done, uint64_t total, const char* what) {
  return std::to_string(done) + " out of " + std::to_string(total) + " " + what;
}

void add_task_lines(const std::vector<TaskView>& tasks, uint64_t total, bool by_node,
                    std::vector<ProgressLine>& lines) {
  if (total > kMaxProgressBars) return;
  for (size_t i = 0; i < total; ++i) {
    const std::string label = std::to_string(i + 1) + "/" + std::to_string(total);
    if (i >= tasks.size())
      lines.push_back({label, "", 0, true});
    else
      lines.push_back(task_line(by_node ? short_id(tasks[i].node) : label, tasks[i]));
  }
}

// Fills `slots`, and adds the most telling of the unfinished tasks to the summary.
void summarize_slots(const std::vector<TaskView>& tasks, TaskProgress& progress) {
  std::string note;
  int note_rank = 0;
  for (const TaskView& task : tasks) {
    // A task that is complete and to be restarted has a successor at once.
    const bool is_done = task.is_running() || task.state == "complete";
    const bool has_ended = task.observed >= kStepOfComplete;
    progress.slots.push_back({task.key, task.restart_count + (has_ended ? 1 : 0),
                              is_done ? "" : task.cause, task.is_unschedulable, task.is_unhealthy});
    if (task.has_obstacle) progress.obstacle = task.message;
    const int rank = !task.message.empty() ? 3 : !task.error.empty() ? 2 : 1;
    if (is_done || rank <= note_rank) continue;
    note_rank = rank;
    note = rank == 3 ? task.message : rank == 2 ? task.error : task.state;
  }
  if (!note.empty()) progress.summary += "; " + note;
}

// A task that has ended is replaced at once, unless the restart policy forbids it, or it was
// rejected during its restart delay. `total`: tasks that the service should have.
void detect_stall(const std::vector<TaskView>& tasks, uint64_t total, TaskProgress& progress) {
  if (progress.is_converged) return;
  if (total == 0) {
    progress.stall_reason =
        "no node can run the service; tasks start when a node meets its constraints";
    return;
  }
  const auto has_ended = [](const TaskView& task) { return task.observed >= kStepOfComplete; };
  const bool any_ended = std::ranges::any_of(tasks, has_ended);
  const bool all_final = std::ranges::all_of(tasks, [&](const TaskView& task) {
    return has_ended(task) || (!progress.is_job && task.is_running());
  });
  if (!any_ended || !all_final) return;
  progress.stall_reason = "its tasks were stopped, and have no successors";
  for (const TaskView& task : tasks) {
    if (!has_ended(task) || task.cause.empty()) continue;
    progress.stall_reason = task.cause;
    if (task.state != "complete") break;
  }
  progress.has_failed = true;
}

TaskProgress job_progress(const Json& tasks, const Json& nodes, uint64_t total, bool by_node) {
  std::set<std::string> completed;
  std::set<std::string> all;
  for (const Json& task : tasks) {
    const TaskView view = view_of(task, nodes, by_node);
    all.insert(view.key);
    if (view.state == "complete") completed.insert(view.key);
  }
  if (by_node) total = all.size();
  TaskProgress progress;
  progress.is_job = true;
  progress.lines.push_back(
      {"job progress", sum_text(completed.size(), total, "complete"), 0, false});
  // Only its tasks show on how many nodes a global job runs.
  progress.is_converged = completed.size() >= total && (!by_node || total > 0);
  const std::vector<TaskView> current = current_tasks(tasks, nodes, by_node);
  progress.summary = std::to_string(completed.size()) + "/" + std::to_string(total) + " complete";
  summarize_slots(current, progress);
  add_task_lines(current, total, by_node, progress.lines);
  detect_stall(current, total, progress);
  return progress;
}

// For a service without replicas. A script may copy its data next, so its programs must have ended.
TaskProgress stop_progress(const Json& tasks, const Json& nodes) {
  const std::set<std::string> live = live_nodes(nodes);
  const auto running = static_cast<uint64_t>(std::ranges::count_if(tasks, [&](const Json& task) {
    const std::string state = text_at(task, "/Status/State");
    return (state == "running" || state == "starting") && live.contains(text_at(task, "/NodeID"));
  }));
  TaskProgress progress;
  progress.lines.push_back({"overall progress", sum_text(running, 0, "tasks"), 0, false});
  progress.summary = std::to_string(running) + "/0 running";
  progress.is_converged = progress.is_idle = running == 0;
  return progress;
}

}  // namespace

std::string cause_of(const Json& task, const Json& nodes) {
  const std::string state = text_at(task, "/Status/State");
  std::string cause = text_at(task, "/Status/Err");
  if (cause.empty() && state == "complete") cause = "task: exited with code 0";
  if (cause.empty()) return cause;
  for (const Json& node : nodes) {
    const std::string hostname = text_at(node, "/Description/Hostname");
    if (!hostname.empty() && text_at(node, "/ID") == text_at(task, "/NodeID"))
      cause += " (on " + hostname + ")";
  }
  return cause;
}

TaskProgress measure_progress(const Json& service, const Json& tasks, const Json& nodes) {
  const Json& mode = value_at(service, "/Spec/Mode");
  const bool by_node = mode.contains("Global") || mode.contains("GlobalJob");
  if (mode.contains("ReplicatedJob") || mode.contains("GlobalJob")) {
    return job_progress(tasks, nodes,
                        static_cast<uint64_t>(number_at(mode, "/ReplicatedJob/TotalCompletions")),
                        by_node);
  }
  if (!by_node && number_at(mode, "/Replicated/Replicas") == 0) return stop_progress(tasks, nodes);
  const std::vector<TaskView> current = current_tasks(tasks, nodes, by_node);
  const auto running = static_cast<uint64_t>(std::ranges::count_if(current, &TaskView::is_running));
  // The control loop creates all tasks of a global service at once, so the existing ones are all.
  const auto total =
      by_node ? current.size() : static_cast<uint64_t>(number_at(mode, "/Replicated/Replicas"));
  const std::string update_state = text_at(service, "/UpdateStatus/State");
  const bool is_updating = update_state == "updating" || update_state == "rollback_started";
  const std::string prefix = update_state.starts_with("rollback") ? "rolling back update: " : "";
  TaskProgress progress;
  progress.lines.push_back(
      {"overall progress", prefix + sum_text(running, total, "tasks"), 0, false});
  add_task_lines(current, total, by_node, progress.lines);
  progress.summary = (prefix.empty() ? "" : "rollback: ") + std::to_string(running) + "/" +
                     std::to_string(total) + " running";
  summarize_slots(current, progress);
  // While a global service is updated node by node, all its tasks may run.
  progress.is_converged = running == total && (!by_node || (total > 0 && !is_updating));
  if (!is_updating) detect_stall(current, total, progress);
  return progress;
}

}  // namespace es::client
