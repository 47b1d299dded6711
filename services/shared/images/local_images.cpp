#include "services/shared/images/local_images.h"

#include <algorithm>

#include "core/model/config_archive.h"
#include "platform/linux/os/cancellation.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/images/platform_match.h"
#include "services/shared/images/reference.h"

namespace es::images {

namespace {

// A shorter prefix of an ID matches no image. It would hardly ever be unique.
constexpr size_t kMinIdPrefixDigits = 2;
constexpr Duration kMaxWaitForLoad = hours(24);

}  // namespace

// Shared by the upload and the job that reads it. `events` are called on the loop's thread, and no
// longer after `closed` is set.
struct ImageUpload::Listener {
  Events events;
  bool closed = false;

  void complete(Result<std::vector<std::string>> result) {
    if (std::exchange(closed, true)) return;
    if (events.done) events.done(std::move(result));
  }
};

ImageUpload::ImageUpload(std::shared_ptr<layers::ChunkPipe> pipe,
                         std::shared_ptr<Listener> listener)
    : pipe_(std::move(pipe)), listener_(std::move(listener)) {}

ImageUpload::~ImageUpload() {
  if (finished_) return;  // a complete archive is still loaded, and `done` is called
  listener_->closed = true;
  pipe_->abort({Errc::kUnavailable, "the archive is incomplete"});
}

void ImageUpload::feed(std::string_view chunk) {
  if (!pipe_->push(std::string(chunk)) && !listener_->closed) listener_->events.flow(true);
}

void ImageUpload::finish() {
  finished_ = true;
  pipe_->finish();
}

Result<std::unique_ptr<LocalImages>> LocalImages::open(LocalImagesOptions options) {
  ES_TRY(ImageLibrary library, ImageLibrary::open(options.dir));
  ES_TRY(layers::Overlay overlay,
         layers::Overlay::open(options.dir + "/mounts", library.layers().layers_dir()));
  return std::unique_ptr<LocalImages>(
      new LocalImages(std::move(options), std::move(library), std::move(overlay)));
}

LocalImages::LocalImages(LocalImagesOptions options, ImageLibrary library, layers::Overlay overlay)
    : options_(std::move(options)),
      stored_images_(library.images()),
      images_(stored_images_),
      warnings_(library.warnings()),
      library_(std::move(library)),
      overlay_(std::move(overlay)) {
  for (const auto& [task, image_id] : overlay_.tasks()) used_[task] = {image_id};
}

LocalImages::~LocalImages() {
  for (const auto& [pipe, job] : loads_) {
    pipe->abort({Errc::kUnavailable, "the daemon is stopping"});
    loaders_.cancel(job);  // it may wait for the loop to free space
  }
  for (loop::Jobs* jobs : {&loaders_, &disk_, &mounter_}) jobs->wait_until_idle();
}

std::function<void()> LocalImages::on_loop(std::function<void()> function) {
  return [alive = std::weak_ptr<int>(alive_), function = std::move(function)] {
    if (!alive.expired()) function();
  };
}

const ports::Image* LocalImages::find_digest(std::string_view digest,
                                             const Platform& platform) const {
  const ports::Image* found = nullptr;
  for (const ports::Image& image : images_) {
    if (!is_known_by(image, digest)) continue;
    if (found == nullptr ||
        match_platform(platform, image.platform) > match_platform(platform, found->platform))
      found = &image;
  }
  return found;
}

const ports::Image* LocalImages::find_image(const std::string& reference) const {
  if (const auto name = familiar_reference(reference); name.ok()) {
    if (const size_t at = name->find('@'); at != name->npos)
      return find_digest(name->substr(at + 1), options_.node);
    for (const ports::Image& image : images_) {
      if (std::find(image.tags.begin(), image.tags.end(), *name) != image.tags.end()) return &image;
    }
  }
  const std::string prefix = reference.starts_with("sha256:") ? reference : "sha256:" + reference;
  if (prefix.size() < 7 + kMinIdPrefixDigits) return nullptr;
  const ports::Image* found = nullptr;
  for (const ports::Image& image : images_) {
    if (!image.id.starts_with(prefix)) continue;
    if (found != nullptr) return nullptr;  // not unique
    found = &image;
  }
  return found;
}

std::optional<ports::Image> LocalImages::find(const std::string& reference) const {
  const ports::Image* found = find_image(reference);
  return found != nullptr ? std::optional(*found) : std::nullopt;
}

void LocalImages::mount(TaskId task, const std::string& image_id, ports::LayerForm form,
                        std::function<void(Result<std::string>)> done) {
  const auto image = std::find_if(images_.begin(), images_.end(),
                                  [&](const auto& one) { return one.id == image_id; });
  // The list may still contain an image that is being removed.
  if (image == images_.end() || removing_.contains(image_id)) {
    return options_.post(
        on_loop([done, image_id] { done(not_found("No such image: " + image_id)); }));
  }
  const uint64_t mount = ++mounts_;
  mounter_.start<std::string>(
      [this, task, image_id, form, diff_ids = image->layers](const loop::Job&) {
        auto rootfs = mount_root(task, image_id, diff_ids, form);
        if (!rootfs.ok()) (void)overlay_.unmount(task);  // removes an incomplete mount
        return rootfs;
      },
      [this, task, image_id, mount, done](Result<std::string> rootfs) {
        if (!rootfs.ok() && on_mount_failure_) on_mount_failure_(image_id);
        if (!rootfs.ok() && last_mount(task) == mount) used_.erase(task);
        done(std::move(rootfs));
      });
  used_[task] = {image_id, mount, is_damaged(*image)};
}

// Runs on the mounter's thread. Packs need more of the one page that a mount has for its options than plain
// directories do.
Result<std::string> LocalImages::mount_root(TaskId task, const std::string& image_id,
                                            const std::vector<std::string>& diff_ids,
                                            ports::LayerForm form) {
  if (form == ports::LayerForm::kUnpacked) {
    for (const std::string& diff_id : diff_ids) ES_CHECK(store().unpack_layer(diff_id));
  }
  Result<layers::LowerLayers> lower = store().mount_layers(diff_ids);
  if (!lower.ok()) return lower.error();
  Result<std::string> rootfs = overlay_.mount(task, image_id, *lower);
  if (rootfs.ok() || rootfs.error().code != Errc::kLimit || lower->mounts.empty()) return rootfs;
  lower->mounts.clear();
  lower->lock.reset();
  return mount_root(task, image_id, diff_ids, ports::LayerForm::kUnpacked);
}

bool LocalImages::is_damaged(const ports::Image& image) const {
  const std::set<std::string> damaged = store().damaged_layers();
  return std::ranges::any_of(image.layers,
                             [&](const std::string& one) { return damaged.contains(one); });
}

void LocalImages::mark_damaged_roots() {
  for (auto& [task, use] : used_) {
    const ports::Image* const image = find_image(use.image_id);
    if (image != nullptr && is_damaged(*image)) use.is_damaged = true;
  }
}

LocalImages::Root LocalImages::root_of(TaskId task) const {
  const auto use = used_.find(task);
  return use == used_.end() ? Root() : Root{use->second.image_id, use->second.is_damaged};
}

void LocalImages::collect_garbage() {
  change([](ImageLibrary& library) { return library.collect_garbage(); }, [](const Status&) {});
}

uint64_t LocalImages::last_mount(TaskId task) const {
  const auto use = used_.find(task);
  return use == used_.end() ? 0 : use->second.mount;
}

// If the root cannot be removed, the daemon tries again at its next start.
void LocalImages::unmount(TaskId task) {
  for (size_t i = 0; i < kMaxFileImages; ++i) {
    if (used_.contains(file_image_mount(task, i))) remove_mount(file_image_mount(task, i));
  }
  remove_mount(task);
}

void LocalImages::remove_mount(TaskId task) {
  mounter_.start<bool>([this, task](const loop::Job&) { return overlay_.unmount(task).ok(); },
                       [this, task, mount = last_mount(task)](const Result<bool>& is_removed) {
                         if (last_mount(task) != mount) return;
                         if (is_removed.ok() && *is_removed) used_.erase(task);
                         if (!is_removed.ok() && is_removed.error().code == Errc::kLimit)
                           remove_mount(task);
                       });
}

void LocalImages::reuse_if_unchanged(TaskId from, TaskId to,
                                     std::vector<std::string> mount_points) {
  const Root root = root_of(from);
  const ports::Image* const image = root.is_damaged ? find_image(root.image_id) : nullptr;
  if (image != nullptr && !is_damaged(*image)) return unmount(from);  // it has been repaired
  mounter_.start(
      [this, from, to, paths = std::move(mount_points)](const loop::Job&) {
        return overlay_.reuse(from, to, paths) ? Status() : overlay_.unmount(from);
      },
      [](const Status&) {});
  if (from != to) unmount(from);  // nothing is left, unless that job has failed
}

size_t LocalImages::count_users(const std::string& image_id) const {
  return static_cast<size_t>(std::ranges::count_if(
      used_, [&](const auto& use) { return use.second.image_id == image_id; }));
}

void LocalImages::keep_tasks(const std::set<TaskId>& tasks) {
  std::set<TaskId> kept = tasks;
  for (const TaskId task : tasks) {
    for (size_t i = 0; i < kMaxFileImages; ++i) kept.insert(file_image_mount(task, i));
  }
  for (const auto& [task, use] : used_) {
    if (!kept.contains(task)) remove_mount(task);
  }
}

void LocalImages::after_unmounts(std::function<void()> done) {
  mounter_.start([](const loop::Job&) { return Status(); },
                 [done = std::move(done)](const Status&) { done(); });
}

void LocalImages::tag(const std::string& reference, const std::string& name,
                      std::function<void(Status)> done) {
  const ports::Image* image = find_image(reference);
  if (image == nullptr) return done(not_found("No such image: " + reference));
  const auto tag = familiar_reference(name);
  if (!tag.ok()) return done(tag.error());
  if (tag->find('@') != tag->npos)
    return done(invalid("refusing to create a tag with a digest reference"));
  // The new name stands for all platforms that the old one has.
  const std::string digest =
      image->is_copy ? "" : digest_of_tag(*image, familiar_reference(reference).value_or(""));
  change([id = image->id, tag = *tag,
          digest](ImageLibrary& library) { return library.tag(id, tag, digest); },
         done);
}

void LocalImages::create_index(const std::string& name, std::vector<std::string> digests,
                               std::function<void(Status)> done) {
  const auto tag = familiar_reference(name);
  if (!tag.ok()) return done(tag.error());
  if (tag->find('@') != tag->npos) return done(invalid("the name of an index has no digest"));
  change([this, tag = *tag, digests = std::move(digests)](
             ImageLibrary& library) { return library.create_index(tag, digests, options_.node); },
         done);
}

// A name that is outdated gives way only once, because a user may load its image again.
void LocalImages::retain(ImageRetention retention) {
  for (const std::string& reference : retention.outdated) {
    const ImagePin pin = ImagePin::parse(reference);
    const ports::Image* const image = find_image(pin.name);
    if (image != nullptr && digest_of_tag(*image, pin.name) == pin.digest &&
        std::ranges::count(retention_.outdated, reference) == 0)
      change([pin](ImageLibrary& library) { return library.mark_copied(pin.name); },
             [](const Status&) {});
  }
  retention_ = std::move(retention);
}

void LocalImages::watch(std::function<void(std::vector<StoredImage>)> on_change) {
  on_change_ = std::move(on_change);
  on_change_(stored_images_of(stored_images_));
}

bool LocalImages::may_collect(Reclaim limit) const {
  return !retention_.needed.empty() && loads_.empty() &&
         (limit != Reclaim::kSuperseded || os::steady_now() >= expects_load_until_);
}

void LocalImages::expect_load() { expects_load_until_ = os::steady_now() + kMaxWaitForLoad; }

void LocalImages::evict_oldest(Reclaim limit, const Done<void>& done,
                               const std::vector<std::string>& spared) {
  std::set<const ports::Image*> wanted;
  for (const std::string& reference : spared) wanted.insert(find_image(reference));
  const ports::Image* const image = next_to_remove(
      images_, retention_, limit,
      [&](const ports::Image& one) { return wanted.contains(&one) || count_users(one.id) > 0; });
  if (image == nullptr) return done(not_found("all images are needed"));
  options_.log.info(
      "removing an unused image",
      {{"image", image->tags.empty() ? image->id : image->tags.front()},
       {"reason", limit == Reclaim::kSuperseded ? "it is superseded" : "the disk is almost full"}});
  ++evictions_;
  remove(std::string(image->id), true, done);
}

uint64_t LocalImages::removable_bytes(Reclaim limit) const {
  std::set<const ports::Image*> counted;
  uint64_t bytes = 0;
  for (;;) {
    const ports::Image* const image = next_to_remove(
        images_, retention_, limit,
        [&](const ports::Image& one) { return counted.contains(&one) || count_users(one.id) > 0; });
    if (image == nullptr) return bytes;
    counted.insert(image);
    // An image may have its pack and its plain directories.
    bytes += 2 * static_cast<uint64_t>(image->size_bytes);
  }
}

// Follows Docker's rules: removing a name removes only this name if the image has others; removing
// an id with several names requires `force`.
void LocalImages::remove(const std::string& reference, bool force,
                         std::function<void(Status)> done) {
  const ports::Image* found = find_image(reference);
  if (found == nullptr) return done(not_found("No such image: " + reference));
  const ports::Image image = *found;
  const auto name = familiar_reference(reference);
  const bool by_name =
      name.ok() && std::find(image.tags.begin(), image.tags.end(), *name) != image.tags.end();
  if (by_name && image.tags.size() > 1) {
    change([tag = *name](ImageLibrary& library) { return library.untag(tag); }, done);
    for (ports::Image& one : images_) std::erase(one.tags, *name);
    return;
  }
  for (const auto& [task, use] : used_) {
    if (use.image_id != image.id) continue;
    return done(conflict("conflict: unable to remove \"" + reference +
                         "\": image is being used by task " + task.to_string()));
  }
  if (is_kept(image, retention_)) {
    return done(conflict("conflict: unable to remove \"" + reference +
                         "\": a service or its rollback uses this loaded image; update or remove "
                         "the service first"));
  }
  if (!by_name && image.tags.size() > 1 && !force) {
    return done(conflict("conflict: unable to delete " + reference +
                         " (must be forced) - image is referenced in multiple repositories"));
  }
  removing_.insert(image.id);
  change([id = image.id](ImageLibrary& library) { return library.remove(id); },
         [this, id = image.id, done](const Status& removed) {
           removing_.erase(removing_.find(id));
           done(removed);
         });
  std::erase_if(images_, [&](const ports::Image& one) { return one.id == image.id; });
}

void LocalImages::change(const std::function<Status(ImageLibrary&)>& change,
                         const std::function<void(Status)>& done) {
  disk_.start([this, change](const loop::Job&) { return apply(change); },
              [this, done](const Status& changed) {
                if (!changed.ok()) images_ = stored_images_;  // the job may not have run
                done(changed);
              });
}

Status LocalImages::change_and_wait(const std::function<Status(ImageLibrary&)>& change) {
  return disk_.run_and_wait([&] { return apply(change); });
}

// Runs on the library's thread. After the change, even a failed one, copies the list of images.
Status LocalImages::apply(const std::function<Status(ImageLibrary&)>& change) {
  Status changed = change(library_);
  options_.post(on_loop([this, images = library_.images()] {
    images_ = stored_images_ = images;
    if (on_change_) on_change_(stored_images_of(images));
  }));
  return changed;
}

std::unique_ptr<ImageUpload> LocalImages::load(ImageUpload::Events events,
                                               std::vector<std::string> allowed_names) {
  auto listener = std::make_shared<ImageUpload::Listener>();
  listener->events = std::move(events);
  auto pipe = std::make_shared<layers::ChunkPipe>([this, listener] {
    options_.post(on_loop([listener] {
      if (!listener->closed && listener->events.flow) listener->events.flow(false);
    }));
  });
  start_load(pipe, listener, std::move(allowed_names));
  return std::unique_ptr<ImageUpload>(new ImageUpload(std::move(pipe), std::move(listener)));
}

void LocalImages::start_load(const std::shared_ptr<layers::ChunkPipe>& pipe,
                             const std::shared_ptr<ImageUpload::Listener>& listener,
                             std::vector<std::string> allowed_names) {
  // The sender may be paused, so it must be resumed before it gets the error.
  const auto fail = [this, pipe, listener](const Error& error) {
    pipe->close_reader();
    options_.post(on_loop([listener, error] { listener->complete(error); }));
  };
  if (loads_.size() >= kMaxLoads) {
    return fail(over_limit("this node is already loading " + std::to_string(kMaxLoads) +
                           " archives; try again when one of them has finished"));
  }
  loads_[pipe] = loaders_.start<std::vector<std::string>>(
      [this, pipe, allowed = std::move(allowed_names)](const loop::Job& job) {
        auto loaded = read_load(job, *pipe, allowed);
        pipe->close_reader();
        return loaded;
      },
      [this, pipe, listener, fail](Result<std::vector<std::string>> loaded) {
        loads_.erase(pipe);
        if (!loaded.ok()) return fail(loaded.error());
        expects_load_until_ = {};
        // The leader may not have heard yet that the marked copy of this image has gone.
        for (const std::string& name : *loaded) {
          if (const ports::Image* const image = find_image(name))
            std::erase_if(retention_.superseded,
                          [&](const std::string& one) { return is_known_by(*image, one); });
        }
        listener->complete(std::move(loaded));
      });
}

// Runs on the load's own thread. That thread also deletes the temporary files, which can take long.
Result<std::vector<std::string>> LocalImages::read_load(
    const loop::Job& job, layers::ByteSource& source,
    const std::vector<std::string>& allowed_names) {
  layers::ArchiveLimits limits = options_.limits;
  limits.layer.reclaim_space = [&] {
    return job
        .call<void>([this](const Done<void>& done) { evict_oldest(Reclaim::kUnneeded, done); })
        .ok();
  };
  ES_TRY(PackedArchive archive, pack_archive(source, library_.layers(), options_.node, limits));
  for (PlannedImage& planned : archive.images) {
    if (!allowed_names.empty()) keep_allowed_names(allowed_names, planned.image);
  }
  std::vector<std::string> names;
  ES_CHECK(change_and_wait([&](ImageLibrary& library) -> Status {
    ES_TRY(names, library.add_images(archive.images));
    return {};
  }));
  return names;
}

}  // namespace es::images
