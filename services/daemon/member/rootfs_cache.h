#pragma once
// RootfsCache: the images of this node, as the driver uses them. In a crash loop, it passes the
// root file system of a failed container to the next one, if the container has not changed it. A
// new one would cost the card about 200 KB in directories.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/agent/local_task.h"
#include "core/ports/runtime.h"
#include "platform/linux/loop/timer.h"
#include "services/shared/images/local_images.h"

namespace es::daemon {

class RootfsCache final : public ports::Images {
 public:
  // Returns null if the agent does not have the task.
  using FindTask = std::function<const agent::LocalTask*(TaskId)>;

  // `loop` and `images` outlive this object.
  RootfsCache(loop::Loop& loop, images::LocalImages& images, FindTask find_task);
  // Unmounts what no task uses, and releases the images that were kept for the cluster.
  ~RootfsCache() override;

  // Call these before the runtime starts or stops a container.
  void before_start(const ports::ContainerConfig& config);
  void before_stop(TaskId task);
  // The task's root file system is not kept when its container ends.
  void discard(TaskId task) { entries_.erase(task); }

  void mount(TaskId task, const std::string& image_id, ports::LayerForm form,
             std::function<void(Result<std::string>)> done) override;
  // May keep the root file system for up to 5 minutes.
  void unmount(TaskId task) override;

  std::vector<ports::Image> list() const override { return images_.list(); }
  std::optional<ports::Image> find(const std::string& reference) const override {
    return images_.find(reference);
  }
  size_t count_users(const std::string& image_id) const override {
    return images_.count_users(image_id);
  }
  void tag(const std::string& reference, const std::string& name,
           std::function<void(Status)> done) override {
    images_.tag(reference, name, std::move(done));
  }
  void retain(ImageRetention retention) override { images_.retain(std::move(retention)); }
  void remove(const std::string& reference, bool force, std::function<void(Status)> done) override {
    images_.remove(reference, force, std::move(done));
  }

 private:
  // The root file system of a task whose predecessor has failed.
  struct Entry {
    std::string key;  // equal for the same service, specification and image
    Duration ttl;
    std::vector<std::string> mount_points = {};  // empty until its container starts
    Instant expires_at = kNever;                 // kNever while its task uses it
  };

  void evict(Instant until);

  loop::Loop& loop_;
  images::LocalImages& images_;
  FindTask find_task_;
  std::map<TaskId, Entry> entries_;  // at most one for each mount
  loop::Timer expiry_timer_;
};

}  // namespace es::daemon
