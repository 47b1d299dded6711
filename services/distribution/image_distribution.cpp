#include "services/distribution/image_distribution.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::distribution {

ImageDistribution::ImageDistribution(loop::Loop& loop, const loop::Post& post, ClusterLink& link,
                                     images::LocalImages& images, DistributionOptions options,
                                     Logger log)
    : images_(images),
      options_(std::move(options)),
      log_(std::move(log)),
      exchange_(loop, post, link, images, options_.share_bytes_per_second),
      installer_(images, exchange_.blob_server(), log_),
      for_tasks_(post, kMaxThreads),
      for_clients_(post, kMaxThreads) {}

void ImageDistribution::ensure_image(TaskId task, ports::PullRequest request, Done<void> done) {
  std::optional<ports::Image> here = images_.find(request.reference);
  if (here && here->is_copy && !suits(request.platform, here->platform, here->platforms))
    here.reset();  // from `pull --platform`
  const std::string name = images::familiar_reference(request.reference).value_or("");
  const bool is_final = here && std::ranges::count(here->copied_tags, name) == 0;
  if (is_final || !images::RemoteName::parse(request.reference).ok()) return done({});
  auto pending = std::ranges::find_if(pending_pulls_, [&](const PendingPull& one) {
    return one.request.reference == request.reference && one.request.login == request.login;
  });
  if (pending == pending_pulls_.end()) {
    pending = pending_pulls_.insert(pending, {std::move(request), 0, {}});
    pending->job = for_tasks_.start(
        [this, here, wanted = pending->request](const loop::Job& job) {
          return Fetch(job, context_, wanted).for_task(here);
        },
        [this, pending](Status fetched) { finish(pending, std::move(fetched)); });
  }
  pending->tasks.emplace(task, std::move(done));
}

void ImageDistribution::finish(std::list<PendingPull>::iterator pending, Status fetched) {
  const PendingPull ended = std::move(*pending);
  pending_pulls_.erase(pending);
  const std::string& reference = ended.request.reference;
  if (!fetched.ok() && images_.find(reference)) {  // as Docker does
    log_.warn("cannot update image; using the local copy",
              {{"image", reference}, {"error", fetched.error()}});
    fetched = {};
  }
  if (!fetched.ok())
    fetched = not_found("No such image: " + reference + " (" + fetched.error().message + ")");
  for (const auto& [task, done] : ended.tasks) done(fetched);
}

void ImageDistribution::cancel(TaskId task) {
  const auto pending = std::ranges::find_if(
      pending_pulls_, [&](const PendingPull& one) { return one.tasks.contains(task); });
  if (pending == pending_pulls_.end()) return;
  const auto waiting = pending->tasks.extract(task);
  if (pending->tasks.empty()) {
    for_tasks_.cancel(pending->job);
    pending_pulls_.erase(pending);
  }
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

void ImageDistribution::resolve(ports::PullRequest request, Done<ports::RegistryEntry> done) {
  for_clients_.start<ports::RegistryEntry>(
      [this, request = std::move(request)](const loop::Job& job) -> Result<ports::RegistryEntry> {
        ES_TRY(auto name, images::RemoteName::parse(request.reference));
        registry::Repository repository(std::move(name), request.login, options_.registries,
                                        job.cancellation());
        ES_TRY(ports::RegistryEntry entry, repository.resolve());
        ES_TRY(entry.platforms, images::list_platforms(repository, entry.digest));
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

}  // namespace es::distribution
