#include "platform/linux/volumes/local_volumes.h"

#include <sys/inotify.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <utility>

#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::volumes {

namespace {

// Tasks may wait for the report, but a disk that fails to read rarely recovers at once.
constexpr Duration kScanRetryInterval = seconds(10);
constexpr const char* kTransfersDirectory = ".transfers";

void watch_tree(int inotify, const std::string& path, std::set<int>& watches) {
  constexpr size_t kMaxWatches = 8'192;
  const int watch = inotify_add_watch(
      inotify, path.c_str(),
      IN_MODIFY | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVE | IN_ONLYDIR | IN_DONT_FOLLOW);
  if (watch < 0 || !watches.insert(watch).second) return;
  os::DirectoryReader names(path);
  while (const dirent* one = names && watches.size() < kMaxWatches ? names.next() : nullptr) {
    if (one->d_type == DT_DIR || one->d_type == DT_UNKNOWN)
      watch_tree(inotify, path + "/" + one->d_name, watches);
  }
}

bool is_reported_volume(const Mount& mount) {
  return mount.is_volume() &&
         (!mount.volume.labels.contains(kAnonymousLabel) || owner_of_kept_volume(mount.source));
}

}  // namespace

LocalVolumes::LocalVolumes(loop::Loop& loop, std::string directory, Logger log,
                           dns::Resolver resolver)
    : loop_(loop),
      store_(std::move(directory), std::move(resolver)),
      log_(std::move(log)),
      scan_timer_(loop, [this] { start_scan(); }),
      results_(loop, loop::Jobs::kMaxJobs),
      trash_(post(), 1),
      disk_(post(), 1) {
  trash_.start<uint64_t>([this](const loop::Job&) { return store_.empty_trash(); },
                         [](const auto&) {});
  const auto clean_up = [this](const loop::Job&) {
    return os::remove_tree(store_.directory_of(kTransfersDirectory));
  };
  disk_.start(clean_up, [](const Status&) {});
}

LocalVolumes::~LocalVolumes() {
  disk_.wait_until_idle();
  trash_.wait_until_idle();
}

template <class Work>
auto LocalVolumes::with_rescan(Work work) {
  return [this, work = std::move(work)](const loop::Job&) {
    auto result = work();
    rescan();
    return result;
  };
}

void LocalVolumes::list(Done<std::vector<Volume>> done) {
  disk_.start<std::vector<Volume>>([this](const loop::Job&) { return store_.list(); },
                                   std::move(done));
}

void LocalVolumes::find(std::string name, Done<Volume> done) {
  const auto work = [this, name = std::move(name)](const loop::Job&) -> Result<Volume> {
    ES_TRY(Volume volume, store_.find(name));
    volume.record.lineage = with_stamp(volume.record.lineage, read_stamp(directory_of(name)));
    return volume;
  };
  disk_.start<Volume>(work, std::move(done));
}

void LocalVolumes::create(Volume volume, Done<Volume> done) {
  const auto work = [this, volume = std::move(volume)] { return store_.create(volume); };
  disk_.start<Volume>(with_rescan(work), std::move(done));
}

void LocalVolumes::find_project_data(std::vector<std::string> names,
                                     Done<std::vector<std::string>> done) {
  const auto work = [this, names = std::move(names)](const loop::Job&) {
    std::vector<std::string> found;
    for (const std::string& name : names) {
      if (store_.has_project_data(name)) found.push_back(name);
    }
    return Result<std::vector<std::string>>(std::move(found));
  };
  disk_.start<std::vector<std::string>>(work, std::move(done));
}

void LocalVolumes::remove(std::vector<std::string> names, Done<uint64_t> done) {
  const auto trash = std::make_shared<std::vector<std::string>>();
  const auto discard = [this, trash, names = std::move(names)]() -> Status {
    for (const std::string& name : names) {
      ES_TRY(std::string directory, store_.discard(name));
      if (!directory.empty()) trash->push_back(std::move(directory));
    }
    return {};
  };
  disk_.start(with_rescan(discard), [this, trash, done = std::move(done)](const Status& discarded) {
    const auto work = [this, trash, discarded](const loop::Job&) -> Result<uint64_t> {
      Result<uint64_t> freed = store_.empty_trash(*trash);
      ES_CHECK(discarded);
      return freed;
    };
    trash_.start<uint64_t>(work, done);
  });
}

Status LocalVolumes::empty_trash() {
  return trash_.run_and_wait([&]() -> Status {
    ES_CHECK(store_.empty_trash());
    return {};
  });
}

void LocalVolumes::attach(TaskId task, std::vector<Mount> mounts, std::string rootfs,
                          Done<std::vector<Mount>> done, StackContents contents, CopyUser user) {
  uses_.erase(task);  // of an earlier container
  for (const Mount& mount : mounts) {
    if (const std::string name = data_name_of(mount); !name.empty()) uses_[task].push_back(name);
  }
  const bool has_reported = std::ranges::any_of(mounts, is_reported_volume);
  auto attach_each = [this, mounts = std::move(mounts), contents = std::move(contents),
                      user = std::move(user),
                      rootfs = std::move(rootfs)]() -> Result<std::vector<Mount>> {
    std::vector<Mount> attached;
    for (const Mount& mount : mounts) {
      Result<Mount> one = mount.is_volume() ? store_.attach(mount, rootfs, contents, user) : mount;
      if (!one.ok()) return prefixed("volume " + mount.source + ": ", one.error());
      attached.push_back(std::move(one).value());
    }
    return attached;
  };
  const auto work = [this, has_reported, attach_each = std::move(attach_each)](const loop::Job&) {
    Result<std::vector<Mount>> result = attach_each();
    if (has_reported || !result.ok()) rescan();  // an anonymous volume may be absent
    return result;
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
    for (const std::string& name : *names)
      log_.info("deleting volume",
                {{"volume", name}, {"reason", "it is anonymous, and its task was removed"}});
    remove(*std::move(names), [](const auto&) {});
  });
}

