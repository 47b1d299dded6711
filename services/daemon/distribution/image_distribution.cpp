#include "services/daemon/distribution/image_distribution.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::daemon::distribution {

namespace {

// A shorter transfer reports no bytes. The agent passes on only a few of the reports.
constexpr Duration kProgressInterval = seconds(2);
// After a lack of room, the next attempt needs a deploy, this much more room, or this much time.
constexpr uint64_t kMinRoomGainBytes = 16 << 20;
constexpr Duration kMisfitRetryDelay = hours(6);

// Pre: the reference is valid, or an image ID.
es::distribution::FetchRequest fetch_request_of(const ports::PullRequest& request,
                                                const std::optional<ports::Image>& here) {
  if (is_digest(request.reference)) return {request.reference, request.platform, false};
  const images::RemoteName name = images::RemoteName::parse(request.reference).value();
  if (!name.digest.empty()) return {name.digest, request.platform};
  es::distribution::FetchRequest by_name{name.repository + ":" + name.tag, request.platform};
  if (here) by_name.copy = es::distribution::LocalCopy{here->id, here->digests};
  return by_name;
}

// An archive may have other manifests than its registry, but an image keeps its configuration.
LoadedOrigin origin_of_loaded(registry::Repository& repository, const ports::RegistryEntry& entry,
                              const ports::PullRequest& request) {
  const auto newest = images::describe_image(repository, entry.digest, request.platform);
  if (!newest.ok()) return LoadedOrigin::kUnknown;
  if (entry.digest == request.loaded_id || newest->planned.image.id == request.loaded_id)
    return LoadedOrigin::kCurrent;
  return repository.has_image(request.loaded_id) ? LoadedOrigin::kEarlier : LoadedOrigin::kUnknown;
}

}  // namespace

ImageDistribution::ImageDistribution(loop::Loop& loop, const loop::Post& post, ClusterLink& link,
                                     images::LocalImages& images, DistributionOptions options,
                                     Logger log)
    : images_(images),
      options_(std::move(options)),
      log_(std::move(log)),
      exchange_(loop, post, link, images, options_.share_bytes_per_second, *this),
      installer_(images, exchange_.blob_server()),
      progress_timer_(loop, [this] { report_progress(); }),
      scrubber_(
          loop, post, images,
          [this](ports::PullRequest request, Done<void> done) {
            ensure_image({}, std::move(request), std::move(done));
          },
          log_),
      for_tasks_(post, kMaxThreads),
      for_registries_(post, kMaxThreads),
      for_clients_(post, kMaxThreads) {}

uint64_t ImageDistribution::room_bytes() const {
  return installer_.free_bytes() + images_.removable_bytes(images::Reclaim::kCopies);
}

// Returns null if the request gets an attempt.
const ImageDistribution::Misfit* ImageDistribution::find_misfit(const ports::PullRequest& request) {
  std::erase_if(misfits_, [&](const auto& one) {
    return os::steady_now() >= one.second.retry_at ||
           room_bytes() >= one.second.room_bytes + kMinRoomGainBytes;
  });
  const auto found = misfits_.find(request.reference);
  return found == misfits_.end() || !found->second.deploy_keys.contains(request.deploy_key)
             ? nullptr
             : &found->second;
}

void ImageDistribution::ensure_image(TaskId task, ports::PullRequest request, Done<void> done) {
  std::optional<ports::Image> here = images_.find(request.reference);
  if (here && here->is_copy && !suits(request.platform, here->platform, here->platforms))
    here.reset();  // from `pull --platform`
  if (request.needs_platform) here.reset();
  if (here) scrubber_.repair(*here, request.login);
  const std::string name = images::familiar_reference(request.reference).value_or("");
  const bool is_final = here && std::ranges::count(here->copied_tags, name) == 0;
  if (is_final || !images::RemoteName::parse(request.reference).ok()) return done({});
  if (const Misfit* const misfit = find_misfit(request))
    return done(here ? Status() : Status(misfit->error));
  auto pending = std::ranges::find_if(pending_pulls_, [&](const PendingPull& one) {
    return one.request.reference == request.reference && one.request.login == request.login &&
           one.request.platform == request.platform;
  });
  if (pending == pending_pulls_.end()) {
    pending = pending_pulls_.insert(pending, {std::move(request), 0, {}});
    pending->fetch = exchange_.distributor().start(fetch_request_of(pending->request, here));
  }
  pending->tasks.emplace(task, std::move(done));
  if (listener_ && !pending->message.empty()) listener_(task, pending->message);
  exchange_.advance();
}

