#include "services/api/streams/log_follow.h"

#include <algorithm>

#include "core/identity/node_validation.h"

namespace es::api {

namespace {

// The size of one chunk of each source, together. These may still arrive after the client has
// become slow, and details make each line longer, so this must stay well below
// http::kMaxQueuedBytes.
constexpr uint64_t kMaxInFlightBytes = 256 << 10;
// Without `follow`; a client that follows needs all sources at once. With 4, each gets chunks of 64
// KiB, the most that a node sends.
constexpr size_t kMaxConcurrentSources = 4;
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

std::vector<state::Ref<Task>> tasks_of(const state::Tables* tables,
                                       const LogFollow::Subject& subject) {
  if (const auto* service = std::get_if<ServiceId>(&subject))
    return tables->tasks_of_service(*service);
  if (const auto* task = std::get_if<TaskId>(&subject)) return {tables->task(*task)};
  return {std::get<state::Ref<Task>>(subject)};
}

}  // namespace

LogFollow::LogFollow(CallPtr call, Subject subject, wire::LogRequest request,
                     logs::DockerFormat format, bool with_details)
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
  });
  call_->responder.on_drained([self] { self->pause(false); });
  for (auto& task : tasks_of(call_->cluster.tables(), subject_)) {
    if (has_started(*task)) waiting_.push_back(std::move(task));
  }
  if (request_.follow && !std::holds_alternative<state::Ref<Task>>(subject_)) {
    subscription_ =
        call_->cluster.watch([weak = weak_from_this()](const Notification& notification) {
          if (const auto follow = weak.lock()) follow->on_notification(notification);
        });
  }
  open_next();
}

bool LogFollow::is_wanted(const Task& task) const {
  const auto* service = std::get_if<ServiceId>(&subject_);
  return service != nullptr ? task.service_id == *service : task.id == std::get<TaskId>(subject_);
}

// True if another task can start whose log is part of this response.
bool LogFollow::awaits_more() const {
  const state::Tables* tables = call_->cluster.tables();  // null: this node is no longer a manager
  if (!subscription_ || request_.until.ns > 0 || tables == nullptr) return false;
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
  open_next();
}

void LogFollow::open_next() {
  if (is_starting_) return;  // a source ended while it was being opened; the loop below goes on
  is_starting_ = true;
  while (!waiting_.empty() && (request_.follow || sources_.size() < kMaxConcurrentSources)) {
    const state::Ref<Task> task = std::move(waiting_.front());
    waiting_.pop_front();
    open(*task);
  }
  is_starting_ = false;
  if (sources_.empty() && !awaits_more()) call_->responder.finish();
}

void LogFollow::open(const Task& task) {
  logs::DockerFormat format = format_;
  if (with_details_) {
    format.details = {{"com.docker.swarm.node.id", task.node_id.to_string()},
                      {"com.docker.swarm.service.id", task.service_id.to_string()},
                      {"com.docker.swarm.task.id", task.id.to_string()}};
  }
  wire::LogRequest request = request_;
  request.task = task.id;
  // Sources that are already open keep the size of their chunks. If 64 sources join one by one,
  // their chunks have 1 MB together.
  const size_t concurrent =
      request_.follow ? sources_.size() + waiting_.size() + 1 : kMaxConcurrentSources;
  request.chunk_bytes = kMaxInFlightBytes / std::max(kMaxConcurrentSources, concurrent);
  Source& source = sources_[task.id];
  source.retry.reset();
  if (source.newest.ns > 0) {
    request.tail = -1;
    request.since = source.newest + Duration{1};
  }
  const std::weak_ptr<LogFollow> weak = weak_from_this();
  auto stream = call_->cluster.fetch_logs(
      task.node_id, request, [weak, id = task.id, format](const wire::LogBatch& batch) {
        if (const auto self = weak.lock()) self->on_batch(id, format, batch);
      });
  // It may have ended while it was being opened.
  const auto it = sources_.find(task.id);
  if (it == sources_.end() || it->second.retry) return;
  it->second.stream = std::move(stream);
  if (is_paused_) it->second.stream->pause(true);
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
  if (task) return open(*task);
  sources_.erase(id);
  open_next();
}

void LogFollow::on_batch(TaskId task, const logs::DockerFormat& format,
                         const wire::LogBatch& batch) {
  const auto found = sources_.find(task);
  if (found == sources_.end()) return;
  Source& source = found->second;
  std::string frames;
  for (const wire::LogRecord& record : batch.records) frames += logs::docker_frame(record, format);
  if (!batch.records.empty()) {
    source.newest = batch.records.back().time;
    source.is_interrupted = false;
  }
  const bool continues = batch.end && !batch.error.empty() && may_continue(task);
  if (batch.end && !batch.error.empty() && !(continues && source.is_interrupted)) {
    // The text comes from another node, and is printed between the task's own lines.
    std::string reason = batch.error;
    identity::sanitize_text(reason);
    const std::string state = continues ? "interrupted" : "incomplete";
    const wire::LogRecord notice{call_->system.now(), true, true,
                                 "edgeswarm: the log is " + state + ": " + reason};
    frames += logs::docker_frame(notice, format);
  }
  if (continues) source.is_interrupted = true;
  call_->responder.write(frames);
  if (call_->responder.gone()) return;  // the client was too slow, and all sources are closed
  if (continues) {
    source.stream.reset();
    source.retry = call_->system.after(kReopenInterval, [weak = weak_from_this(), task] {
      if (const auto self = weak.lock()) self->reopen(task);
    });
  } else if (batch.end) {
    sources_.erase(found);
    open_next();
  } else if (call_->responder.queued_bytes() > http::kQueueHighWaterBytes) {
    pause(true);
  }
}

void LogFollow::pause(bool paused) {
  if (is_paused_ == paused) return;
  is_paused_ = paused;
  for (const auto& [task, source] : sources_) {
    if (source.stream) source.stream->pause(paused);
  }
}

}  // namespace es::api