void LocalVolumes::empty_tmpfs_except(std::set<std::string> used) {
  const auto work = [this, used = std::move(used)](const loop::Job&) {
    store_.empty_tmpfs_except(used);
    return Status();
  };
  disk_.start(work, [](const Status&) {});
}

void LocalVolumes::set_aside(std::string name, std::string new_name, const SetAside& why) {
  const auto work = [this, name, why, new_name = std::move(new_name)] {
    return store_.set_aside(name, new_name, why);
  };
  disk_.start(with_rescan(work), [this, name = std::move(name)](const Status& renamed) {
    if (!renamed.ok())
      log_.error("cannot set a volume aside", {{"volume", name}, {"error", renamed.error()}});
  });
}

void LocalVolumes::keep_anonymous() {
  disk_.start(with_rescan([this] { return store_.keep_anonymous(); }), [this](const Status& kept) {
    if (!kept.ok()) log_.error("cannot keep the anonymous volumes", {{"error", kept.error()}});
  });
}

std::string LocalVolumes::new_transfer_path() {
  return store_.directory_of(kTransfersDirectory) + "/" + std::to_string(os::steady_now().ns) +
         "-" + std::to_string(++transfers_);
}

void LocalVolumes::move_in(std::string directory, Volume volume, Done<void> done) {
  const auto work = [this, directory = std::move(directory), volume = std::move(volume)] {
    return store_.move_in(directory, volume);
  };
  disk_.start(with_rescan(work), std::move(done));
}

void LocalVolumes::watch(Listener listener) {
  listener_ = std::move(listener);
  reported_.reset();
  start_scan();
}

void LocalVolumes::refresh_stamp(std::string name) {
  const auto work = [this, name](const loop::Job&) -> Result<uint64_t> {
    return read_stamp(directory_of(name));
  };
  disk_.start<uint64_t>(work, [this, name = std::move(name)](const Result<uint64_t>& stamp) {
    if (!stamp.ok() || !reported_ || !listener_) return;
    const auto volume = std::ranges::find(*reported_, name, &VolumeSummary::name);
    if (volume != reported_->end() && std::exchange(volume->stamp, *stamp) != *stamp)
      listener_(*reported_);
  });
}

void LocalVolumes::poll_disk() {
  const uint64_t device = os::device_of(store_.directory_of(""));
  const bool is_there = major(device) == 0 || os::has_block_device(device);
  const bool has_changed = std::exchange(device_, is_there ? device : 0) != device_;
  const auto has_any = [this](bool VolumeSummary::* flag) {
    return reported_ && std::ranges::any_of(*reported_, flag);
  };
  if (has_changed || has_any(&VolumeSummary::is_absent) ||
      (has_any(&VolumeSummary::has_options) &&
       std::exchange(absent_disks_, os::AbsentDisks::read()) != absent_disks_))
    start_scan();
}

void LocalVolumes::start_scan() {
  disk_.start(with_rescan([] { return Status(); }), [this](const Status& started) {
    if (!started.ok()) report(started.error());
  });
}

Status LocalVolumes::inspect(const StoreWork& work) {
  return disk_.run_and_wait([&] { return work(store_); });
}

Status LocalVolumes::change(const StoreWork& work) {
  return disk_.run_and_wait([&] {
    Status status = work(store_);
    rescan();
    return status;
  });
}

// Also after work that has failed, because a part of it may be done.
void LocalVolumes::rescan() {
  results_.post([this, volumes = store_.summarize()] { report(volumes); });
}

// The leader must hear of the first write before it replaces a task that crashes right after it.
void LocalVolumes::watch_unwritten(const std::vector<VolumeSummary>& volumes) {
  const std::set<int> before = std::exchange(watches_, {});
  for (const VolumeSummary& volume : volumes) {
    if (volume.is_bindable || volume.has_options) continue;
    if (!file_writes_) {
      os::FileHandle inotify(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
      if (!inotify) return log_.warn("cannot watch a file", {{"volume", volume.name}});
      file_writes_.emplace(loop_, std::move(inotify), [this] {
        char events[4096];
        if (read(file_writes_->file().get(), events, sizeof events) > 0) scan_timer_.after({});
      });
    }
    if (!owner_of_kept_volume(volume.name) &&
        !os::exists(store_.directory_of(volume.name) + kMergeRecordFile))
      continue;
    watch_tree(file_writes_->file().get(), data_path(volume.name), watches_);
    // A write through the mount of a single file is not reported to its directory.
    watches_.insert(inotify_add_watch(file_writes_->file().get(),
                                      (data_path(volume.name) + layers::kSingleFilePath).c_str(),
                                      IN_MODIFY | IN_CLOSE_WRITE | IN_DONT_FOLLOW | IN_MASK_ADD));
  }
  for (const int watch : before) {
    if (!watches_.contains(watch)) inotify_rm_watch(file_writes_->file().get(), watch);
  }
}

void LocalVolumes::report(const Result<std::vector<VolumeSummary>>& volumes) {
  if (!listener_) return;
  if (volumes.ok()) watch_unwritten(*volumes);
  if (!volumes.ok()) {
    log_.error("cannot list the volumes of this node", {{"error", volumes.error()}});
    scan_timer_.after(kScanRetryInterval);
  } else if (reported_ != *volumes) {
    reported_ = *volumes;
    listener_(*volumes);
  }
}

}  // namespace es::volumes
