#include "services/daemon/api/streams/log_follow.h"

#include <algorithm>
#include <utility>

#include "core/identity/node_validation.h"
#include "core/model/log_driver.h"
#include "core/orchestrator/releases/history.h"

namespace es::daemon::api {

namespace {

// The size of one chunk of each source, together. These wait in memory until it is their turn.
constexpr uint64_t kMaxInFlightBytes = 256 << 10;
// Without `follow`; a client that follows needs all sources at once. Further tasks wait until
// others have ended, so their lines may come later than their time says. A short log arrives in one
// batch, and counts only for the bytes.
constexpr size_t kMaxMergedStreams = 64;
constexpr size_t kMaxMergedBytes = 4 << 20;
// With `follow`: how long the lines of the others wait for a silent source. Above a connection's
// setup on a slow link.
constexpr Duration kMergeTimeout = seconds(2);
// Of one write to the client. Must stay well below http::kMaxQueuedBytes.
constexpr size_t kMaxWriteBytes = 64 << 10;
// Between attempts to reopen an interrupted source. No lines are lost meanwhile, only delayed.
constexpr Duration kReopenInterval = seconds(2);

// Before a task starts, its node has no log of it, and may not know the task.
bool has_started(const Task& task) {
  return !task.node_id.empty() && task.status.state >= TaskState::kStarting;
}

bool starts(const state::Altered<Task>& change) {
  return change.after && has_started(*change.after) &&
         !(change.before && has_started(*change.before));
}

bool keeps_output(const Task& task) {
  return !task.spec->log_driver || task.spec->log_driver->name != kNoLog;
}

std::vector<state::Ref<Task>> tasks_of(const state::Tables* tables,
                                       const LogFollow::Subject& subject) {
  if (const auto* stack = std::get_if<LogFollow::Stack>(&subject)) {
    std::vector<state::Ref<Task>> tasks;
    for (const state::Ref<Service>& service : stack->services(*tables)) {
      for (const state::Ref<Task>& task : tables->tasks_of_service(service->id)) {
        if (keeps_output(*task)) tasks.push_back(task);
      }
    }
    return tasks;
  }
  if (const auto* service = std::get_if<ServiceId>(&subject))
    return tables->tasks_of_service(*service);
  if (const auto* task = std::get_if<TaskId>(&subject)) return {tables->task(*task)};
  return {std::get<state::Ref<Task>>(subject)};
}

}  // namespace

std::vector<state::Ref<Service>> LogFollow::Stack::services(const state::Tables& tables) const {
  return orchestrator::services_of(state::Draft(tables), name);
}

LogFollow::LogFollow(CallPtr call, Subject subject, wire::LogRequest request,
                     log_format::DockerFormat format, bool with_details)
    : call_(std::move(call)),
      subject_(std::move(subject)),
      request_(request),
      format_(std::move(format)),
      with_details_(with_details) {}

void LogFollow::start() {
  const char* type = format_.framed ? "application/vnd.docker.multiplexed-stream"
                                    : "application/vnd.docker.raw-stream";
  const auto self = shared_from_this();  // the response's callbacks own it until the response ends
  call_->responder.start(call_->request.wants_upgrade ? 101 : 200, {{"Content-Type", type}});
  call_->responder.on_gone([self] {
    self->subscription_.reset();
    self->waiting_.clear();
    self->sources_.clear();
    self->merge_ = {};
    self->merge_timer_.reset();
  });
  call_->responder.on_drained([self] {
    if (std::exchange(self->is_paused_, false)) self->advance();
  });
  for (auto& task : tasks_of(call_->cluster.tables(), subject_)) {
    if (!has_started(*task)) continue;
    if (request_.follow) merge_.set_awaited(task->id, true);
    waiting_.push_back(std::move(task));
  }
  if (request_.follow && !std::holds_alternative<state::Ref<Task>>(subject_)) {
    subscription_ =
        call_->cluster.watch([weak = weak_from_this()](const Notification& notification) {
          if (const auto follow = weak.lock()) follow->on_notification(notification);
        });
  }
  advance();
  limit_waiting();
}

bool LogFollow::is_wanted(const Task& task) const {
  if (const auto* stack = std::get_if<Stack>(&subject_)) {
    const state::Tables* tables = call_->cluster.tables();
    return tables != nullptr && keeps_output(task) &&
           std::ranges::count(stack->services(*tables), task.service_id, &Service::id) > 0;
  }
  const auto* service = std::get_if<ServiceId>(&subject_);
  return service != nullptr ? task.service_id == *service : task.id == std::get<TaskId>(subject_);
}

// True if another task can start whose log is part of this response.
bool LogFollow::awaits_more() const {
  const state::Tables* tables = call_->cluster.tables();  // null: this node is no longer a manager
  if (!subscription_ || request_.until.ns > 0 || tables == nullptr) return false;
  if (const auto* stack = std::get_if<Stack>(&subject_)) return !stack->services(*tables).empty();
  if (const auto* service = std::get_if<ServiceId>(&subject_))
    return tables->service(*service) != nullptr;
  const auto task = tables->task(std::get<TaskId>(subject_));
  return task && !has_started(*task);
}

void LogFollow::on_notification(const Notification& notification) {
  const auto* event = std::get_if<state::Event>(&notification);
  const auto* change = event == nullptr ? nullptr : std::get_if<state::Altered<Task>>(event);
  if (change != nullptr && starts(*change) && is_wanted(*change->after)) {
    request_.tail = -1;  // show a new task's log from its first line
    waiting_.push_back(change->after);
  }
  advance();
}

// Opening, pausing and writing can all call back. Such a call only asks for another round.
void LogFollow::advance() {
  const auto self = shared_from_this();  // the end of the response releases the other owners
  needs_round_ = true;
  if (std::exchange(is_advancing_, true)) return;
  while (std::exchange(needs_round_, false) && !call_->responder.gone()) {
    open_waiting();
    write_merged();
    update_sources();
  }
  is_advancing_ = false;
  if (call_->responder.gone()) return;  // the client was too slow, and all sources are closed
  if (sources_.empty() && waiting_.empty() && !awaits_more()) call_->responder.finish();
}

void LogFollow::open_waiting() {
  const auto is_open = [](const auto& source) { return !source.second.has_ended; };
  while (!waiting_.empty()) {
    const auto streams = static_cast<size_t>(std::ranges::count_if(sources_, is_open));
    if (!request_.follow && (streams >= kMaxMergedStreams || merge_.bytes() >= kMaxMergedBytes))
      return;
    const state::Ref<Task> task = std::move(waiting_.front());
    waiting_.pop_front();
    open(*task);
  }
}

void LogFollow::write_merged() {
  while (!is_paused_) {
    std::string frames;
    while (frames.size() < kMaxWriteBytes) {
      const auto next = merge_.pop();
      if (!next) break;
      frames += log_format::docker_frame(next->record, sources_.at(next->task).format);
    }
    if (frames.empty()) return;
    call_->responder.write(frames);
    if (call_->responder.gone()) return;
    is_paused_ = call_->responder.queued_bytes() > http::kQueueHighWaterBytes;
  }
}

// A source sends its next batch when the previous one was written.
void LogFollow::update_sources() {
  for (auto one = sources_.begin(); one != sources_.end();) {
    Source& source = one->second;
    const bool has_records = merge_.has_records(one->first);
    if (source.has_ended && !has_records) {
      one = sources_.erase(one);
      needs_round_ = true;
      continue;
    }
    if (source.stream && !source.has_ended) source.stream->pause(has_records);
    ++one;
  }
}

// A node that is slow or silent must not hold back the lines of the other nodes for long.
void LogFollow::limit_waiting() {
  if (!request_.follow || !merge_.awaits_any()) return;
  merge_timer_ = call_->system.after(kMergeTimeout, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    for (const auto& [task, source] : self->sources_) {
      if (!self->merge_.has_records(task)) self->merge_.set_awaited(task, false);
    }
    self->advance();
    self->limit_waiting();
  });
}

