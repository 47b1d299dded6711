#include "core/agent/peak_meter.h"

#include <algorithm>

#include "core/model/service_peak.h"

namespace es::agent {

namespace {

constexpr Duration kBusySpan = minutes(1);

}  // namespace

PeakMeter::PeakMeter(Instant now, const ports::ContainerUse& use)
    : began_at_(now),
      sampled_at_(now),
      window_began_at_(now),
      minute_began_at_(now),
      minute_cpu_ns_(use.cpu_ns),
      last_(use) {}

void PeakMeter::add(Instant now, const ports::ContainerUse& use, bool is_growing) {
  if (now - window_began_at_ >= kPeakWindow) {
    windows_ = {Window(), windows_[0]};
    window_began_at_ = now;
  }
  Window& window = windows_[0];
  window.memory_bytes = std::max(window.memory_bytes, use.used_bytes);
  // The kernel's own peak shows a burst between two samples, but it includes the cache.
  if (use.max_charged_bytes > last_.max_charged_bytes) {
    const int64_t cached_bytes = std::max(use.cached_bytes, last_.cached_bytes);
    window.memory_bytes = std::max(window.memory_bytes, use.max_charged_bytes - cached_bytes);
  }
  if (!is_growing) window.needed_bytes = window.memory_bytes;
  if (now - minute_began_at_ >= kBusySpan) close_minute(now, use.cpu_ns);
  sampled_at_ = now;
  last_ = use;
}

void PeakMeter::finish(Instant now, const ports::ContainerUse& use) {
  add(now, use, false);
  close_minute(now, use.cpu_ns);
}

void PeakMeter::close_minute(Instant now, int64_t cpu_ns) {
  const int64_t span_ms = std::max(now - minute_began_at_, kBusySpan).ms();
  windows_[0].cpu_nano =
      std::max(windows_[0].cpu_nano, (cpu_ns - minute_cpu_ns_) / span_ms * 1'000);
  minute_began_at_ = now;
  minute_cpu_ns_ = cpu_ns;
}

wire::TaskPeak PeakMeter::peak(TaskId task) const {
  const auto& [current, previous] = windows_;
  return {task, std::max(current.memory_bytes, previous.memory_bytes),
          std::max(current.needed_bytes, previous.needed_bytes),
          std::max(current.cpu_nano, previous.cpu_nano), (sampled_at_ - began_at_).ns};
}

}  // namespace es::agent
