#include "services/daemon/logs/log_saver.h"

#include <algorithm>
#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/runtime/log_files.h"

namespace es::daemon {

namespace {

// One for each node, so that a node that hangs delays only its own logs. Bounds the connections.
constexpr size_t kMaxConcurrentFetches = 8;
// A manager that has just started does not have all tasks in its tables yet. Must be well above the
// time that it needs to catch up.
constexpr Duration kUnknownTaskGracePeriod = minutes(10);

uint64_t failures_of(const Task& task) {
  return task.status.restarts.local_count + (task.status.state == TaskState::kFailed ? 1 : 0);
}

// The agent does not write to the card when a task starts, so it cannot know for certain.
bool may_have_run(const agent::LocalTask& local) {
  if (is_terminal(local.status.state)) return !local.status.container.container_id.empty();
  return local.task.desired_state != TaskState::kReady;
}

}  // namespace

LogSaver::LogSaver(Ports ports)
    : ports_(std::move(ports)),
      fetch_timer_(ports_.loop, [this] { fetch_missing(); }),
      retry_timer_(ports_.loop,
                   [this] {
                     unreachable_.clear();
                     fetch_missing();
                   }),
      removal_timer_(ports_.loop, [this] { remove_unknown(); }) {}

void LogSaver::start(const std::vector<ports::AdoptedContainer>& containers) {
  for (const ports::AdoptedContainer& one : containers) {
    if (const auto* exit = std::get_if<ports::ContainerExited>(&one.last))
      container_exited(one.task, *exit);
  }
  for (const auto& [task, local] : ports_.node().agent().tasks()) {
    const std::string directory = ports_.directory(task);
    // If a container was adopted, there was no reboot.
    if (containers.empty() && may_have_run(local) && !os::exists(directory))
      static_cast<void>(runtime::discard_log(directory).ok());
  }
  node_statuses_changed();
}

void LogSaver::container_exited(TaskId task, const ports::ContainerExited& exit) {
  const auto& tasks = ports_.node().agent().tasks();
  const auto found = tasks.find(task);
  if (found == tasks.end()) return;
  const agent::LocalTask& local = found->second;
  const bool was_stopped = local.container == agent::ContainerPhase::kStopping ||
                           local.status.state == TaskState::kShutdown;
  if (!is_unhealthy(local.status) && (was_stopped || exit.exit_code == 0)) return;
  const Result<SavedLog> log = read_log_tail(ports_.directory(task));
  if (log.ok()) ports_.store.save(local.task.service_id, task, *log);
}

void LogSaver::table_changed(const state::Event& change) {
  const auto* task = std::get_if<state::Altered<Task>>(&change);
  if (task == nullptr) return;
  if (task->removed()) {
    copied_.erase(task->before->id);
    ports_.store.remove(task->before->id);
  } else if (failures_of(*task->after) > (task->before ? failures_of(*task->before) : 0)) {
    unreachable_.erase(task->after->node_id);
    fetch_timer_.after({});
  }
}

void LogSaver::node_statuses_changed() {
  unreachable_.clear();
  fetch_timer_.after({});
}

void LogSaver::fetch_missing() {
  if (!removal_timer_.armed() && !unknown_tasks().empty())
    removal_timer_.after(kUnknownTaskGracePeriod);
  const node::LocalNode& node = ports_.node();
  const state::Tables* tables = node.tables();
  if (tables == nullptr) return copied_.clear();
  std::erase_if(copied_, [&](const auto& one) { return !tables->task(one.first); });
  // The newest failure comes last, because the store prefers the log that it got last.
  std::vector<state::Ref<Task>> missing;
  for (const auto& [id, task] : tables->rows<Task>()) {
    const uint64_t failures = failures_of(*task);
    if (failures == 0 || task->node_id == node.membership().node) continue;
    // A log from an earlier daemon counts as that of the first failure.
    const auto copied = copied_.find(id);
    const uint64_t known = copied != copied_.end() ? copied->second : ports_.store.contains(id);
    if (known < failures && node.liveness(task->node_id) == NodeState::kReady)
      missing.push_back(task);
  }
  std::ranges::sort(missing, {}, [](const auto& task) { return task->status.timestamp.ns; });
  for (const state::Ref<Task>& task : missing) {
    if (fetching_.size() >= kMaxConcurrentFetches) return;
    if (!unreachable_.contains(task->node_id) && fetching_.insert(task->node_id).second)
      fetch(*task);
  }
}

void LogSaver::fetch(const Task& task) {
  wire::LogRequest request;
  request.task = task.id;
  request.saved_only = true;
  const auto on_batch = [this, alive = std::weak_ptr(alive_), tail = std::make_shared<LogTail>(),
                         id = task.id, from = task.node_id, service = task.service_id,
                         failures = failures_of(task)](wire::LogBatch batch) {
    if (alive.expired()) return;
    for (wire::LogRecord& record : batch.records) tail->add(std::move(record));
    if (!batch.end) return;
    fetching_.erase(from);
    fetch_timer_.after({});
    if (!batch.error.empty()) {
      unreachable_.insert(from);
      if (!retry_timer_.armed()) retry_timer_.after(backoff_.next());
      return;
    }
    if (unreachable_.empty()) backoff_.reset();
    copied_[id] = failures;
    const state::Tables* tables = ports_.node().tables();
    if (tables != nullptr && tables->task(id)) ports_.store.save(service, id, {tail->records()});
  };
  LogReceiver::open(ports_.relay, task.node_id, request, on_batch);
}

// Their removal was missed: this node was off, has received a snapshot, or was demoted.
std::vector<TaskId> LogSaver::unknown_tasks() const {
  const node::LocalNode& node = ports_.node();
  std::vector<TaskId> tasks = ports_.store.tasks();
  std::erase_if(tasks, [&](TaskId task) {
    return node.agent().tasks().contains(task) ||
           (node.tables() != nullptr && node.tables()->task(task));
  });
  return tasks;
}

void LogSaver::remove_unknown() {
  if (!ports_.node().leader()) return;
  for (const TaskId task : unknown_tasks()) ports_.store.remove(task);
}

}  // namespace es::daemon