void ImageDistribution::execute(const es::distribution::Action& action) {
  const auto pending = std::ranges::find(pending_pulls_, action.fetch, &PendingPull::fetch);
  if (pending == pending_pulls_.end()) return;
  switch (action.kind) {
    case es::distribution::Action::Kind::kAskRegistry:
      pending->registry_job = for_registries_.start<std::string>(
          [this, wanted = pending->request, digest = action.text](const loop::Job& job) {
            return Fetch(job, context_, wanted, digest).resolve();
          },
          [this, id = action.fetch](const Result<std::string>& digest) {
            exchange_.distributor().resolved(id, digest);
            exchange_.advance();
          });
      return;
    case es::distribution::Action::Kind::kPull:
    case es::distribution::Action::Kind::kCopy:
      return start_transfer(*pending, action);
    case es::distribution::Action::Kind::kStop:
      return for_tasks_.cancel(pending->transfer_job);
    case es::distribution::Action::Kind::kReport: {
      pending->message = action.text;
      std::vector<TaskId> tasks;  // the listener may cancel them
      for (const auto& [task, done] : pending->tasks) tasks.push_back(task);
      for (const TaskId task : tasks) {
        if (listener_) listener_(task, action.text);
      }
      return;
    }
    case es::distribution::Action::Kind::kFinish:
      return finish(pending, action.status);
  }
}

void ImageDistribution::start_transfer(PendingPull& pending,
                                       const es::distribution::Action& action) {
  if (!progress_timer_.armed()) progress_timer_.after(kProgressInterval);
  for_tasks_.cancel(pending.transfer_job);
  pending.transfer_job = for_tasks_.start(
      [this, wanted = pending.request, action](const loop::Job& job) {
        Fetch fetch(job, context_, wanted, action.text);
        return action.kind == es::distribution::Action::Kind::kPull ? fetch.pull()
                                                                    : fetch.copy(action.fetch);
      },
      [this, id = action.fetch](const Status& status) {
        const auto own = std::ranges::find(pending_pulls_, id, &PendingPull::fetch);
        if (own != pending_pulls_.end() && !status.ok() && status.error().reason == Reason::kNoRoom)
          own->has_lacked_room = true;
        exchange_.distributor().transferred(id, status);
        exchange_.advance();
      });
}

void ImageDistribution::report_progress() {
  std::vector<std::pair<TaskId, std::string>> reports;  // the listener may cancel the tasks
  for (const PendingPull& pending : pending_pulls_) {
    const auto progress = installer_.progress(pending.request.reference);
    if (!progress || progress->done_bytes < 1'000'000) continue;
    std::string text = pending.message + " (" + std::to_string(progress->done_bytes / 1'000'000);
    if (progress->total_bytes > 0)
      text += " of " + std::to_string(progress->total_bytes / 1'000'000);
    for (const auto& [task, done] : pending.tasks) reports.emplace_back(task, text + " MB)");
  }
  if (for_tasks_.count() > 0) progress_timer_.after(kProgressInterval);
  for (const auto& [task, text] : reports) {
    if (listener_) listener_(task, text);
  }
}

ImageDistribution::PendingPull ImageDistribution::remove(std::list<PendingPull>::iterator pending) {
  PendingPull removed = std::move(*pending);
  pending_pulls_.erase(pending);
  for_tasks_.cancel(removed.transfer_job);
  for_registries_.cancel(removed.registry_job);
  exchange_.cancel(removed.fetch);
  return removed;
}

