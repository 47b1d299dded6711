#include "services/daemon/pressure/wear_monitor.h"

#include <algorithm>
#include <utility>

#include "platform/linux/os/block_device.h"

namespace es::daemon {

namespace {

// The counters of the tasks are read only after the card has taken this much, so that an idle board
// stays idle. At the rate for which `status` warns, that is each poll.
constexpr int64_t kMinAttributedBytes = 1 << 20;

std::optional<int64_t> read_card_counter(const std::string& device) {
  const auto counters = os::read_block_counters("/sys/block/" + device + "/stat");
  if (!counters) return std::nullopt;
  return static_cast<int64_t>(counters->written_bytes);
}

}  // namespace

void WearMonitor::find_cards() {
  for (size_t i = 0; i < wire::kMaxCardReadings; ++i) {
    const std::string device = "mmcblk" + std::to_string(i);
    const auto bytes = read_card_counter(device);
    if (!bytes) continue;
    cards_.push_back({device, {device, loop_.now()}, *bytes});
    take_task_writes(cards_.back());  // adopted containers have written this before the count began
  }
}

agent::WriteHistory::BytesByTask WearMonitor::take_task_writes(WatchedCard& card) const {
  std::map<TaskId, int64_t> before = std::exchange(card.task_bytes, {});
  agent::WriteHistory::BytesByTask writers;
  for (const agent::LocalTask* local : work_.running()) {
    const TaskId task = local->task.id;
    const int64_t bytes = cgroups_.block_io(task.to_string(), card.device).written_bytes;
    card.task_bytes[task] = bytes;
    if (bytes > before[task]) writers[work_.name_of(task)] += bytes - before[task];
  }
  return writers;
}

void WearMonitor::poll() {
  if (!std::exchange(has_searched_, true)) find_cards();
  std::erase_if(reported_bytes_,
                [this](const auto& one) { return work_.find_running(one.first) == nullptr; });
  for (WatchedCard& card : cards_) {
    const int64_t bytes = read_card_counter(card.device).value_or(card.counted_bytes);
    card.counted_bytes = std::min(card.counted_bytes, bytes);  // a 32-bit kernel wraps at 2 TiB
    if (bytes - card.counted_bytes < kMinAttributedBytes) {
      card.history.add(loop_.now(), 0, {});
      continue;
    }
    card.history.add(loop_.now(), bytes - card.counted_bytes, take_task_writes(card));
    card.counted_bytes = bytes;
  }
}

void WearMonitor::container_changed(TaskId task) {
  reported_bytes_.erase(task);
  for (WatchedCard& card : cards_) card.task_bytes.erase(task);
}

int64_t WearMonitor::written_bytes(TaskId task) {
  int64_t& bytes = reported_bytes_[task];
  bytes = std::max(bytes, cgroups_.block_io(task.to_string()).written_bytes);
  return bytes;
}

void WearMonitor::add_readings(wire::NodeReadings& readings) const {
  for (const WatchedCard& card : cards_) {
    if (auto writes = card.history.readings()) readings.card_writes.push_back(std::move(*writes));
  }
}

}  // namespace es::daemon
