#include "services/daemon/member/readings_recorder.h"

#include <algorithm>
#include <utility>

namespace es::daemon {

namespace {

constexpr int32_t kUnknownValue = wire::ReadingsHistory::kUnknown;

int32_t used_permille(std::optional<int64_t> unused, std::optional<int64_t> total) {
  if (!unused || total.value_or(0) <= 0) return kUnknownValue;
  const double ratio = 1 - static_cast<double>(*unused) / static_cast<double>(*total);
  return static_cast<int32_t>(std::clamp(ratio, 0.0, 1.0) * 1'000);
}

void append_sample(std::vector<int32_t>& values, int32_t value) {
  if (values.size() == wire::kMaxSamples) values.erase(values.begin());
  values.push_back(value);
}

}  // namespace

ReadingsRecorder::ReadingsRecorder(loop::Loop& loop, std::function<wire::NodeReadings()> read)
    : loop_(loop), read_(std::move(read)), sampled_at_(loop.now() - wire::kSampleInterval) {
  timer_.after({});
}

wire::ReadingsHistory ReadingsRecorder::history() const {
  wire::ReadingsHistory copy = history_;
  copy.age_ns = (loop_.now() - sampled_at_).ns;
  return copy;
}

wire::DayPeaks ReadingsRecorder::peaks() const {
  const auto highest = [](const std::vector<int32_t>& values) -> std::optional<int64_t> {
    const auto found = std::ranges::max_element(values);
    if (found == values.end() || *found == kUnknownValue) return std::nullopt;
    return *found;
  };
  return {highest(history_.cpu_permille), highest(history_.memory_permille),
          highest(history_.disk_permille), highest(history_.temperature_decicelsius)};
}

void ReadingsRecorder::sample() {
  const wire::NodeReadings now = read_();
  const int64_t total_ns = now.cpu_total_ns.value_or(0) - cpu_total_ns_;
  std::optional<int64_t> idle_ns;
  if (cpu_busy_ns_ && now.cpu_busy_ns) idle_ns = total_ns - (*now.cpu_busy_ns - *cpu_busy_ns_);
  cpu_busy_ns_ = now.cpu_busy_ns;
  cpu_total_ns_ += total_ns;
  const std::optional<int64_t> temperature = now.board.temperature_millicelsius;
  append_sample(history_.cpu_permille, used_permille(idle_ns, total_ns));
  append_sample(history_.memory_permille,
                used_permille(now.memory_available_bytes, now.memory_total_bytes));
  append_sample(history_.disk_permille,
                used_permille(now.disk_available_bytes, now.disk_total_bytes));
  append_sample(history_.temperature_decicelsius,
                temperature ? static_cast<int32_t>(*temperature / 100) : kUnknownValue);
  sampled_at_ = sampled_at_ + wire::kSampleInterval;
  timer_.at(sampled_at_ + wire::kSampleInterval);
}

}  // namespace es::daemon
