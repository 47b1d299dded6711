#include "services/daemon/pressure/memory_monitor.h"

#include <algorithm>
#include <cstdlib>

#include "platform/linux/cgroup/pressure.h"
#include "platform/linux/os/file.h"
#include "services/daemon/pressure/board_memory.h"

namespace es::daemon {

namespace {

// A page cache at the ceiling causes events all the time, so checks have this distance.
constexpr Duration kMemoryCheckInterval = milliseconds(100);
// Reclaim may lag behind for a moment. After this time, it has failed.
constexpr Duration kReclaimTimeout = milliseconds(500);
constexpr int64_t kCeilingToleranceBytes = 1 << 20;
// How long a task that was killed may take to free its memory, before the next one is chosen.
constexpr Duration kEvictionTimeout = seconds(5);
// The tasks are read one by one only if their sum has changed by this much, so that an idle board
// stays idle. While it grows, they are read more often, to see when each comes to rest.
constexpr int64_t kSampledChangeBytes = 1 << 20;
constexpr Duration kGrowthPollInterval = seconds(1);
// No probe freezes a task for longer.
constexpr Duration kSwapProbeTimeout = seconds(15);

}  // namespace

MemoryMonitor::MemoryMonitor(loop::Loop& loop, loop::Post post, runtime::ContainerRuntime& runtime,
                             LocalWork& work)
    : loop_(loop),
      cgroups_(runtime.cgroups()),
      freezer_(runtime.freezer()),
      work_(work),
      guard_(cgroups_, runtime.shim_path()),
      check_timer_(loop, [this] { check(); }),
      poll_timer_(loop, [this] { poll(); }),
      swapper_(std::move(post), 1) {
  if (!cgroups_.host().has("memory")) return;
  if (os::FileHandle trigger = cgroup::open_memory_trigger())
    trigger_.emplace(loop, std::move(trigger), [this] { wake(); }, UV_PRIORITIZED);
  poll_timer_.after({});  // for the adopted containers
  wake();
}

MemoryMonitor::~MemoryMonitor() { end_probe(); }

void MemoryMonitor::container_changed(TaskId task, const ports::ContainerEvent& event) {
  if (!cgroups_.host().has("memory")) return;
  if (const auto* exit = std::get_if<ports::ContainerExited>(&event); exit && exit->oom_killed)
    record_kills(task, 1);
  watched_.erase(task);
  if (std::holds_alternative<ports::ContainerStarted>(event)) {
    watched_[task].history.add(loop_.now(), 0);
    poll_timer_.after(kGrowthPollInterval);
  }
  wake();  // the reservations have changed
}

void MemoryMonitor::poll() {
  if (!cgroups_.host().has("memory")) return;
  const cgroup::Memory all = cgroups_.memory("");
  const int64_t change_bytes = all.used_bytes + all.swapped_bytes - sampled_bytes_;
  if (std::abs(change_bytes) < kSampledChangeBytes) {
    for (auto& [task, one] : watched_) {
      if (!one.is_frozen) one.history.hold(loop_.now());
    }
    return;
  }
  sampled_bytes_ += change_bytes;
  read_tasks();
  if (change_bytes > 0) poll_timer_.after(kGrowthPollInterval);
}

// The first check is at once. While events keep coming, the others follow at their interval.
void MemoryMonitor::wake() {
  events_.clear();
  if (!std::exchange(is_woken_, true) && !is_checking_) check_timer_.after({});
}

MemoryMonitor::Tasks MemoryMonitor::read_tasks() {
  Tasks all;
  for (const agent::LocalTask* local : work_.running()) {
    const TaskId id = local->task.id;
    const cgroup::Memory memory = cgroups_.memory(id.to_string());
    all.push_back({id, local->task.spec->resources.reservations.memory_bytes,
                   memory.used_bytes + memory.swapped_bytes, memory.cached_bytes,
                   memory.swapped_bytes, memory.swappable_bytes});
    record_kills(id, memory.oom_kills);
    if (Watched& one = watched_[id]; !one.is_frozen)
      one.history.add(loop_.now(), all.back().used_bytes);
  }
  return all;
}

void MemoryMonitor::record_kills(TaskId task, int64_t count) {
  const agent::LocalTask* const local = work_.find_running(task);
  if (local == nullptr || count <= watched_[task].oom_kills) return;
  watched_[task].oom_kills = count;
  const int64_t limit_bytes = local->task.spec->resources.limits.memory_bytes;
  work_.record(wire::IncidentKind::kOomKill, task,
               limit_bytes == 0 ? "the board had no memory left"
                                : "it ran out of memory, with a limit of " +
                                      std::to_string(limit_bytes >> 20) + " MiB");
}

void MemoryMonitor::check() {
  const Instant now = loop_.now();
  events_.clear();
  for (os::FileHandle& file : cgroups_.open_memory_events())  // first, so that no event is missed
    events_.emplace_back(loop_, std::move(file), [this] { wake(); }, UV_PRIORITIZED);
  agent::BoardMemory board = read_board_memory();
  board.can_reclaim = !cgroups_.reclaim_file().empty();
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
  Tasks tasks;
  if (!has_plenty || is_over || has_new_kills || probe_) tasks = read_tasks();

  const auto awaits_exit = [&] {
    return work_.find_running(last_eviction_.task) != nullptr &&
           now < last_eviction_.at + kEvictionTimeout;
  };
  const bool is_swapping = swapper_.count() > 0;
  if (!awaits_exit() && !is_swapping) relieve(board, tasks);
  set_limits(board, all, tasks);
  if (probe_ && !is_swapping) swap_one_step();
  is_checking_ = std::exchange(is_woken_, false) || is_over || awaits_exit();
  if (is_checking_) check_timer_.after(kMemoryCheckInterval);
}

// The tasks may have all that the system does not use now, and always what their reservations
// protect. Unused reservations do not raise the ceiling, or a leak might never reach it.
void MemoryMonitor::set_limits(const agent::BoardMemory& board, const cgroup::Memory& all,
                               const Tasks& tasks) {
  ceiling_bytes_ = std::max(
      all.used_bytes + board.available_bytes - agent::system_margin_bytes(board.total_bytes),
      agent::protected_bytes(tasks) + kCeilingToleranceBytes);
  const int64_t allowance_bytes =
      std::max(agent::swap_allowance_bytes(board), probe_ ? probe_->rule.step_bytes() : 0);
  guard_.keep_running();
  if (!cgroups_.limit_memory(ceiling_bytes_, all.swap_charged_bytes + allowance_bytes))
    ceiling_bytes_ = 0;
}

void MemoryMonitor::relieve(const agent::BoardMemory& board, Tasks& tasks) {
  using Verdict = agent::SwapProbe::Verdict;
  agent::Relief relief = agent::needed_relief(board, tasks);
  if (probe_) {
    const Verdict verdict = probe_->rule.judge(board, tasks, loop_.now() >= probe_->deadline);
    if (verdict == Verdict::kGoOn) return;
    relief = verdict == Verdict::kFailed ? agent::Relief::kEvict : agent::Relief::kNone;
    is_woken_ = true;  // the board may still be short
  }
  if (relief == agent::Relief::kNone) return end_probe();
  for (agent::TaskMemory& task : tasks) task.growth = watched_[task.task].history.growth();
  if (relief == agent::Relief::kSwap) return begin_probe(board, tasks);
  if (const agent::TaskMemory* victim = agent::task_to_evict(tasks)) {
    last_eviction_ = {victim->task, loop_.now()};
    over_since_ = kNever;
    work_.evict(victim->task, agent::eviction_reason(*victim), /*is_for_memory=*/true);
  }
  end_probe();
}

// A growing task would take each freed page at once, while zram takes more of the board.
void MemoryMonitor::begin_probe(const agent::BoardMemory& board, const Tasks& tasks) {
  std::vector<TaskId> growing;
  for (const agent::TaskMemory& task : tasks) {
    if (!agent::is_outgrowing(task)) continue;
    growing.push_back(task.task);
    watched_[task.task].is_frozen = true;
  }
  probe_.emplace(agent::SwapProbe(board), loop_.now() + kSwapProbeTimeout,
                 freezer_.freeze_tasks(growing, kSwapProbeTimeout));
}

void MemoryMonitor::end_probe() {
  if (!probe_) return;
  static_cast<void>(freezer_.thaw(probe_->freeze_ticket).ok());
  probe_.reset();
  for (auto& [task, one] : watched_) {
    if (std::exchange(one.is_frozen, false)) one.history.skip_until(loop_.now());
  }
}

// The write fails if the kernel has found less, which the next check sees, too.
void MemoryMonitor::swap_one_step() {
  swapper_.start(
      [file = cgroups_.reclaim_file(), bytes = probe_->rule.step_bytes()](const loop::Job&) {
        return os::write_small_file(file, std::to_string(bytes));
      },
      [this](const Status&) { check(); });
}

bool MemoryMonitor::is_growing(TaskId task) const {
  const auto found = watched_.find(task);
  return found != watched_.end() && found->second.history.growth().has_value();
}

void MemoryMonitor::add_readings(wire::NodeReadings& readings) {
  if (!cgroups_.host().has("memory")) return;
  const agent::BoardMemory board = read_board_memory();
  const Tasks tasks = read_tasks();
  readings.memory_spare_bytes =
      agent::spare_bytes(board, tasks) + agent::swap_room_bytes(board, tasks);
}

}  // namespace es::daemon
