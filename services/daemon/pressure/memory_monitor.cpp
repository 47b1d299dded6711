#include "services/daemon/pressure/memory_monitor.h"

#include <algorithm>
#include <array>

#include "core/base/text.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/cgroup/pressure.h"

namespace es::daemon {

namespace {

// A page cache at the ceiling causes events all the time, so checks have this distance.
constexpr Duration kMemoryCheckInterval = milliseconds(100);
// Reclaim may lag behind for a moment. After this time, it has failed.
constexpr Duration kReclaimTimeout = milliseconds(500);
constexpr int64_t kCeilingToleranceBytes = 1 << 20;
// How long a task that was killed may take to free its memory, before the next one is chosen.
constexpr Duration kEvictionTimeout = seconds(5);
// Programs differ in how long they need to reach their working size.
constexpr std::array kSampleAges{seconds(2), seconds(15), minutes(5)};
// A task is growing for this long after its peak has risen by a step. The step is above the noise
// from pages that are in memory and in swap at once.
constexpr Duration kGrowthTtl = seconds(10);
constexpr int64_t kGrowthStepBytes = 4 << 20;

std::string mebibytes_text(int64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; }

// Returns the compressed size of all pages in swap on zram: the second number of a device's mm_stat
// (Linux: Documentation/admin-guide/blockdev/zram.rst). Other zram devices hold file systems.
int64_t read_compressed_bytes() {
  const board::Machine machine;
  const std::string swaps = machine.text("/proc/swaps");
  int64_t sum = 0;
  for (const std::string_view line : split_nonempty(swaps, '\n')) {
    if (!line.starts_with("/dev/zram")) continue;
    const std::string name(cut_at(line, ' ').first.substr(sizeof "/dev"));
    const std::string sizes = machine.text("/sys/block/" + name + "/mm_stat");
    sum += leading_number<int64_t>(trimmed(cut_at(sizes, ' ').second));
  }
  return sum;
}

}  // namespace

MemoryMonitor::MemoryMonitor(loop::Loop& loop, const cgroup::Tree& cgroups, LocalWork& work)
    : loop_(loop),
      cgroups_(cgroups),
      work_(work),
      check_timer_(loop, [this] { check(); }),
      sample_timer_(loop, [this] { take_samples(); }) {
  if (!cgroups_.host().has("memory")) return;
  if (os::FileHandle trigger = cgroup::open_memory_trigger())
    trigger_.emplace(loop, std::move(trigger), [this] { wake(); }, UV_PRIORITIZED);
  sample_timer_.after({});  // for the adopted containers
}

MemoryMonitor::~MemoryMonitor() { cgroups_.set_memory_ceiling(0); }

void MemoryMonitor::container_changed(TaskId task, const ports::ContainerEvent& event) {
  if (!cgroups_.host().has("memory")) return;
  if (const auto* exit = std::get_if<ports::ContainerExited>(&event); exit && exit->oom_killed)
    record_kills(task, 1);
  histories_.erase(task);
  sample_timer_.after({});
}

void MemoryMonitor::take_samples() {
  const Instant now = loop_.now();
  Instant next = kNever;
  for (const agent::LocalTask* local : work_.running()) {
    History& history = histories_.try_emplace(local->task.id, History{now}).first->second;
    std::vector<int64_t>& samples = history.samples_bytes;
    const auto due = [&] {
      return samples.size() < kSampleAges.size() ? history.started_at + kSampleAges[samples.size()]
                                                 : kNever;
    };
    if (now >= due()) {
      const cgroup::Memory memory = cgroups_.memory(local->task.id.to_string());
      samples.push_back(memory.used_bytes + memory.swapped_bytes);
    }
    next = earlier(next, due());
  }
  sample_timer_.at(next);
  wake();  // the reservations may have changed
}

// The first check is at once. While events keep coming, the others follow at their interval.
void MemoryMonitor::wake() {
  events_.reset();
  if (!std::exchange(is_woken_, true) && !is_checking_) check_timer_.after({});
}

agent::BoardMemory MemoryMonitor::read_board() const {
  const std::string text = board::Machine().text("/proc/meminfo");
  const auto bytes = [&](std::string_view key) {
    return 1'024 * board::first_number(board::value_of(text, key)).value_or(0);
  };
  // The kernel counts the entries of a tmpfs as reclaimable, although it can never drop them.
  const int64_t unreclaimable_bytes = bytes("SReclaimable") / 2;
  // The kernel's own allocations cannot use the CMA area, so it kills while that is still free. A
  // part of the margin may lie there, because heaps and caches drain both areas equally.
  const int64_t unusable_bytes =
      std::max<int64_t>(bytes("CmaFree") - agent::system_margin_bytes(bytes("MemTotal")) / 2, 0);
  const int64_t available_bytes = bytes("MemAvailable") - unreclaimable_bytes - unusable_bytes;
  const int64_t used_swap_bytes = bytes("SwapTotal") - bytes("SwapFree");
  const wire::Pressure pressure = cgroup::read_pressure("memory").value_or(wire::Pressure());
  return {.total_bytes = bytes("MemTotal"),
          .available_bytes = std::max<int64_t>(available_bytes, 0),
          .free_swap_bytes = bytes("SwapFree"),
          .stall_percent = pressure.full_percent,
          .lasting_stall_percent = pressure.lasting_percent,
          .used_swap_bytes = used_swap_bytes,
          .compressed_bytes = used_swap_bytes > 0 ? read_compressed_bytes() : 0};
}

std::vector<agent::TaskMemory> MemoryMonitor::read_tasks() {
  std::vector<agent::TaskMemory> all;
  for (const agent::LocalTask* local : work_.running()) {
    const TaskId id = local->task.id;
    const cgroup::Memory memory = cgroups_.memory(id.to_string());
    agent::TaskMemory& task = all.emplace_back(
        agent::TaskMemory{id, local->task.spec->resources.reservations.memory_bytes,
                          memory.used_bytes + memory.swapped_bytes, memory.cached_bytes});
    task.swapped_bytes = memory.swapped_bytes;
    task.swappable_bytes = memory.swappable_bytes;
    record_kills(id, memory.oom_kills);
    History& history = histories_.try_emplace(id, History{loop_.now()}).first->second;
    if (task.used_bytes >= history.peak_bytes + kGrowthStepBytes) {
      history.peak_bytes = task.used_bytes;
      history.peak_at = loop_.now();
    }
    task.is_growing = history.peak_bytes > 0 && loop_.now() < history.peak_at + kGrowthTtl;
    // A sample that is too recent would hide the growth.
    for (size_t i = 0; i < history.samples_bytes.size(); ++i) {
      if (loop_.now() >= history.started_at + kSampleAges[i] * 2)
        task.baseline_bytes = history.samples_bytes[i];
    }
  }
  return all;
}

void MemoryMonitor::record_kills(TaskId task, int64_t count) {
  History& history = histories_.try_emplace(task, History{loop_.now()}).first->second;
  const agent::LocalTask* const local = work_.find_running(task);
  if (count <= history.oom_kills || local == nullptr) return;
  history.oom_kills = count;
  const int64_t limit_bytes = local->task.spec->resources.limits.memory_bytes;
  work_.record(wire::IncidentKind::kOomKill, task,
               limit_bytes == 0
                   ? "the board had no memory left"
                   : "it ran out of memory, with a limit of " + mebibytes_text(limit_bytes));
}

void MemoryMonitor::check() {
  const Instant now = loop_.now();
  if (os::FileHandle file = cgroups_.open_memory_events())  // first, so that no event is missed
    events_.emplace(loop_, std::move(file), [this] { wake(); }, UV_PRIORITIZED);
  agent::BoardMemory board = read_board();
  const cgroup::Memory all = cgroups_.memory("");
  int64_t reserved_bytes = 0;
  for (const agent::LocalTask* local : work_.running())
    reserved_bytes += local->task.spec->resources.reservations.memory_bytes;

  const bool is_over =
      ceiling_bytes_ != 0 && all.charged_bytes > ceiling_bytes_ + kCeilingToleranceBytes;
  over_since_ = is_over ? earlier(over_since_, now) : kNever;
  board.is_over_ceiling = is_over && now >= over_since_ + kReclaimTimeout;
  const bool has_plenty = board.available_bytes - reserved_bytes > board.total_bytes / 4;
  const bool has_new_kills = std::exchange(seen_kills_, all.oom_kills) != all.oom_kills;
  std::vector<agent::TaskMemory> tasks;
  if (!has_plenty || is_over || has_new_kills) tasks = read_tasks();
  // The tasks may have all that the system does not use now, and always what their reservations
  // protect. Unused reservations do not raise the ceiling, or a leak might never reach it.
  const int64_t margin_bytes = agent::system_margin_bytes(board.total_bytes);
  ceiling_bytes_ = std::max(all.used_bytes + board.available_bytes - margin_bytes,
                            agent::protected_bytes(tasks) + kCeilingToleranceBytes);
  if (!cgroups_.set_memory_ceiling(ceiling_bytes_)) ceiling_bytes_ = 0;

  const bool awaits_exit = work_.find_running(evicted_) && now < evicted_at_ + kEvictionTimeout;
  if (!awaits_exit) {
    if (const agent::TaskMemory* victim = agent::task_to_evict(board, tasks)) {
      evicted_ = victim->task;
      evicted_at_ = now;
      over_since_ = kNever;
      const int64_t reserved = victim->reserved_bytes;
      const std::string reason =
          "the board was short of memory, and it used " + mebibytes_text(victim->used_bytes) +
          (reserved == 0 ? " with no reservation"
                         : " with a reservation of " + mebibytes_text(reserved));
      work_.evict(evicted_, reason, /*is_for_memory=*/true);
    }
  }
  is_checking_ = std::exchange(is_woken_, false) || is_over || awaits_exit;
  if (is_checking_) check_timer_.after(kMemoryCheckInterval);
}

void MemoryMonitor::add_readings(wire::NodeReadings& readings) {
  if (cgroups_.host().has("memory"))
    readings.memory_spare_bytes = agent::spare_bytes(read_board(), read_tasks());
}

}  // namespace es::daemon
