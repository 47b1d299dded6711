#pragma once
// LocalImages: implements the images port, and accepts archives. It runs on the loop's thread and
// never blocks it. One serial queue of jobs manages the library on disk, another one mounts images,
// and each archive is unpacked by a job of its own, so that no one has to wait for a slow client.
// Queries use a copy of the list of images, which is replaced after each change. Operations can
// also fail with the errors of loop::Jobs.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/log.h"
#include "core/ports/images.h"
#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/chunk_pipe.h"
#include "platform/linux/layers/overlay.h"
#include "platform/linux/loop/jobs.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/images/image_library.h"

namespace es::images {

struct LocalImagesOptions {
  std::string dir;  // <data-dir>/images, absolute; created if it does not exist
  Platform node;
  loop::Post post;
  layers::ArchiveLimits limits = {};
  Logger log = {};
};

class LocalImages;

// Receives an archive chunk by chunk. If it is destroyed before finish(), nothing changes.
class ImageUpload {
 public:
  struct Events {
    std::function<void(bool paused)> flow;  // true: stop calling feed(); false: continue
    // Gets the loaded names, such as "busybox:latest", or IDs. Errors: kInvalid, kLimit, kIo,
    // kUnavailable.
    std::function<void(Result<std::vector<std::string>>)> done;
  };
  ~ImageUpload();
  ImageUpload(const ImageUpload&) = delete;
  ImageUpload& operator=(const ImageUpload&) = delete;

  void feed(std::string_view chunk);
  void finish();

 private:
  friend class LocalImages;
  struct Listener;
  ImageUpload(std::shared_ptr<layers::ChunkPipe> pipe, std::shared_ptr<Listener> listener);

  std::shared_ptr<layers::ChunkPipe> pipe_;
  std::shared_ptr<Listener> listener_;
  bool finished_ = false;
};

class LocalImages final : public ports::Images {
 public:
  // Keeps the root file systems of tasks; see keep_tasks(). Errors: kIo.
  static Result<std::unique_ptr<LocalImages>> open(LocalImagesOptions options);
  // Waits for running operations. Unfinished uploads fail.
  ~LocalImages() override;

  std::vector<ports::Image> list() const override { return images_; }
  std::optional<ports::Image> find(const std::string& reference) const override;
  void mount(TaskId task, const std::string& image_id, ports::LayerForm form,
             std::function<void(Result<std::string>)> done) override;
  void unmount(TaskId task) override;
  size_t count_users(const std::string& image_id) const override;
  void tag(const std::string& reference, const std::string& name,
           std::function<void(Status)> done) override;
  void remove(const std::string& reference, bool force, std::function<void(Status)> done) override;

  void create_index(const std::string& name, std::vector<std::string> digests,
                    std::function<void(Status)> done) override;
  void retain(ImageRetention retention) override;

  // Calls `on_change` now, and after each change of the library, before the `done` of that change.
  // Replaces an earlier function.
  void watch(std::function<void(std::vector<StoredImage>)> on_change);
  // Removes one image that no task uses, and that none of `spared` refers to. Errors: kNotFound if there is none; kIo.
  void evict_oldest(Reclaim limit, const Done<void>& done,
                    const std::vector<std::string>& spared = {});
  // Returns at least as much as evict_oldest() could free, if it were called until it fails.
  uint64_t removable_bytes(Reclaim limit) const;
  // Returns true if the leader has said which images it needs, and no load relies on what is stored.
  // An expected load counts only while there is room, and so only against Reclaim::kSuperseded.
  bool may_collect(Reclaim limit) const;
  // Call this when a client hears which layers are stored. It may download the rest for hours before
  // its load begins, and would have to fetch again what is removed meanwhile. The next load that
  // succeeds ends the wait, and so does a day without this call.
  void expect_load();
  uint64_t evictions() const { return evictions_; }

  // Like unmount(from), but if its container has not changed the root file system, the next mount()
  // of `to` returns it. Pre: that call follows at once, for the same image; see Overlay::reuse().
  void reuse_if_unchanged(TaskId from, TaskId to, std::vector<std::string> mount_points);

  // Called at the start. Unmounts and removes the root file systems of all other tasks.
  void keep_tasks(const std::set<TaskId>& tasks);

