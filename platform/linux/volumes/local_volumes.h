#pragma once
// LocalVolumes: implements the Volumes port, and prepares the volumes of containers. It runs on the
// loop's thread. A serial queue of jobs does the work on the disk, in the order of the calls.

#include <map>
#include <string>
#include <vector>

#include "core/ports/volumes.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::volumes {

class LocalVolumes final : public ports::Volumes {
 public:
  LocalVolumes(loop::Loop& loop, std::string directory);
  // Waits for the work that was requested.
  ~LocalVolumes() override;

  void list(Done<std::vector<Volume>> done) override;
  void find(std::string name, Done<Volume> done) override;
  void create(Volume volume, Done<Volume> done) override;
  void remove(std::vector<std::string> names, Done<uint64_t> done) override;
  const std::map<TaskId, std::vector<std::string>>& uses() const override { return uses_; }
  std::string data_path(const std::string& name) const override { return store_.data_path(name); }

  // Returns the mounts with a bind mount in place of each volume; see VolumeStore::attach(). Errors
  // of `done`: those of VolumeStore::attach() and loop::Jobs::start().
  void attach(TaskId task, std::vector<Mount> mounts, std::string rootfs,
              Done<std::vector<Mount>> done);
  // Records that an earlier daemon has attached these volumes to the task.
  void adopt(TaskId task, std::vector<std::string> names);
  // Call it when the task's container is gone. Removes its anonymous volumes, unless another one
  // uses them.
  void release(TaskId task);

 private:
  const VolumeStore store_;
  std::map<TaskId, std::vector<std::string>> uses_;  // no list is empty
  loop::Mailbox results_;
  loop::Jobs disk_;  // last: its thread ends first
};

}  // namespace es::volumes