void ImageDistribution::finish(std::list<PendingPull>::iterator pending, Status fetched) {
  const PendingPull ended = remove(pending);
  const std::string& reference = ended.request.reference;
  if (!fetched.ok() && ended.has_lacked_room) {
    Misfit& misfit = misfits_[reference];
    misfit.error = prefixed("cannot store image " + reference + ": ", fetched.error());
    misfit.room_bytes = room_bytes();
    misfit.retry_at = os::steady_now() + kMisfitRetryDelay;
    misfit.deploy_keys.insert(ended.request.deploy_key);
  } else if (fetched.ok()) {
    misfits_.erase(reference);
  }
  if (!fetched.ok() && !ended.request.needs_platform &&
      images_.find(reference)) {  // as Docker does
    log_.warn("cannot update image; using the local copy",
              {{"image", reference}, {"error", fetched.error()}});
    fetched = {};
  }
  // A disk that is full or fails says nothing about whether the image exists.
  const Errc code = fetched.ok() ? Errc() : fetched.error().code;
  if (code == Errc::kIo || code == Errc::kLimit)
    fetched = prefixed("cannot store image " + reference + ": ", fetched.error());
  else if (!fetched.ok())
    fetched = Error{
        code == Errc::kUnavailable || code == Errc::kTimeout ? Errc::kUnavailable : Errc::kNotFound,
        "No such image: " + reference + " (" + fetched.error().message +
            "); check its name, or load it with `edgeswarm image load`"};
  for (const auto& [task, done] : ended.tasks) done(fetched);
}

void ImageDistribution::cancel(TaskId task) {
  const auto pending = std::ranges::find_if(
      pending_pulls_, [&](const PendingPull& one) { return one.tasks.contains(task); });
  if (pending == pending_pulls_.end()) return;
  const auto waiting = pending->tasks.extract(task);
  if (pending->tasks.empty()) remove(pending);
  waiting.mapped()(unavailable("the task no longer needs its image"));
}

std::function<void()> ImageDistribution::pull(ports::PullRequest request, OnProgress on_progress,
                                              Done<std::string> done) {
  // Only the loop's thread may copy or destroy what the callback holds.
  const auto listener = std::make_shared<OnProgress>(std::move(on_progress));
  const uint64_t number = for_clients_.start<std::string>(
      [this, request = std::move(request), listener](const loop::Job& job) -> Result<std::string> {
        ES_CHECK(images::RemoteName::parse(request.reference));
        if (is_digest(request.reference))
          return invalid("an image ID cannot be pulled; use NAME@DIGEST");
        return Fetch(job, context_, request).for_user([&](const ports::LayerProgress& progress) {
          job.post([listener, progress] { (*listener)(progress); });
        });
      },
      std::move(done));
  return [this, number] { for_clients_.cancel(number); };
}

static size_t registry_hash(const std::string& reference) {
  return std::hash<std::string>()(images::RemoteName::parse(reference).value_or({}).registry);
}

uint64_t ImageDistribution::response_count(const std::string& reference) const {
  return response_counts_[registry_hash(reference) % response_counts_.size()];
}

void ImageDistribution::resolve(ports::PullRequest request, Done<ports::RegistryEntry> done) {
  for_clients_.start<ports::RegistryEntry>(
      [this, request = std::move(request)](const loop::Job& job) -> Result<ports::RegistryEntry> {
        ES_TRY(auto name, images::RemoteName::parse(request.reference));
        registry::Repository repository(std::move(name), request.login, options_.registries,
                                        job.cancellation());
        repository.on_response([this, &job, hash = registry_hash(request.reference)] {
          job.post([this, hash] { ++response_counts_[hash % response_counts_.size()]; });
        });
        ES_TRY(ports::RegistryEntry entry, repository.resolve());
        ES_TRY(entry.platforms, images::list_platforms(repository, entry.digest));
        if (!request.loaded_id.empty()) entry.loaded = origin_of_loaded(repository, entry, request);
        return entry;
      },
      std::move(done));
}

void ImageDistribution::check_login(RegistryLogin login, Done<void> done) {
  for_clients_.start(
      [this, login = std::move(login)](const loop::Job& job) {
        return registry::try_login(login, options_.registries, job.cancellation());
      },
      std::move(done));
}

}  // namespace es::daemon::distribution
