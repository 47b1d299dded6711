#pragma once
// LocalVolumes: implements the Volumes port, and prepares the volumes of containers. It runs on the
// loop's thread. A serial queue of jobs does the work on the disk, in the order of the calls.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/ports/volumes.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/absent_disks.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::volumes {

// Returns the name under which LocalVolumes::uses() has the mount: that of its volume, or the host path
// that it writes to. It is empty for any other mount.
inline std::string data_name_of(const Mount& mount) {
  if (mount.is_volume()) return mount.source;
  const bool writes = mount.type == MountType::kBind && !mount.read_only &&
                      mount.source.find('\n') == std::string::npos;
  return writes ? normalized_path(mount.source) : std::string();
}

class LocalVolumes final : public ports::Volumes {
 public:
  using Listener = std::function<void(std::vector<VolumeSummary>)>;

  LocalVolumes(loop::Loop& loop, std::string directory, Logger log, dns::Resolver resolver = {});
  // Waits for the work that was requested.
  ~LocalVolumes() override;

  void list(Done<std::vector<Volume>> done) override;
  void find(std::string name, Done<Volume> done) override;
  void create(Volume volume, Done<Volume> done) override;
  void find_project_data(std::vector<std::string> names,
                         Done<std::vector<std::string>> done) override;
  void remove(std::vector<std::string> names, Done<uint64_t> done) override;
  const std::map<TaskId, std::vector<std::string>>& uses() const override { return uses_; }
  std::string data_path(const std::string& name) const override { return store_.data_path(name); }

  // Returns the mounts with a bind mount in place of each volume; see VolumeStore::attach(). Errors
  // of `done`: those of VolumeStore::attach() and loop::Jobs::start().
  void attach(TaskId task, std::vector<Mount> mounts, std::string rootfs,
              Done<std::vector<Mount>> done, StackContents contents = {}, CopyUser user = {});
  // Records that an earlier daemon has attached these volumes to the task.
  void adopt(TaskId task, std::vector<std::string> names);
  // Call it when the task's container is gone. Removes its anonymous volumes, unless another one
  // uses them.
  void release(TaskId task);
  // See VolumeStore::empty_tmpfs_except().
  void empty_tmpfs_except(std::set<std::string> used);
  // See ports::Runtime::set_volume_aside(). Logs a failure.
  void set_aside(std::string name, std::string new_name, const SetAside& why);
  // See VolumeStore::keep_anonymous(). Logs a failure.
  void keep_anonymous();
  // Returns a path on the disk of the volumes for an import or export. It does not exist. What is
  // left there is removed by the next LocalVolumes.
  std::string new_transfer_path();
  // See VolumeStore::move_in().
  void move_in(std::string directory, Volume volume, Done<void> done);
  // Calls `listener` with all named or absent volumes: soon, and after each change, before the
  // `done` of that change. While they cannot be read, it is not called. Replaces an earlier one.
  void watch(Listener listener);

  // Reports the present stamp of the volume to the listener. Call this after a pass.
  void refresh_stamp(std::string name);

  // Call this every 10 s. It lists the volumes again if one is absent, or if a disk that may hold
  // one has come or gone.
  void poll_disk();

  // For the jobs of other owners, which end before this object. Both block until `work` has run in
  // the queue. Errors: those of `work`; kLimit; kIo.
  using StoreWork = std::function<Status(const VolumeStore&)>;
  Status inspect(const StoreWork& work);
  Status change(const StoreWork& work);  // then calls rescan()
  // Deletes the files of the volumes that StoreWork has discarded, outside the queue.
  Status empty_trash();
  // Only within StoreWork. Reports the volumes as they are now to the listener.
  void rescan();
  // What it posts keeps its order with the calls of the listener.
  loop::Post post() {
    return [this](std::function<void()> work) { results_.post(std::move(work)); };
  }
  std::string directory_of(const std::string& name) const { return store_.directory_of(name); }
  std::string mirrors_path() const { return store_.directory_of(".mirrors"); }

 private:
  // Returns a job that calls `work`, and then rescan().
  template <class Work>
  auto with_rescan(Work work);

  void start_scan();
  void watch_unwritten(const std::vector<VolumeSummary>& volumes);
  void report(const Result<std::vector<VolumeSummary>>& volumes);

  loop::Loop& loop_;
  const VolumeStore store_;
  Logger log_;
  Listener listener_;
  std::optional<std::vector<VolumeSummary>> reported_;  // to this listener
  loop::Timer scan_timer_;                              // after a failure, and after a write
  // Inotify, for the files of projects that are unwritten.
  std::optional<loop::Readable> file_writes_;
  std::set<int> watches_;
  std::map<TaskId, std::vector<std::string>> uses_;  // no list is empty
  uint64_t transfers_ = 0;
  uint64_t device_ = 0;           // of the directory, at the last poll; 0 if it was gone
  os::AbsentDisks absent_disks_;  // at the last poll that had to know them
  loop::Mailbox results_;
  loop::Jobs trash_;  // deletes files, for which no task and no pass may wait
  loop::Jobs disk_;   // last: its thread ends first
};

}  // namespace es::volumes
