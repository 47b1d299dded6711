#pragma once
// Installer: takes images from their sources into the library. Several jobs can use it at once.

#include <mutex>
#include <set>
#include <string>

#include "core/ports/image_supply.h"
#include "platform/linux/loop/jobs.h"
#include "services/images/image_source.h"
#include "services/images/local_images.h"

namespace es::distribution {

class Installer {
 public:
  // More would share the same link and card, and each needs a megabyte of memory.
  static constexpr size_t kMaxLayersAtOnce = 3;

  Installer(images::LocalImages& images, std::function<void(const std::string&)> log)
      : images_(images), log_(std::move(log)) {}

  struct Order {
    const loop::Job& job;
    images::ImageSource& source;
    ports::ImageSupply::OnProgress on_progress = [](const ports::LayerProgress&) {
    };  // on the job's thread
  };
  // Fetches and verifies the layers that this node lacks. Errors: kInvalid, kLimit, kIo; those of
  // the source.
  Status install(const Order& order, images::RemoteImage remote);

  uint64_t evictions() const { return evictions_; }

 private:
  Status install_held(const Order& order, images::RemoteImage& remote);
  Status fetch_in_turn(const Order& order, const images::LayerBlob& blob);
  Status fetch(const Order& order, const images::LayerBlob& blob);
  void evict_oldest(const loop::Done<void>& done);

  images::LocalImages& images_;
  std::function<void(const std::string&)> log_;  // on the loop's thread
  uint64_t evictions_ = 0;                       // the same
  std::mutex mutex_;
  std::set<std::string> fetching_;  // diff IDs; guarded by mutex_
};

}  // namespace es::distribution