  // Calls `done` after the unmounts that were requested before this call, or earlier if no job
  // can start.
  void after_unmounts(std::function<void()> done);

  // At most kMaxLoads archives can be loaded at a time; another one fails with kLimit. Each takes a
  // thread, a pipe and the buffers of its decompressors.
  static constexpr size_t kMaxLoads = 4;
  std::unique_ptr<ImageUpload> load(ImageUpload::Events events,
                                    std::vector<std::string> allowed_names = {});

  // For other threads. Makes the change on the library's thread, and waits for it. Errors: those
  // of `change` and of loop::Jobs::run_and_wait().
  Status change_and_wait(const std::function<Status(ImageLibrary&)>& change);
  const layers::LayerStore& store() const { return library_.layers(); }
  const Platform& platform() const { return options_.node; }
  // An image with this ID, or from a manifest or index with this digest. Prefers one that runs on
  // `platform`. Do not keep the pointer.
  const ports::Image* find_digest(std::string_view digest, const Platform& platform) const;

  // True if a layer of the image was found damaged (LayerStore::verify_layer()).
  bool is_damaged(const ports::Image& image) const;
  // Call this when a layer was found damaged. A task that has it mounted keeps the damaged copy even
  // after a repair, until it starts again.
  void mark_damaged_roots();
  struct Root {
    std::string image_id;  // empty: the task has no root file system
    bool is_damaged = false;
  };
  Root root_of(TaskId task) const;
  // Replaces the function that hears of an image that could not be mounted; it may be empty.
  void watch_mount_failures(std::function<void(const std::string& image_id)> on_failure) {
    on_mount_failure_ = std::move(on_failure);
  }
  // Removes what no image needs, such as the files of a layer that has been replaced.
  void collect_garbage();

  // One message for each damaged file that was found at the start.
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  LocalImages(LocalImagesOptions options, ImageLibrary library, layers::Overlay overlay);
  const ports::Image* find_image(const std::string& reference) const;
  Result<std::string> mount_root(TaskId task, const std::string& image_id,
                                 const std::vector<std::string>& diff_ids, ports::LayerForm form);
  uint64_t last_mount(TaskId task) const;
  void remove_mount(TaskId task);
  void change(const std::function<Status(ImageLibrary&)>& change,
              const std::function<void(Status)>& done);
  Status apply(const std::function<Status(ImageLibrary&)>& change);
  void start_load(const std::shared_ptr<layers::ChunkPipe>& pipe,
                  const std::shared_ptr<ImageUpload::Listener>& listener,
                  std::vector<std::string> allowed_names);
  Result<std::vector<std::string>> read_load(const loop::Job& job, layers::ByteSource& source,
                                             const std::vector<std::string>& allowed_names);
  std::function<void()> on_loop(std::function<void()> function);

  // Mounts are numbered: a task can be mounted again while its last root is still being removed.
  struct Use {
    std::string image_id;
    uint64_t mount = 0;  // 0: mounted by an earlier daemon
    bool is_damaged = false;
  };

  LocalImagesOptions options_;
  std::vector<ports::Image> stored_images_;  // as in the library after its last change
  std::vector<ports::Image> images_;         // also reflects removals that are still queued
  std::multiset<std::string> removing_;      // ids of images that are being removed
  std::map<TaskId, Use> used_;
  uint64_t mounts_ = 0;
  std::map<std::shared_ptr<layers::ChunkPipe>, uint64_t> loads_;  // with the IDs of their jobs
  Instant expects_load_until_;
  ImageRetention retention_;
  std::function<void(std::vector<StoredImage>)> on_change_;
  std::function<void(const std::string& image_id)> on_mount_failure_;
  uint64_t evictions_ = 0;
  std::vector<std::string> warnings_;
  // Posted functions do nothing once this is destroyed.
  std::shared_ptr<int> alive_ = std::make_shared<int>();

  ImageLibrary library_;                  // changed only by disk_
  layers::Overlay overlay_;               // used only by mounter_
  loop::Jobs mounter_{options_.post, 1};  // last: their threads use all of the above
  loop::Jobs disk_{options_.post, 1};
  loop::Jobs loaders_{options_.post, kMaxLoads};
};

}  // namespace es::images
