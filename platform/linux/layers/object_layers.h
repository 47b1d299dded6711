#pragma once
// ObjectLayers: the layers that a program of feature level 11 has stored, in the directory of a
// LayerStore (docs/internals/formats/packed-layer.md). They serve tasks and other nodes as they
// are, until layer_conversion.h has replaced them.
//
//   recipes/<64 digits>         the steps of a layer (tar_split.h); that of a file has its path
//   recipes/<64 digits>.chunks  a cache of the old program
//   layers/<20 digits>/         the layer. Its files are plain, or stubs that redirect to objects
//   objects/.es-objects/NAME    the content of a file. Each layer that uses it has a hard link to it
//                               in its own .es-objects
//   conversion/<20 digits>/     while the layer has its old steps, the plain directory that will
//                               replace it; afterwards the old one, until no task mounts it
//
// The directory `objects` exists for as long as anything of this format may. Any thread may call any
// function.

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/layers/overlay.h"
#include "platform/linux/layers/tar_split.h"

namespace es::layers {

class ObjectLayers : public std::enable_shared_from_this<ObjectLayers> {
 public:
  explicit ObjectLayers(std::string dir) : dir_(std::move(dir)) {}

  // Marks a store of the old program that has no objects. Call it before the directory of the packs
  // is created. Errors: kIo.
  Status adopt() const;
  bool exists() const;
  // Returns true if a file with this name in `recipes` belongs to this format.
  static bool owns_recipe(std::string_view name);

  // Records that the node can no longer go back to the old program.
  void release() const { is_released_ = true; }
  // Returns true if new layers must be stored in this format, too.
  bool must_stay_readable() const { return !is_released_ && exists(); }

  // Returns the diff IDs of the layers that have old steps.
  std::vector<std::string> list_layers() const;
  bool has_layer(std::string_view diff_id) const;
  // The steps give a wrong archive if a later entry has replaced a file, or if the disk has changed
  // one, so compare its digest. Errors of these two: kNotFound, kCorrupt, kIo.
  Result<std::unique_ptr<TarSteps>> steps_of(std::string_view diff_id) const;
  Result<RecipeSummary> summary_of(std::string_view diff_id) const;
  std::string steps_path(std::string_view diff_id) const;

  // Keeps retire() from moving a directory between the choice of it and its use. A thread may hold
  // several such locks.
  std::shared_ptr<void> lock_directories() const;
  // Adds the objects to `lower` if the directory of this layer has stubs.
  void add_objects(std::string_view diff_id, LowerLayers& lower) const;

  // Keeps the synced `directory` for retire(), if it exists. Errors: kIo.
  Status stage(std::string_view diff_id, const std::string& directory) const;
  // Takes the old form of a layer out of use. It may be repeated after a power cut. Pre: stage() was
  // called, and the layer has a pack. Errors: kIo.
  Status retire(std::string_view diff_id) const;
  // Removes the retired directories that nobody mounts or reads, and with the last one the objects.
  // Errors: kIo.
  Status remove_retired() const;
  // Removes the other layers, unless the text of /proc/self/mounts names them. Errors: kIo.
  Status keep_only(const std::set<std::string>& diff_ids, std::string_view mounts) const;

 private:
  std::string layer_path(std::string_view diff_id) const;
  std::string staged_path(std::string_view diff_id) const;
  Status remove_steps(std::string_view diff_id) const;
  Status remove_directory(const std::string& layer) const;

  const std::string dir_;
  mutable std::atomic<bool> is_released_ = false;
  mutable std::mutex mutex_;  // of the next two
  mutable size_t lock_count_ = 0;
  mutable std::condition_variable unlocked_;
};

}  // namespace es::layers
