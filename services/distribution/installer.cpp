#include "services/distribution/installer.h"

namespace es::distribution {

namespace {

using Step = ports::LayerProgress::Step;

// Reports progress ten times a second, and fails if the layer exceeds the size limit.
class ProgressSource final : public layers::ByteSource {
 public:
  ProgressSource(const Installer::Request& request, const images::LayerBlob& blob)
      : request_(request),
        from_(request.source.layer(blob)),
        progress_{blob.digest, Step::kDownloading, 0, blob.size_bytes} {}

  Result<std::string_view> next() override {
    if (std::max(progress_.done_bytes, progress_.total_bytes) > layers::LayerLimits().max_bytes)
      return Error{Errc::kLimit, "it is larger than 8 GiB"};
    ES_TRY(const std::string_view chunk, from_->next());
    progress_.done_bytes += chunk.size();
    if (const Instant now = os::steady_now(); now >= next_report_) {
      next_report_ = now + milliseconds(100);
      request_.on_progress(progress_);
    }
    return chunk;
  }

 private:
  const Installer::Request& request_;
  std::unique_ptr<layers::ByteSource> from_;
  ports::LayerProgress progress_;
  Instant next_report_;
};

}  // namespace

Status Installer::install(const Request& request, images::RemoteImage remote) {
  const std::vector<std::string> layers = remote.planned.image.layers;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.hold(layers);
    return Status();
  }));
  const Status installed = install_held(request, remote);
  // Complete layers stay for the next attempt, if one can succeed.
  const Errc code = installed.ok() ? Errc::kUnavailable : installed.error().code;
  const bool is_permanent = code == Errc::kInvalid || code == Errc::kLimit || code == Errc::kIo;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.release(layers);
    return is_permanent ? library.collect_garbage() : Status();
  }));
  return installed;
}

Status Installer::install_held(const Request& request, images::RemoteImage& remote) {
  const layers::LayerStore& store = images_.store();
  std::vector<images::LayerBlob> missing;
  for (const images::LayerBlob& blob : remote.layers) {
    const bool exists = store.layer_archive(blob.diff_id).ok();
    request.on_progress({blob.digest, exists ? Step::kExists : Step::kWaiting});
    if (!exists) missing.push_back(blob);
  }
  for (const images::LayerBlob& blob : missing) {
    if (const Status fetched = fetch_exclusively(request, blob); !fetched.ok())
      return Error{fetched.error().code,
                   "layer " + blob.digest.substr(7, 12) + ": " + fetched.error().message};
    request.on_progress({blob.digest, Step::kComplete});
  }
  for (const images::LayerBlob& blob : remote.layers) {
    ES_TRY(const auto sizes, store.layer_sizes(blob.diff_id));
    remote.planned.image.size_bytes += static_cast<int64_t>(sizes.content_bytes);
  }
  return images_.change_and_wait([&](images::ImageLibrary& library) -> Status {
    ES_CHECK(library.add_images({remote.planned}));
    return {};
  });
}

// The images of a stack often have the same base. Only one job fetches it.
Status Installer::fetch_exclusively(const Request& request, const images::LayerBlob& blob) {
  const auto try_acquire = [&] {
    const std::lock_guard lock(mutex_);
    return fetching_.size() < kMaxConcurrentLayers && fetching_.insert(blob.diff_id).second;
  };
  while (!try_acquire()) ES_CHECK(request.job.cancellation().sleep(milliseconds(50)));
  Status fetched =
      images_.store().layer_archive(blob.diff_id).ok() ? Status() : fetch(request, blob);
  const std::lock_guard lock(mutex_);
  fetching_.erase(blob.diff_id);
  return fetched;
}

Status Installer::fetch(const Request& request, const images::LayerBlob& blob) {
  layers::LayerLimits limits;
  limits.reclaim_space = [&] {
    return request.job.call<void>([this](const auto& done) { evict_oldest(done); }).ok();
  };
  ES_TRY(layers::TemporaryDirectory temporary, images_.store().make_temporary());
  ES_TRY(const std::string directory, temporary.add_directory());
  ProgressSource source(request, blob);
  ES_TRY(const layers::UnpackedLayer layer, layers::unpack_blob(source, directory, limits));
  // Other nodes send a layer without its compression.
  const bool is_blob = layer.blob_digest == blob.digest || layer.blob_digest == blob.diff_id;
  if (!is_blob || layer.diff_id != blob.diff_id)
    return invalid("its content does not match its digest");
  ES_CHECK(images_.store().sync());
  return images_.change_and_wait(
      [&](images::ImageLibrary& library) { return library.add_layer(layer); });
}

// Never removes an image that a user has loaded: there may be no other copy.
void Installer::evict_oldest(const Done<void>& done) {
  for (const ports::Image& image : images_.list()) {
    if (!image.is_copy || images_.count_users(image.id) > 0) continue;
    log_.info("removing an unused image",
              {{"image", image.tags.empty() ? image.id : image.tags.front()},
               {"reason", "the disk is almost full"}});
    ++evictions_;
    return images_.remove(image.id, true, done);
  }
  done(not_found("all images are needed"));
}

}  // namespace es::distribution
