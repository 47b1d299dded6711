#include "services/daemon/pressure/peak_monitor.h"

#include <algorithm>
#include <utility>

#include "core/model/restart_policy.h"
#include "core/orchestrator/peaks.h"

namespace es::daemon {

namespace {

constexpr Duration kPeakSampleInterval = minutes(1);
constexpr size_t kCountedJobRuns = 5;
constexpr size_t kMaxWatchedJobs = 64;

}  // namespace

void PeakMonitor::poll() {
  if (loop_.now() - sampled_at_ >= kPeakSampleInterval) sample();
}

void PeakMonitor::sample() {
  sampled_at_ = loop_.now();
  for (const agent::LocalTask* local : work_.running()) {
    const TaskId task = local->task.id;
    const ports::ContainerUse use = runtime_.use_of(task);
    meters_.try_emplace(task, sampled_at_, use)
        .first->second.add(sampled_at_, use, memory_.is_growing(task));
  }
}

void PeakMonitor::container_changed(TaskId task, const ports::ContainerEvent& event) {
  if (std::holds_alternative<ports::ContainerStarted>(event)) {
    meters_.insert_or_assign(task, agent::PeakMeter(loop_.now(), {}));
    return;
  }
  // A very short run may end before its start is reported.
  const auto known = meters_.extract(task);
  agent::PeakMeter meter = known.empty() ? agent::PeakMeter(loop_.now(), {}) : known.mapped();
  const auto* exit = std::get_if<ports::ContainerExited>(&event);
  const agent::LocalTask* const local = work_.find_running(task);
  // A run that was killed may have leaked, and one that has failed may have left its work undone.
  if (exit == nullptr || exit->exit_code != 0 || local == nullptr || !is_of_job(local->task))
    return;
  meter.finish(loop_.now(), exit->use);
  add_run(local->task, meter.peak(task));
}

void PeakMonitor::add_run(const Task& task, const wire::TaskPeak& peak) {
  JobRuns& job = jobs_[task.service_id];
  const uint64_t build = orchestrator::build_of(*task.spec);
  if (std::exchange(job.build, build) != build) job.runs.clear();
  if (job.runs.size() == kCountedJobRuns) job.runs.erase(job.runs.begin());
  job.runs.push_back(peak);
  job.ended_at = loop_.now();
  if (jobs_.size() > kMaxWatchedJobs)
    jobs_.erase(
        std::ranges::min_element(jobs_, {}, [](const auto& one) { return one.second.ended_at; }));
}

std::vector<wire::TaskPeak> PeakMonitor::peaks() {
  sample();
  std::vector<wire::TaskPeak> all;
  for (const auto& [service, job] : jobs_) {
    wire::TaskPeak& last = all.emplace_back(job.runs.back());
    for (const wire::TaskPeak& run : job.runs) {
      last.needed_bytes = std::max(last.needed_bytes, run.needed_bytes);
      last.cpu_nano = std::max(last.cpu_nano, run.cpu_nano);
    }
    // A whole run says as much as a task that has settled, and all counted runs as much as a week.
    last.observed_ns = (job.runs.size() == kCountedJobRuns ? kPeakWindow : kMinPeakObservation).ns;
  }
  for (const auto& [task, meter] : meters_) all.push_back(meter.peak(task));
  all.resize(std::min(all.size(), wire::kMaxTaskPeaks));
  return all;
}

}  // namespace es::daemon
