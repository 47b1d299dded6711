#include "services/daemon/pressure/saturation_monitor.h"

#include <utility>

namespace es::daemon {

namespace {

constexpr int64_t kSaturatedPercent = 90;  // of the time between two polls
// With this share of discards, the disk is being trimmed. That ends by itself, and needs no warning.
constexpr int64_t kTrimmingPercent = 50;

}  // namespace

void SaturationMonitor::poll(uint64_t device) {
  if (std::exchange(device_, device) != device) {
    counters_file_ = os::block_counters_file(directory_);
    counters_.reset();
  }
  const auto before = std::exchange(counters_, os::read_block_counters(counters_file_));
  const Instant began_at = std::exchange(polled_at_, loop_.now());
  const auto reaches = [&](uint64_t os::BlockCounters::* time_ms, int64_t percent) {
    const int64_t spent_ms = static_cast<uint32_t>((*counters_).*time_ms - (*before).*time_ms);
    return spent_ms * 100 >= (polled_at_ - began_at).ms() * percent;
  };
  const bool is_saturated = before && counters_ &&
                            reaches(&os::BlockCounters::busy_ms, kSaturatedPercent) &&
                            !reaches(&os::BlockCounters::discard_ms, kTrimmingPercent);
  if (is_saturated && saturated_since_ == kNever) written_before_bytes_ = written_bytes();
  saturated_since_ = is_saturated ? earlier(saturated_since_, began_at) : kNever;
}

std::map<TaskId, int64_t> SaturationMonitor::written_bytes() const {
  std::map<TaskId, int64_t> all;
  for (const agent::LocalTask* local : work_.running())
    all[local->task.id] = cgroups_.block_io(local->task.id.to_string()).written_bytes;
  return all;
}

void SaturationMonitor::add_readings(wire::DiskReadings& disk) const {
  if (saturated_since_ == kNever) return;
  disk.saturated_ns = (polled_at_ - saturated_since_).ns;
  for (auto [task, bytes] : written_bytes()) {
    if (const auto before = written_before_bytes_.find(task); before != written_before_bytes_.end())
      bytes -= before->second;
    if (bytes <= disk.writer_bytes) continue;
    disk.writer = work_.name_of(task);
    disk.writer_bytes = bytes;
  }
}

}  // namespace es::daemon
