#pragma once
// Overlay: creates the root file systems of tasks, with one overlayfs mount for each: <dir>/<task
// id>/{upper,work,rootfs,image}. The file `image` contains the ID of the image. All mount options
// must fit into one page, so layers are passed to the kernel with short, relative names. For this,
// mount() gives its thread a separate working directory and changes it. Never call it from the
// event loop.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "platform/linux/layers/pack.h"
#include "platform/linux/layers/pack_mount.h"

namespace es::layers {

// The layers of an image. Its paths are relative to the directory of the plain layers.
struct LowerLayers {
  std::vector<std::string> trees;           // lowest first
  std::set<std::string> objects = {};       // the directories into which stubs redirect
  std::map<PackId, PackMount> mounts = {};  // they can go once the overlay is mounted
  std::shared_ptr<void> lock = {};          // It keeps the plain directories in their places.
};

// Returns the text of /proc/self/mounts, which names the lower layers of each overlay. Errors: kIo.
Result<std::string> read_mounts();

class Overlay {
 public:
  // Creates `dir` if it does not exist. Pre: `layers_dir` exists and is absolute. Errors: kIo.
  static Result<Overlay> open(std::string dir, std::string layers_dir);

  // If a tree is repeated, only its highest position counts. Returns
  // the absolute path of the root, which also has /.dockerenv and /etc/mtab. If the task is already mounted, changes nothing. Errors: kLimit
  // for too many layers, kIo.
  Result<std::string> mount(TaskId task, const std::string& image_id, const LowerLayers& layers);

  // Gives the root of `from`, whose container has ended, to `to`, which may be the same task.
  // Returns false, and changes nothing, if the container has added, changed or removed a file.
  // `mount_points`: of that container. They and their parent directories do not count as changes.
  bool reuse(TaskId from, TaskId to, const std::vector<std::string>& mount_points);

  // Also removes the files that the task wrote. Succeeds if there is nothing. Errors: kIo.
  Status unmount(TaskId task);

  // All tasks with a directory, mounted or left over: task -> image ID.
  std::map<TaskId, std::string> tasks() const;

 private:
  Overlay(std::string dir, std::string layers_dir)
      : dir_(std::move(dir)), layers_dir_(std::move(layers_dir)) {}

  std::string dir_;
  std::string layers_dir_;
};

}  // namespace es::layers
