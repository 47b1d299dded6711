#include "services/distribution/installer.h"

namespace es::distribution {

namespace {

using Step = ports::LayerProgress::Step;

// Reports progress ten times a second, and ends a stream that has no end.
class WatchedSource final : public layers::ByteSource {
 public:
  WatchedSource(const Installer::Order& order, const images::LayerBlob& blob)
      : order_(order),
        from_(order.source.layer(blob)),
        progress_{blob.digest, Step::kDownloads, 0, blob.size_bytes} {}

  Result<std::string_view> next() override {
    if (std::max(progress_.done_bytes, progress_.total_bytes) > layers::LayerLimits().max_bytes)
      return Error{Errc::kLimit, "it is larger than 8 GiB"};
    ES_TRY(const std::string_view piece, from_->next());
    progress_.done_bytes += piece.size();
    if (const Instant now = os::steady_now(); now >= next_report_) {
      next_report_ = now + milliseconds(100);
      order_.on_progress(progress_);
    }
    return piece;
  }

 private:
  const Installer::Order& order_;
  std::unique_ptr<layers::ByteSource> from_;
  ports::LayerProgress progress_;
  Instant next_report_;
};

}  // namespace

Status Installer::install(const Order& order, images::RemoteImage remote) {
  const std::vector<std::string> layers = remote.planned.image.layers;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.hold(layers);
    return Status();
  }));
  const Status installed = install_held(order, remote);
  // Complete layers stay for the next attempt, if one can succeed.
  const Errc code = installed.ok() ? Errc::kUnavailable : installed.error().code;
  const bool is_hopeless = code == Errc::kInvalid || code == Errc::kLimit || code == Errc::kIo;
  ES_CHECK(images_.change_and_wait([&](images::ImageLibrary& library) {
    library.release(layers);
    return is_hopeless ? library.collect_garbage() : Status();
  }));
  return installed;
}

Status Installer::install_held(const Order& order, images::RemoteImage& remote) {
  const layers::LayerStore& store = images_.store();
  std::vector<images::LayerBlob> missing;
  for (const images::LayerBlob& blob : remote.layers) {
    const bool exists = store.layer_archive(blob.diff_id).ok();
    order.on_progress({blob.digest, exists ? Step::kExists : Step::kWaits});
    if (!exists) missing.push_back(blob);
  }
  for (const images::LayerBlob& blob : missing) {
    if (const Status fetched = fetch_in_turn(order, blob); !fetched.ok())
      return Error{fetched.error().code,
                   "layer " + blob.digest.substr(7, 12) + ": " + fetched.error().message};
    order.on_progress({blob.digest, Step::kComplete});
  }
  for (const images::LayerBlob& blob : remote.layers) {
    ES_TRY(const auto sizes, store.layer_sizes(blob.diff_id));
    remote.planned.image.size_bytes += static_cast<int64_t>(sizes.content_bytes);
  }
  return images_.change_and_wait([&](images::ImageLibrary& library) -> Status {
    ES_CHECK(library.adopt({remote.planned}));
    return {};
  });
}

// The images of a stack often have the same base. Only one job fetches it.
Status Installer::fetch_in_turn(const Order& order, const images::LayerBlob& blob) {
  const auto takes_turn = [&] {
    const std::lock_guard lock(mutex_);
    return fetching_.size() < kMaxLayersAtOnce && fetching_.insert(blob.diff_id).second;
  };
  while (!takes_turn()) ES_CHECK(order.job.cancellation().sleep(milliseconds(50)));
  Status fetched = images_.store().layer_archive(blob.diff_id).ok() ? Status() : fetch(order, blob);
  const std::lock_guard lock(mutex_);
  fetching_.erase(blob.diff_id);
  return fetched;
}

Status Installer::fetch(const Order& order, const images::LayerBlob& blob) {
  layers::LayerLimits limits;
  limits.make_room = [&] {
    return order.job.ask<void>([this](const auto& done) { evict_oldest(done); }).ok();
  };
  ES_TRY(layers::TemporaryDirectory temporary, images_.store().make_temporary());
  ES_TRY(const std::string directory, temporary.add_directory());
  WatchedSource source(order, blob);
  ES_TRY(const layers::UnpackedLayer layer, layers::unpack_blob(source, directory, limits));
  // Other nodes send a layer without its compression.
  const bool is_blob = layer.blob_digest == blob.digest || layer.blob_digest == blob.diff_id;
  if (!is_blob || layer.diff_id != blob.diff_id)
    return invalid("its content does not match its digest");
  ES_CHECK(images_.store().sync());
  return images_.change_and_wait(
      [&](images::ImageLibrary& library) { return library.adopt_layer(layer); });
}

// Never takes an image that a user has loaded: there may be no other copy.
void Installer::evict_oldest(const loop::Done<void>& done) {
  for (const ports::Image& image : images_.list()) {
    if (!image.is_copy || images_.count_users(image.id) > 0) continue;
    log_("the disk is almost full; removing the unused image " +
         (image.tags.empty() ? image.id : image.tags.front()));
    ++evictions_;
    return images_.remove(image.id, true, done);
  }
  done(not_found("all images are needed"));
}

}  // namespace es::distribution
