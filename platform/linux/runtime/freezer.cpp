#include "platform/linux/runtime/freezer.h"

#include <fcntl.h>
#include <sys/wait.h>

#include <algorithm>

#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/child_process.h"

namespace es::runtime {

namespace {

// cgroup v1 has no event for the end of freezing.
constexpr Duration kFreezePollInterval = milliseconds(5);
// For containers that start, and for other freezes of the same containers.
constexpr Duration kFreezeStartTimeout = minutes(1);

Error freeze_expired() { return {Errc::kTimeout, "its tasks were thawed too early"}; }

}  // namespace

uint64_t Freezer::freeze(std::vector<std::string> volumes, Duration timeout, Done<Instant> done) {
  freezes_.push_back({++last_ticket_, std::move(volumes), std::min(timeout, hours(24)),
                      ports_.loop.now() + kFreezeStartTimeout, std::move(done)});
  timer_.after({});
  return last_ticket_;
}

uint64_t Freezer::freeze_tasks(const std::vector<TaskId>& tasks, Duration timeout) {
  Freeze freeze{++last_ticket_, {}, timeout, ports_.loop.now() + timeout, nullptr, true};
  for (const TaskId task : tasks) {
    if (ports_.state_of(task) == ContainerState::kRunning && freeze_of(task) == nullptr)
      freeze.tasks.push_back(task);
  }
  static_cast<void>(start_shim(freezes_.emplace_back(std::move(freeze))).ok());
  return last_ticket_;
}

Status Freezer::thaw(uint64_t ticket) {
  const auto freeze = std::ranges::find(freezes_, ticket, &Freeze::ticket);
  if (freeze == freezes_.end()) return freeze_expired();
  const bool has_lasted = freeze->tasks.empty() || (freeze->shim && are_all_frozen(*freeze));
  freeze->is_wanted = false;
  freeze->done = nullptr;
  freeze->pipe = {};
  timer_.after({});
  if (freeze->was_opened) return conflict("a task has opened the volume while it was copied");
  return has_lasted ? Status() : freeze_expired();
}

std::vector<int> Freezer::processes_with(const std::string& volume) const {
  std::vector<int> processes;
  for (const auto& [task, volumes] : ports_.volumes.uses()) {
    if (std::ranges::contains(volumes, volume) && ports_.state_of(task) == ContainerState::kRunning)
      processes.push_back(ports_.process_of(task));
  }
  return processes;
}

void Freezer::volume_opened(const std::string& volume) {
  for (Freeze& freeze : freezes_) {
    if (freeze.has_begun && std::ranges::count(freeze.volumes, volume) > 0)
      freeze.was_opened = true;
  }
}

bool Freezer::defer(TaskId task, std::function<void()> work) {
  Freeze* const freeze = freeze_of(task);
  if (freeze != nullptr) freeze->deferred.push_back(std::move(work));
  return freeze != nullptr;
}

Freezer::Freeze* Freezer::freeze_of(TaskId task) {
  for (Freeze& freeze : freezes_) {
    if (freeze.shim && std::ranges::count(freeze.tasks, task) > 0) return &freeze;
  }
  return nullptr;
}

bool Freezer::are_all_frozen(const Freeze& freeze) const {
  return std::ranges::all_of(
      freeze.tasks, [this](TaskId task) { return ports_.cgroups.is_frozen(task.to_string()); });
}

void Freezer::advance() {
  freezes_.remove_if([](const Freeze& freeze) { return !freeze.is_wanted && !freeze.shim; });
  for (Freeze& freeze : freezes_) {
    if (!freeze.done) continue;
    Status status = freeze.has_begun ? Status() : begin(freeze);
    if (freeze.has_begun && !freeze.tasks.empty() && !freeze.shim && status.ok())
      status = freeze_expired();
    if (!status.ok())
      std::exchange(freeze.done, nullptr)(status.error());
    else if (freeze.has_begun && are_all_frozen(freeze))
      std::exchange(freeze.done, nullptr)(freeze.deadline);
    else
      timer_.after(kFreezePollInterval);
  }
}

// Does nothing if it has to wait.
Status Freezer::begin(Freeze& freeze) {
  std::vector<TaskId> tasks;
  for (const auto& [task, volumes] : ports_.volumes.uses()) {
    const ContainerState state = ports_.state_of(task);
    if (state == ContainerState::kEnded ||
        std::ranges::find_first_of(volumes, freeze.volumes) == volumes.end())
      continue;
    if (freeze.timeout.ms() <= 0) return conflict("a task uses the volume");
    if (state == ContainerState::kStarting || freeze_of(task) != nullptr) {
      if (ports_.loop.now() < freeze.deadline) return {};
      return unavailable("a task of the volume is still starting, or frozen for another volume");
    }
    if (ports_.cgroups.freezer_file(task.to_string()).empty())
      return unsupported("this kernel cannot freeze tasks; it needs CGROUP_FREEZER");
    tasks.push_back(task);
  }
  freeze.has_begun = true;
  freeze.tasks = std::move(tasks);
  freeze.deadline = freeze.tasks.empty() ? kNever : ports_.loop.now() + freeze.timeout;
  return start_shim(freeze);
}

Status Freezer::start_shim(Freeze& freeze) {
  if (freeze.tasks.empty()) return {};
  std::vector<std::string> command{"edgeswarm-freeze",
                                   "--freeze-ms=" + std::to_string(freeze.timeout.ms()), "--"};
  for (const TaskId task : freeze.tasks) {
    command.push_back(ports_.cgroups.freezer_file(task.to_string()));
    ports_.on_freeze(task);
  }
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return os::os_error("cannot create a pipe");
  const os::FileHandle reader(ends[0]);
  os::FileHandle writer(ends[1]);
  ES_TRY(const int pid, spawn_child(ports_.shim, command, {reader.get()}));
  os::FileHandle process = os::open_process(pid);
  if (!process) {
    const Error error = os::os_error("cannot watch the freezer");
    writer = {};
    waitpid(pid, nullptr, 0);
    return error;
  }
  freeze.pipe = std::move(writer);
  freeze.shim = std::make_unique<loop::Readable>(
      ports_.loop, std::move(process), [this, &freeze, pid] { on_shim_end(freeze, pid); });
  ports_.on_any_frozen(true);
  return {};
}

void Freezer::on_shim_end(Freeze& freeze, int pid) {
  waitpid(pid, nullptr, WNOHANG);
  // The shim may have been killed.
  for (const TaskId task : freeze.tasks) ports_.cgroups.thaw(task.to_string());
  const std::unique_ptr<loop::Readable> ended = std::move(freeze.shim);
  ports_.on_any_frozen(
      std::ranges::any_of(freezes_, [](const Freeze& one) { return one.shim != nullptr; }));
  timer_.after({});
  for (const auto& work : std::exchange(freeze.deferred, {})) work();
}

}  // namespace es::runtime
