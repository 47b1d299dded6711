#include "platform/linux/volumes/local_volumes.h"

#include <utility>

namespace es::volumes {

LocalVolumes::LocalVolumes(loop::Loop& loop, std::string directory)
    : store_(std::move(directory)),
      results_(loop, loop::Jobs::kMaxJobs),
      disk_([this](std::function<void()> work) { results_.post(std::move(work)); }, 1) {
  disk_.start<std::string>([this](const loop::Job&) { return store_.empty_trash(); },
                           [](const auto&) {});
}

LocalVolumes::~LocalVolumes() { disk_.wait_until_idle(); }

void LocalVolumes::list(Done<std::vector<Volume>> done) {
  disk_.start<std::vector<Volume>>([this](const loop::Job&) { return store_.list(); },
                                   std::move(done));
}

void LocalVolumes::find(std::string name, Done<Volume> done) {
  disk_.start<Volume>(
      [this, name = std::move(name)](const loop::Job&) { return store_.find(name); },
      std::move(done));
}

void LocalVolumes::create(Volume volume, Done<Volume> done) {
  disk_.start<Volume>(
      [this, volume = std::move(volume)](const loop::Job&) { return store_.create(volume); },
      std::move(done));
}

void LocalVolumes::remove(std::vector<std::string> names, Done<uint64_t> done) {
  const auto work = [this, names = std::move(names)](const loop::Job&) -> Result<uint64_t> {
    uint64_t sum = 0;
    for (const std::string& name : names) {
      ES_TRY(const uint64_t freed, store_.remove(name));
      sum += freed;
    }
    return sum;
  };
  disk_.start<uint64_t>(work, std::move(done));
}

void LocalVolumes::attach(TaskId task, std::vector<Mount> mounts, std::string rootfs,
                          Done<std::vector<Mount>> done) {
  for (const Mount& mount : mounts) {
    if (mount.is_volume()) uses_[task].push_back(mount.source);
  }
  const auto work = [this, mounts = std::move(mounts),
                     rootfs = std::move(rootfs)](const loop::Job&) -> Result<std::vector<Mount>> {
    std::vector<Mount> attached;
    for (const Mount& mount : mounts) {
      Result<Mount> one = mount.is_volume() ? store_.attach(mount, rootfs) : mount;
      if (!one.ok())
        return Error{one.error().code, "volume " + mount.source + ": " + one.error().message};
      attached.push_back(std::move(one).value());
    }
    return attached;
  };
  disk_.start<std::vector<Mount>>(work, std::move(done));
}

void LocalVolumes::adopt(TaskId task, std::vector<std::string> names) {
  if (!names.empty()) uses_[task] = std::move(names);
}

// After a reboot, only the disk knows the volumes of the task. If they cannot be removed now,
// `volume prune` finds them.
void LocalVolumes::release(TaskId task) {
  uses_.erase(task);
  const auto find_own = [this, task](const loop::Job&) {
    std::vector<std::string> names;
    for (size_t number = 0;; ++number) {
      const Result<Volume> volume = store_.find(anonymous_volume(task, number));
      if (!volume.ok()) return names;
      if (volume->labels.contains(kAnonymousLabel)) names.push_back(volume->name);
    }
  };
  disk_.start<std::vector<std::string>>(find_own, [this](Result<std::vector<std::string>> names) {
    if (!names.ok() || names->empty()) return;
    for (const auto& [other, used] : uses_) {
      for (const std::string& name : used) std::erase(*names, name);
    }
    remove(std::move(names).value(), [](const auto&) {});
  });
}

}  // namespace es::volumes
