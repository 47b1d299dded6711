#include "services/daemon/distribution/image_scrubber.h"
#include "platform/linux/layers/layer_conversion.h"

#include <utility>

namespace es::daemon::distribution {

namespace {

// Transfers to other nodes and `image load` find damage, too. To look for that reads no file.
constexpr Duration kDamagePollInterval = minutes(1);

}  // namespace

ImageScrubber::ImageScrubber(loop::Loop& loop, const loop::Post& post, images::LocalImages& images,
                             FetchImage fetch, Logger log)
    : loop_(loop),
      images_(images),
      fetch_(std::move(fetch)),
      log_(std::move(log)),
      suspect_timer_(loop, [this] { verify_suspects(); }),
      scrub_timer_(loop, [this] { scrub(); }),
      repair_timer_(loop, [this] { repair_all(); }),
      jobs_(post, 1) {
  images_.watch_mount_failures([this](const std::string& image_id) { suspect(image_id); });
  scrub_timer_.after(kFirstScrubDelay);
  repair_timer_.after(kDamagePollInterval);
}

void ImageScrubber::suspect(const std::string& image_id) {
  suspects_[image_id].is_waiting = true;
  verify_suspects();
}

void ImageScrubber::verify_suspects() {
  const Instant now = loop_.now();
  Instant next = kNever;
  for (auto& [id, one] : suspects_) {
    if (!one.is_waiting) continue;
    if (now < one.not_before) {
      next = earlier(next, one.not_before);
      continue;
    }
    one.is_waiting = false;
    one.not_before = now + one.backoff.next();
    if (const auto image = images_.find(id)) verify({image->layers.begin(), image->layers.end()});
  }
  suspect_timer_.at(next);
}

void ImageScrubber::scrub() {
  scrub_timer_.after(kScrubInterval);
  suspects_.clear();
  std::set<std::string> diff_ids;
  for (const ports::Image& image : images_.list())
    diff_ids.insert(image.layers.begin(), image.layers.end());
  verify(std::move(diff_ids));
}

void ImageScrubber::verify(std::set<std::string> diff_ids) {
  jobs_.start(
      [this, diff_ids = std::move(diff_ids)](const loop::Job& job) {
        Status damage;
        for (const std::string& diff_id : diff_ids) {
          const Status verified = images_.store().verify_layer(diff_id, job.cancellation());
          if (verified.ok() || verified.error().code != Errc::kCorrupt) continue;
          damage = verified;
          if (images_.store().has_only_damaged_tables(diff_id))
            static_cast<void>(rebuild_tables(job, diff_id).ok());  // Otherwise, it is fetched.
        }
        return damage;
      },
      [this](const Status& verified) {
        if (!verified.ok()) log_.warn("an image is damaged", {{"error", verified.error()}});
        repair_all();
      });
}

// Runs on the job's thread. The recipe says where each content is, so this needs no other copy.
Status ImageScrubber::rebuild_tables(const loop::Job& job, const std::string& diff_id) {
  ES_TRY(const layers::PackedLayer layer,
         layers::repack_layer(images_.store(), diff_id, {}, job.cancellation()));
  ES_CHECK(job.call<void>([this](const Done<void>& done) {
    images_.mark_damaged_roots();
    done({});
  }));
  ES_CHECK(images_.change_and_wait(
      [&](images::ImageLibrary& library) { return library.add_layer(layer); }));
  return job.call<void>([this, diff_id](const Done<void>& done) {
    log_.info("the damaged tables of a layer were written again", {{"layer", diff_id}});
    images_.collect_garbage();
    done({});
  });
}

void ImageScrubber::repair_all() {
  if (images_.store().damaged_layers().empty()) {
    repair_backoff_.reset();
    return repair_timer_.after(kDamagePollInterval);
  }
  repair_timer_.after(repair_backoff_.next());
  images_.mark_damaged_roots();
  for (const ports::Image& image : images_.list()) repair(image, {});
}

void ImageScrubber::repair(const ports::Image& image, const RegistryLogin& login) {
  const std::pair key{image.id, login != RegistryLogin()};
  if (!images_.is_damaged(image) || !repairs_.insert(key).second) return;
  const std::string reference =
      image.is_copy && !image.digests.empty() ? image.digests.back() : image.id;
  fetch_({reference, login, image.platform, true}, [this, key, reference](const Status& fetched) {
    repairs_.erase(key);
    if (!fetched.ok()) return;
    log_.info("a damaged image was fetched again", {{"image", reference}});
    images_.collect_garbage();
  });
}

}  // namespace es::daemon::distribution
