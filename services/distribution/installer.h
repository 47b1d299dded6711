#pragma once
// Installer: downloads images and adds them to the library. Several jobs can use it at once.

#include <mutex>
#include <set>
#include <string>

#include "core/base/log.h"
#include "core/ports/image_distribution.h"
#include "platform/linux/loop/jobs.h"
#include "services/images/image_source.h"
#include "services/images/local_images.h"

namespace es::distribution {

class Installer {
 public:
  // Docker's default for --max-concurrent-downloads. More would share the same link and card, and
  // each needs a megabyte of memory.
  static constexpr size_t kMaxConcurrentLayers = 3;

  Installer(images::LocalImages& images, Logger log) : images_(images), log_(std::move(log)) {}

  struct Request {
    const loop::Job& job;
    images::ImageSource& source;
    // Called on the job's thread.
    ports::ImageDistribution::OnProgress on_progress = [](const ports::LayerProgress&) {};
  };
  // Fetches and verifies the layers that this node lacks. Errors: kInvalid, kLimit, kIo; those of
  // the source.
  Status install(const Request& request, images::RemoteImage remote);

  uint64_t evictions() const { return evictions_; }

 private:
  Status install_held(const Request& request, images::RemoteImage& remote);
  Status fetch_exclusively(const Request& request, const images::LayerBlob& blob);
  Status fetch(const Request& request, const images::LayerBlob& blob);
  void evict_oldest(const Done<void>& done);

  images::LocalImages& images_;
  const Logger log_;
  uint64_t evictions_ = 0;  // on the loop's thread
  std::mutex mutex_;
  std::set<std::string> fetching_;  // diff IDs; guarded by mutex_
};

}  // namespace es::distribution
