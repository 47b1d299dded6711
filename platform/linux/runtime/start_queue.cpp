#include "platform/linux/runtime/start_queue.h"

#include <algorithm>
#include <memory>

#include "platform/linux/runtime/user_database.h"
#include "platform/linux/volumes/host_paths.h"

namespace es::runtime {

namespace {

constexpr size_t kMaxConcurrentStarts = 8;  // crun is CPU-bound, so more do not start faster
constexpr size_t kMaxQueuedStarts = 512;    // bounds the memory; further starts fail
// After this time, a start with a bind mount counts as hanging, and frees its place among the
// concurrent starts. Must be well above a normal start, and below RuntimeOptions::start_timeout.
constexpr Duration kSlowStartTimeout = seconds(3);
// Bounds the shims that wait for a file server in addition to the concurrent starts.
constexpr size_t kMaxHangingStarts = 32;
constexpr const char* kStoppedEarly = "the task was stopped before it started";

}  // namespace

void StartQueue::add(ports::ContainerConfig config) {
  if (std::ranges::any_of(config.mounts, &Mount::is_volume))
    return attach_volumes(std::move(config));
  for (const Mount& mount : config.mounts) {  // the agent may not have heard of the loss yet
    if (mount.type != MountType::kBind || mount.read_only) continue;
    if (const Status checked = volumes::check_has_disk(mount.source); !checked.ok())
      return fail_later(config.task, checked.error().message);
  }
  if (waiting_.size() >= kMaxQueuedStarts)
    return fail_later(config.task, "too many containers are waiting to start on this node");
  waiting_.push_back(std::move(config));
  timer_.after({});
}

bool StartQueue::stop(TaskId task) {
  if (attaching_.contains(task)) return attaching_[task] = true;
  if (!cancel_waiting(task)) return false;
  fail_later(task, kStoppedEarly);
  return true;
}

void StartQueue::remove(TaskId task) {
  cancel_waiting(task);
  attaching_.erase(task);
}

void StartQueue::finish(TaskId task) {
  starting_.erase(task);
  timer_.after({});
}

bool StartQueue::is_waiting(TaskId task) const {
  return attaching_.contains(task) ||
         std::ranges::count(waiting_, task, &ports::ContainerConfig::task) > 0;
}

void StartQueue::fail_later(TaskId task, std::string reason) {
  undelivered_.emplace_back(task, std::move(reason));
  timer_.after({});
}

// Even a stop waits for the result, because the root file system must stay until it is copied.
void StartQueue::attach_volumes(ports::ContainerConfig config) {
  const auto held = std::make_shared<ports::ContainerConfig>(std::move(config));
  const TaskId task = held->task;
  volumes::StackContents contents{std::exchange(held->volume_contents, {})};
  // An unknown user is reported with the bundle. Root may become any user, so owners stay for it.
  if (!contents.by_volume.empty()) {
    const ContainerUser user = resolve_user_in(held->rootfs, held->user, {}).value_or({});
    if (user.uid != 0) contents.owner = volumes::FileOwner{user.uid, user.gid};
  }
  attaching_[task] = false;
  ports_.volumes.attach(
      task, held->mounts, held->rootfs,
      [this, task, held](Result<std::vector<Mount>> mounts) {
        const auto waiting = attaching_.extract(task);
        if (!waiting) return;  // removed
        if (waiting.mapped() || !mounts.ok())
          return fail_later(task, mounts.ok() ? kStoppedEarly : mounts.error().message);
        held->mounts = std::move(mounts).value();
        add(std::move(*held));
      },
      std::move(contents), held->copy_user);
}

// Delivers the failures of earlier calls, then starts waiting containers.
void StartQueue::process_queue() {
  for (auto& [task, reason] : std::exchange(undelivered_, {}))
    ports_.on_failure(task, std::move(reason));
  while (count_active_starts() < kMaxConcurrentStarts && !waiting_.empty()) {
    const ports::ContainerConfig config = std::move(waiting_.front());
    waiting_.pop_front();
    const Result<bool> has_bind_mount = ports_.launch(config);
    if (has_bind_mount.ok())
      starting_[config.task] = {ports_.loop.now(), *has_bind_mount};
    else
      ports_.on_failure(config.task, has_bind_mount.error().message);
  }
  // Otherwise, the timer is already set to an earlier time.
  if (!waiting_.empty() && undelivered_.empty()) timer_.after(kSlowStartTimeout);
}

// A start with a bind mount may wait for a file server that does not respond. After
// kSlowStartTimeout it no longer counts, so that other containers can start. This applies to at
// most kMaxHangingStarts starts.
size_t StartQueue::count_active_starts() const {
  const Instant now = ports_.loop.now();
  const auto hangs = static_cast<size_t>(std::ranges::count_if(starting_, [&](const auto& entry) {
    return entry.second.has_bind_mount && now - entry.second.begun >= kSlowStartTimeout;
  }));
  return starting_.size() - std::min(hangs, kMaxHangingStarts);
}

bool StartQueue::cancel_waiting(TaskId task) {
  return std::erase_if(waiting_, [&](const auto& config) { return config.task == task; }) > 0;
}

}  // namespace es::runtime
