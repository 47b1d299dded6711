#include "core/agent/write_history.h"

#include <algorithm>
#include <utility>

namespace es::agent {

namespace {

constexpr size_t kHoursOfDay = 24;
constexpr size_t kMaxCurrentWriters = 256;
constexpr size_t kMaxPastWriters = 8;  // of each hour

void keep_largest_writers(WriteHistory::BytesByTask& writers, size_t count) {
  while (writers.size() > count)
    writers.erase(
        std::ranges::min_element(writers, {}, [](const auto& one) { return one.second; }));
}

}  // namespace

void WriteHistory::add(Instant now, int64_t bytes, const BytesByTask& writers) {
  current_.bytes += bytes;
  for (const auto& [task, written_bytes] : writers) current_.writers[task] += written_bytes;
  keep_largest_writers(current_.writers, kMaxCurrentWriters);
  for (; now >= hour_ends_at_; hour_ends_at_ = hour_ends_at_ + hours(1)) {
    keep_largest_writers(current_.writers, kMaxPastWriters);
    past_.push_back(std::exchange(current_, Hour()));
    if (past_.size() > 2 * kHoursOfDay) past_.pop_front();
  }
}

std::optional<wire::CardWrites> WriteHistory::readings() const {
  if (past_.size() < 2 * kHoursOfDay) return std::nullopt;
  wire::CardWrites card{device_};
  BytesByTask writers;
  for (size_t hour = 0; hour < past_.size(); ++hour) {
    (hour < kHoursOfDay ? card.previous_day_bytes : card.last_day_bytes) += past_[hour].bytes;
    for (const auto& [task, bytes] : past_[hour].writers) writers[task] += bytes;
  }
  for (const auto& [task, bytes] : writers) {
    if (bytes <= card.writer_bytes) continue;
    card.writer = task;
    card.writer_bytes = bytes;
  }
  return card;
}

}  // namespace es::agent
