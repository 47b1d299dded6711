#include "services/daemon/log_format/log_merge.h"

#include <algorithm>
#include <utility>

namespace es::daemon::log_format {

void LogMerge::set_awaited(TaskId task, bool is_awaited) {
  if (is_awaited)
    awaited_.insert(task);
  else
    awaited_.erase(task);
}

void LogMerge::add(TaskId task, std::vector<wire::LogRecord> records) {
  for (wire::LogRecord& record : records) {
    bytes_ += sizeof record + record.text.size();
    queues_[task].push_back(std::move(record));
  }
}

std::optional<LogMerge::Next> LogMerge::pop() {
  const auto is_ready = [this](TaskId task) { return has_records(task); };
  if (queues_.empty() || !std::ranges::all_of(awaited_, is_ready)) return std::nullopt;
  auto queue = inside_line_ ? queues_.find(*inside_line_) : queues_.end();
  if (queue == queues_.end()) {
    queue = std::ranges::min_element(queues_, {},
                                     [](const auto& one) { return one.second.front().time.ns; });
  }
  Next next{queue->first, std::move(queue->second.front())};
  queue->second.pop_front();
  if (queue->second.empty()) queues_.erase(queue);
  bytes_ -= sizeof next.record + next.record.text.size();
  inside_line_ = next.record.complete ? std::nullopt : std::optional(next.task);
  return next;
}

}  // namespace es::daemon::log_format