void LogFollow::open(const Task& task) {
  log_format::DockerFormat format = format_;
  if (with_details_) {
    format.details = {{"com.docker.swarm.node.id", task.node_id.to_string()},
                      {"com.docker.swarm.service.id", task.service_id.to_string()},
                      {"com.docker.swarm.task.id", task.id.to_string()}};
  }
  wire::LogRequest request = request_;
  request.task = task.id;
  // Sources that are already open keep the size of their chunks. If 64 sources join one by one,
  // their chunks have 1 MB together.
  request.chunk_bytes = kMaxInFlightBytes / (sources_.size() + waiting_.size() + 1);
  if (!request_.follow) merge_.set_awaited(task.id, true);
  Source& source = sources_[task.id];
  source.format = std::move(format);
  source.retry.reset();
  if (source.newest.ns > 0) {
    request.tail = -1;
    request.since = source.newest + Duration{1};
  }
  const std::weak_ptr<LogFollow> weak = weak_from_this();
  auto stream =
      call_->cluster.fetch_logs(task.node_id, request, [weak, id = task.id](wire::LogBatch batch) {
        if (const auto self = weak.lock()) self->on_batch(id, std::move(batch));
      });
  // It may have been interrupted while it was being opened.
  if (!source.retry) source.stream = std::move(stream);
}

// Its node may have been unreachable only for a moment.
bool LogFollow::may_continue(TaskId id) const {
  const state::Tables* tables = call_->cluster.tables();
  if (!request_.follow || tables == nullptr) return false;
  const auto task = tables->task(id);
  return task && !is_terminal(task->status.state);
}

void LogFollow::reopen(TaskId id) {
  const state::Tables* tables = call_->cluster.tables();
  const auto task = tables == nullptr ? nullptr : tables->task(id);
  if (task)
    waiting_.push_back(task);
  else
    sources_.at(id).has_ended = true;
  advance();
}

void LogFollow::on_batch(TaskId task, wire::LogBatch batch) {
  const auto found = sources_.find(task);
  if (found == sources_.end()) return;
  Source& source = found->second;
  if (!batch.records.empty()) {
    source.newest = batch.records.back().time;
    source.is_interrupted = false;
  }
  const bool continues = batch.end && !batch.error.empty() && may_continue(task);
  if (batch.end && !batch.error.empty() && !(continues && source.is_interrupted)) {
    // The text comes from another node, and is printed between the task's own lines.
    identity::sanitize_text(batch.error);
    const std::string state = continues ? "interrupted" : "incomplete";
    batch.records.push_back(
        {call_->system.now(), true, true, "edgeswarm: the log is " + state + ": " + batch.error});
  }
  merge_.add(task, std::move(batch.records));
  if (batch.end || batch.is_caught_up) merge_.set_awaited(task, false);
  source.has_ended = batch.end && !continues;
  if (continues) {
    source.is_interrupted = true;
    source.stream.reset();
    source.retry = call_->system.after(kReopenInterval, [weak = weak_from_this(), task] {
      if (const auto self = weak.lock()) self->reopen(task);
    });
  }
  advance();
}

}  // namespace es::daemon::api
