#include "services/daemon/distribution/installer.h"

#include <algorithm>
#include <atomic>

#include "core/base/amount.h"
#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/os/disk_space.h"
#include "services/shared/images/reference.h"

namespace es::daemon::distribution {

namespace {

using Step = ports::LayerProgress::Step;

// Returns how much a source may send for a layer whose blob has this size in the manifest. A peer sends
// the tar archive, which is up to `ratio` times as large. An image without a manifest has no bound.
uint64_t allowed_bytes(const images::LayerBlob& blob, uint64_t ratio) {
  constexpr uint64_t kSlackBytes = 16 << 20;
  return blob.size_bytes == 0 ? UINT64_MAX : blob.size_bytes * ratio + kSlackBytes;
}
constexpr uint64_t kMaxCompressionRatio = 1'032;  // of DEFLATE
constexpr uint64_t kUsualCompressionRatio = 8;    // real layers stay below it

}  // namespace

// Reports progress ten times a second, and fails if the layer exceeds the size limit.
class Installer::ProgressSource final : public layers::ByteSource {
 public:
  ProgressSource(Installer& installer, Installation& installation, const images::LayerBlob& blob,
                 BlobServer::Announcement& announcement)
      : installer_(installer),
        installation_(installation),
        announcement_(announcement),
        from_(installation.request.source.layer(blob)),
        max_bytes_(
            allowed_bytes(blob, installation.request.source.is_peer() ? kMaxCompressionRatio : 1)),
        progress_{blob.digest, Step::kDownloading, 0, blob.size_bytes},
        done_before_bytes_(installation.progress.done_bytes) {}

  Result<std::string_view> next() override {
    if (std::max(progress_.done_bytes, progress_.total_bytes) > layers::LayerLimits().max_bytes)
      return over_limit("it is larger than 8 GiB");
    announcement_.advance();  // earlier chunks have been written meanwhile
    ES_TRY(const std::string_view chunk, from_->next());
    done_bytes_ = progress_.done_bytes += chunk.size();
    if (progress_.done_bytes > max_bytes_) return invalid("it is larger than its manifest says");
    if (const Instant now = os::steady_now(); now >= next_report_) {
      next_report_ = now + milliseconds(100);
      report();
    }
    return chunk;
  }

  // May be called from any thread.
  uint64_t done_bytes() const { return done_bytes_; }

 private:
  void report() {
    const Request& request = installation_.request;
    request.on_progress(progress_);
    uint64_t bytes =
        request.source.is_peer() ? request.source.received_bytes() : progress_.done_bytes;
    if (progress_.total_bytes > 0) bytes = std::min(bytes, progress_.total_bytes);
    installer_.set_done_bytes(installation_, done_before_bytes_ + bytes);
  }

  Installer& installer_;
  Installation& installation_;
  BlobServer::Announcement& announcement_;
  std::unique_ptr<layers::ByteSource> from_;
  uint64_t max_bytes_;
  ports::LayerProgress progress_;
  std::atomic<uint64_t> done_bytes_ = 0;
  uint64_t done_before_bytes_;  // of the image
  Instant next_report_;
};

std::optional<Installer::Progress> Installer::progress(const std::string& reference) const {
  const size_t at = reference.find('@');
  const std::string name = images::familiar_reference(reference).value_or("");
  const std::lock_guard lock(mutex_);
  for (const Installation* one : installations_) {
    const ports::Image& image = one->image;
    const std::string_view digest =
        std::string_view(reference).substr(at == reference.npos ? 0 : at + 1);
    const auto has_digest = [&](const std::string& named) { return named.ends_with(digest); };
    if (image.id == digest || std::ranges::count(image.tags, name) > 0 ||
        (at != reference.npos && std::ranges::any_of(image.digests, has_digest)))
      return one->progress;
  }
  return std::nullopt;
}

void Installer::set_done_bytes(Installation& installation, uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  installation.progress.done_bytes = bytes;
}

Status Installer::install(const Request& request, images::RemoteImage remote) {
  const std::vector<std::string> layers = remote.planned.image.layers;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.hold(layers);
    return Status();
  }));
  Installation installation{request, remote.planned.image};
  const Status installed = install_held(installation, remote);
  {
    const std::lock_guard lock(mutex_);
    installations_.remove(&installation);
  }
  // Complete layers stay for the next attempt, if one can succeed.
  const Errc code = installed.ok() ? Errc::kUnavailable : installed.error().code;
  const bool is_permanent = code == Errc::kInvalid || code == Errc::kLimit || code == Errc::kIo;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.release(layers);
    return is_permanent ? library.collect_garbage() : Status();
  }));
  return installed;
}

