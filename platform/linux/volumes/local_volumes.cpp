#include "platform/linux/volumes/local_volumes.h"

#include <algorithm>
#include <utility>

namespace es::volumes {

LocalVolumes::LocalVolumes(loop::Loop& loop, std::string directory)
    : store_(std::move(directory)), results_(loop, layers::Worker::kMaxJobs) {
  run_on_disk_thread<std::string>([this] { return store_.empty_trash(); }, [](const auto&) {});
}

// `done` moves back to the loop's thread, and only this one may destroy what it holds.
template <class T>
void LocalVolumes::run_on_disk_thread(std::function<Result<T>()> work, Done<T> done) {
  const auto post_result = [this](Done<T> to, Result<T> result) {
    results_.post(
        [to = std::move(to), result = std::move(result)]() mutable { to(std::move(result)); });
  };
  if (!disk_.post([post_result, work = std::move(work), done]() mutable {
        post_result(std::exchange(done, nullptr), work());
      }))
    post_result(std::move(done),
                Error{Errc::kLimit, "too many requests wait for volumes; try again"});
}

void LocalVolumes::list(Done<std::vector<Volume>> done) {
  run_on_disk_thread<std::vector<Volume>>([this] { return store_.list(); }, std::move(done));
}

void LocalVolumes::find(std::string name, Done<Volume> done) {
  run_on_disk_thread<Volume>([this, name = std::move(name)] { return store_.find(name); },
                             std::move(done));
}

void LocalVolumes::create(Volume volume, Done<Volume> done) {
  run_on_disk_thread<Volume>([this, volume = std::move(volume)] { return store_.create(volume); },
                             std::move(done));
}

void LocalVolumes::remove(std::vector<std::string> names, Done<uint64_t> done) {
  const auto work = [this, names = std::move(names)]() -> Result<uint64_t> {
    uint64_t sum = 0;
    for (const std::string& name : names) {
      ES_TRY(const uint64_t freed, store_.remove(name));
      sum += freed;
    }
    return sum;
  };
  run_on_disk_thread<uint64_t>(work, std::move(done));
}

void LocalVolumes::attach(TaskId task, std::vector<Mount> mounts, std::string rootfs,
                          Done<std::vector<Mount>> done) {
  for (const Mount& mount : mounts) {
    if (mount.is_volume()) uses_[task].push_back(mount.source);
  }
  const auto work = [this, mounts = std::move(mounts),
                     rootfs = std::move(rootfs)]() -> Result<std::vector<Mount>> {
    std::vector<Mount> attached;
    for (const Mount& mount : mounts) {
      Result<Mount> one = mount.is_volume() ? store_.attach(mount, rootfs) : mount;
      if (!one.ok())
        return Error{one.error().code, "volume " + mount.source + ": " + one.error().message};
      attached.push_back(std::move(one).value());
    }
    return attached;
  };
  run_on_disk_thread<std::vector<Mount>>(work, std::move(done));
}

void LocalVolumes::adopt(TaskId task, std::vector<std::string> names) {
  if (!names.empty()) uses_[task] = std::move(names);
}

// After a reboot, only the disk knows the volumes of the task. If they cannot be removed now,
// `volume prune` finds them.
void LocalVolumes::release(TaskId task) {
  uses_.erase(task);
  const auto find_own = [this, task] {
    std::vector<std::string> names;
    for (size_t number = 0;; ++number) {
      const Result<Volume> volume = store_.find(anonymous_volume(task, number));
      if (!volume.ok()) return names;
      if (volume->labels.contains(kAnonymousLabel)) names.push_back(volume->name);
    }
  };
  run_on_disk_thread<std::vector<std::string>>(
      find_own, [this](Result<std::vector<std::string>> names) {
        if (!names.ok() || names->empty()) return;
        for (const auto& [other, used] : uses_) {
          for (const std::string& name : used) std::erase(*names, name);
        }
        remove(std::move(names).value(), [](const auto&) {});
      });
}

}  // namespace es::volumes
