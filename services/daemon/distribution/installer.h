#pragma once
// Installer: downloads images and adds them to the library. Several jobs can use it at once.

#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "core/ports/image_distribution.h"
#include "platform/linux/loop/jobs.h"
#include "services/daemon/distribution/blob_server.h"
#include "services/shared/images/image_source.h"
#include "services/shared/images/local_images.h"

namespace es::daemon::distribution {

class Installer {
 public:
  // Docker's default for --max-concurrent-downloads. More would share the same link and card, and
  // each needs a megabyte of memory.
  static constexpr size_t kMaxConcurrentLayers = 3;
  // A layer from another node begins only below this number, because it needs up to 4 MiB.
  static constexpr size_t kMaxConcurrentPeerLayers = 2;

  // `server` passes on what is being installed.
  Installer(images::LocalImages& images, BlobServer& server) : images_(images), server_(server) {}

  struct Request {
    const loop::Job& job;
    images::ImageSource& source;
    // Called on the job's thread.
    ports::ImageDistribution::OnProgress on_progress = [](const ports::LayerProgress&) {};
  };
  // Fetches and verifies the layers that this node lacks. Errors: kInvalid, kLimit, kIo; those of
  // the source.
  Status install(const Request& request, images::RemoteImage remote);

  // In compressed bytes of the layers that this node lacked. `total_bytes` is 0 for an image without
  // a manifest. From other nodes, `done_bytes` is an estimate that jumps at the end of each layer.
  struct Progress {
    uint64_t done_bytes = 0;
    uint64_t total_bytes = 0;
  };
  // Of the running install() of the image with this reference or ID, if there is one. Cheap; may be
  // called from any thread.
  std::optional<Progress> progress(const std::string& reference) const;
  // Returns how much the store can take, without the images that it may remove.
  uint64_t free_bytes() const;
  const layers::LayerStore& store() const { return images_.store(); }

 private:
  struct Installation {
    const Request& request;
    const ports::Image& image;
    Progress progress = {};  // guarded by mutex_
  };
  class ProgressSource;

  Status install_held(Installation& installation, images::RemoteImage& remote);
  Status check_fits(const Request& request, uint64_t missing_bytes);
  Status fetch_exclusively(Installation& installation, const images::LayerBlob& blob);
  Status fetch(Installation& installation, const images::LayerBlob& blob);
  void set_done_bytes(Installation& installation, uint64_t bytes);

  images::LocalImages& images_;
  BlobServer& server_;
  mutable std::mutex mutex_;
  std::list<const Installation*> installations_;  // guarded by mutex_
  std::set<std::string> fetching_;                // diff IDs; guarded by mutex_
};

}  // namespace es::daemon::distribution