Status Installer::install_held(Installation& installation, images::RemoteImage& remote) {
  const Request& request = installation.request;
  const layers::LayerStore& store = images_.store();
  std::list<BlobServer::Announcement> documents;
  const auto announce = [&](const std::string& text) {
    documents.emplace_back(server_, PartReader::Arrival{layers::digest_of(text), text});
  };
  announce(remote.planned.config_text);
  for (const std::string& manifest : remote.planned.manifests) announce(manifest);
  std::vector<images::LayerBlob> missing;
  for (const images::LayerBlob& blob : remote.layers) {
    const bool exists = store.has_intact_layer(blob.diff_id);
    request.on_progress({blob.digest, exists ? Step::kExists : Step::kWaiting});
    if (exists) continue;
    missing.push_back(blob);
    installation.progress.total_bytes += blob.size_bytes;
  }
  // A node sends only the chunks that this one lacks, so the size says little about its layers.
  // A layer above the limit has an error of its own.
  const bool is_too_large = std::ranges::any_of(missing, [](const images::LayerBlob& blob) {
    return blob.size_bytes > layers::LayerLimits().max_bytes;
  });
  if (!request.source.is_peer() && !is_too_large)
    ES_CHECK(check_fits(request, installation.progress.total_bytes));
  {
    const std::lock_guard lock(mutex_);
    installations_.push_back(&installation);
  }
  uint64_t done_bytes = 0;
  for (const images::LayerBlob& blob : missing) {
    if (const Status fetched = fetch_exclusively(installation, blob); !fetched.ok())
      return Error{fetched.error().code,
                   "layer " + blob.digest.substr(7, 12) + ": " + fetched.error().message,
                   fetched.error().reason};
    request.on_progress({blob.digest, Step::kComplete});
    done_bytes += blob.size_bytes;
    if (done_bytes > 0) set_done_bytes(installation, done_bytes);
  }
  for (const images::LayerBlob& blob : remote.layers) {
    ES_TRY(const auto sizes, store.layer_summary(blob.diff_id));
    remote.planned.image.size_bytes += static_cast<int64_t>(sizes.content_bytes);
  }
  return images_.change_and_wait([&](images::ImageLibrary& library) -> Status {
    ES_CHECK(library.add_images({remote.planned}));
    return {};
  });
}

uint64_t Installer::free_bytes() const {
  const DiskSpace disk = os::disk_space(store().packs_dir());
  if (disk.total_bytes == 0) return UINT64_MAX / 2;
  return static_cast<uint64_t>(std::max<int64_t>(disk.available_bytes - disk.low_bytes() / 2, 0));
}

// A pack takes about as much as the compressed layer, and the link may be metered.
Status Installer::check_fits(const Request& request, uint64_t missing_bytes) {
  if (missing_bytes <= free_bytes()) return {};
  ES_TRY(const uint64_t removable_bytes, request.job.call<uint64_t>([this](const auto& done) {
    done(images_.removable_bytes(images::Reclaim::kCopies));
  }));
  const uint64_t room_bytes = free_bytes() + removable_bytes;
  if (missing_bytes <= room_bytes) return {};
  return Error{Errc::kLimit,
               "the disk is almost full: the image needs at least " + human_size(missing_bytes) +
                   ", so " + human_size(missing_bytes - room_bytes) +
                   " are missing; remove what you do not need",
               Reason::kNoRoom};
}

// The images of a stack often have the same base. Only one job fetches it.
Status Installer::fetch_exclusively(Installation& installation, const images::LayerBlob& blob) {
  const Request& request = installation.request;
  if (images_.store().has_intact_layer(blob.diff_id)) return {};
  // A job takes its lock only after its source has taken its own. Otherwise, two nodes that are
  // each other's source for two images could wait for each other.
  ES_CHECK(request.source.await_layer(blob));
  const size_t limit = request.source.is_peer() ? kMaxConcurrentPeerLayers : kMaxConcurrentLayers;
  const auto try_acquire = [&] {
    const std::lock_guard lock(mutex_);
    return fetching_.size() < limit && fetching_.insert(blob.diff_id).second;
  };
  while (!try_acquire()) ES_CHECK(request.job.cancellation().sleep(milliseconds(50)));
  Status fetched =
      images_.store().has_intact_layer(blob.diff_id) ? Status() : fetch(installation, blob);
  // Two different chunks can have the same hash, and a mirror can have a damaged layer.
  if (!fetched.ok() && fetched.error().code == Errc::kInvalid && request.source.fall_back())
    fetched = fetch(installation, blob);
  const std::lock_guard lock(mutex_);
  fetching_.erase(blob.diff_id);
  return fetched;
}

Status Installer::fetch(Installation& installation, const images::LayerBlob& blob) {
  const Request& request = installation.request;
  layers::LayerLimits limits;
  ES_TRY(const auto files, images_.store().begin_layer());
  BlobServer::Announcement announcement(server_,
                                        {blob.diff_id, {}, files->recipe_path, files->extents});
  ProgressSource source(*this, installation, blob, announcement);
  // Nothing is verified yet, so only a size that the manifest explains may cost other images.
  limits.reclaim_space = [&] {
    return source.done_bytes() <= allowed_bytes(blob, kUsualCompressionRatio) &&
           request.job
               .call<void>([this](const auto& done) {
                 images_.evict_oldest(images::Reclaim::kCopies, done);
               })
               .ok();
  };
  ES_TRY(const layers::PackedLayer layer,
         layers::pack_blob(source, images_.store(), files, limits));
  // Other nodes send the tar archive, not the registry's blob.
  const bool is_blob = layer.blob_digest == blob.digest || layer.blob_digest == blob.diff_id;
  if (!is_blob || layer.diff_id != blob.diff_id)
    return invalid("its content does not match its digest");
  announcement.complete();
  ES_CHECK(images_.store().sync());
  return images_.change_and_wait(
      [&](images::ImageLibrary& library) { return library.add_layer(layer); });
}

}  // namespace es::daemon::distribution
