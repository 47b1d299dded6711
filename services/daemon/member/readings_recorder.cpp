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

void raise_last(std::vector<int32_t>& values, int64_t value) {
  values.back() = static_cast<int32_t>(std::clamp<int64_t>(value, values.back(), INT32_MAX));
}

// A service is forgotten a day after its last task on this node.
void begin_interval(std::vector<wire::ServiceSamples>& services) {
  std::erase_if(services, [](const wire::ServiceSamples& one) {
    return one.memory_kib.size() == wire::kMaxServiceSamples &&
           std::ranges::max(one.memory_kib) == 0;
  });
  for (wire::ServiceSamples& one : services) {
    for (std::vector<int32_t>* values : {&one.memory_kib, &one.cpu_millicores}) {
      if (values->size() == wire::kMaxServiceSamples) values->erase(values->begin());
      values->reserve(values->size() + 1);
      values->push_back(0);
    }
  }
}

}  // namespace

ReadingsRecorder::ReadingsRecorder(loop::Loop& loop, std::function<wire::NodeReadings()> read,
                                   ReadTasks read_tasks)
    : loop_(loop),
      read_(std::move(read)),
      read_tasks_(std::move(read_tasks)),
      sampled_at_(loop.now() - wire::kSampleInterval) {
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

void ReadingsRecorder::sample_services() {
  constexpr uint32_t kMinutesOfSample = wire::kServiceSampleInterval.ns / wire::kSampleInterval.ns;
  std::vector<wire::ServiceSamples>& services = history_.services;
  history_.last_service_minutes = history_.last_service_minutes % kMinutesOfSample + 1;
  if (history_.last_service_minutes == 1) begin_interval(services);
  const std::map<TaskId, TaskUse> before = std::exchange(tasks_, read_tasks_());
  std::map<std::string, TaskUse> sums;
  for (const auto& [id, task] : tasks_) {
    // A task that an earlier daemon has started has used its time before the first sample.
    const int64_t earlier_ns = before.contains(id)                 ? before.at(id).cpu_ns
                               : history_.cpu_permille.size() == 1 ? task.cpu_ns
                                                                   : 0;
    sums[task.service].cpu_ns += std::max<int64_t>(task.cpu_ns - earlier_ns, 0);
    sums[task.service].memory_bytes += task.memory_bytes;
  }
  for (const auto& [name, sum] : sums) {
    auto samples = std::ranges::find(services, name, &wire::ServiceSamples::service);
    if (samples == services.end() && services.size() >= wire::kMaxSampledServices) continue;
    if (samples == services.end()) samples = services.insert(services.end(), {name, {0}, {0}});
    raise_last(samples->memory_kib, sum.memory_bytes / 1'024);
    raise_last(samples->cpu_millicores, sum.cpu_ns / (wire::kSampleInterval.ns / 1'000));
  }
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
  sample_services();
  sampled_at_ = sampled_at_ + wire::kSampleInterval;
  timer_.at(sampled_at_ + wire::kSampleInterval);
}

}  // namespace es::daemon
