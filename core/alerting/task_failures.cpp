#include "core/alerting/task_failures.h"

#include <algorithm>
#include <map>

#include "core/model/restart_policy.h"

namespace es::alerting {

namespace {

using wire::ProblemRecord;

constexpr Duration kMaxFailureGap = hours(1);

bool has_failed(const Task& task) {
  const TaskState state = task.status.state;
  return (state == TaskState::kFailed || state == TaskState::kRejected) &&
         !has_failed_in_outage(task.status);
}

// The other tasks belong to `stack run`, or fetch the images of a release. Both report for themselves.
bool is_of_service(const Task& task, const state::Tables& tables) {
  return tables.service(task.service_id) && !is_one_off(*task.spec);
}

// Returns true if a failed task leaves the tables in the change that creates its successor.
bool keeps_no_history(const Task& task, const state::Tables& tables) {
  const auto cluster = tables.cluster();
  return cluster && (cluster->spec.task_history == 0 || cluster->spec.task_history == 1) &&
         task.spec->restart.max_attempts == 0;
}

bool is_failure_of(const ProblemRecord& record, const std::string& service) {
  return record.kind == kTaskFailureKind && record.name == service && record.ended_at;
}

// Returns " on pi-2: non-zero exit (3)".
std::string failure_detail(const Task& task, const state::Tables& tables, std::string_view error) {
  constexpr std::string_view kPrefix = "task: ";
  if (error.starts_with(kPrefix)) error.remove_prefix(kPrefix.size());
  const auto node = tables.node(task.node_id);
  return (node ? " on " + node->description.hostname : "") + ": " + std::string(error);
}

ProblemRecord failure_event(const Task& task, WallTime at, const std::string& detail) {
  return {.kind = kTaskFailureKind,
          .object = "service",
          .name = task.service_name,
          .cause = "a task has failed" + detail,
          .command = "edgeswarm service logs --tail 20 " + task.service_name,
          .began_at = at,
          .ended_at = at};
}

}  // namespace

std::optional<ProblemRecord> failure_of(const state::Altered<Task>& change,
                                        const state::Tables& tables) {
  if (change.removed() || !is_of_service(*change.after, tables)) return std::nullopt;
  const Task& task = *change.after;
  const Restarts& restarts = task.status.restarts;
  if (change.created()) {
    if (restarts.failure_streak == 0 || !keeps_no_history(task, tables)) return std::nullopt;
    return failure_event(task, change.at, "; a --task-history-limit of 2 would keep the cause");
  }
  const TaskStatus& before = change.before->status;
  const bool has_ended = has_failed(task) && !is_terminal(before.state);
  uint64_t count = has_ended ? 1 : 0;
  if (restarts.local_count > before.restarts.local_count && !restarts.last_error.empty())
    count += restarts.local_count - before.restarts.local_count;
  if (count == 0) return std::nullopt;
  const std::string error =
      has_ended ? task.status.err : restarts.last_error + ", while the node had no leader";
  ProblemRecord event = failure_event(task, change.at, failure_detail(task, tables, error));
  event.repeats = count - 1;
  return event;
}

void count_failure(std::vector<ProblemRecord>& records, ProblemRecord failure) {
  const WallTime at = failure.began_at;
  const auto series = std::ranges::find_if(records, [&](const ProblemRecord& one) {
    return one.kind == failure.kind && one.name == failure.name && one.ended_at &&
           one.began_at <= at && at - *one.ended_at <= kMaxFailureGap;
  });
  if (series == records.end()) return records.push_back(std::move(failure));
  if (at < *series->ended_at) return;
  series->cause = std::move(failure.cause);
  series->ended_at = at;
  series->repeats += failure.repeats + 1;
}

std::vector<ProblemRecord> with_stored_failures(const wire::ProblemHistory& history,
                                                const state::Tables& tables) {
  std::multimap<WallTime, const Task*> missing;
  for (const auto& row : tables.rows<Task>()) {
    const Task& task = *row.second;
    if (!has_failed(task) || !is_of_service(task, tables)) continue;
    // The row may have changed again since the failure, which lies between these two times.
    const bool is_recorded = std::ranges::any_of(history.records, [&](const ProblemRecord& one) {
      return is_failure_of(one, task.service_name) && *one.ended_at > task.meta.created_at &&
             one.began_at <= task.meta.updated_at;
    });
    if (!is_recorded) missing.emplace(task.meta.updated_at, &task);
    if (missing.size() > wire::kMaxProblemRecords) missing.erase(missing.begin());
  }
  std::vector<ProblemRecord> records = history.records;
  for (const auto& [at, task] : missing)
    count_failure(records,
                  failure_event(*task, at, failure_detail(*task, tables, task->status.err)));
  std::ranges::sort(records, {}, [](const auto& one) { return std::pair(one.began_at, one.id); });
  return records;
}

}  // namespace es::alerting
