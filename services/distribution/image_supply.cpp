#include "services/distribution/image_supply.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::distribution {

ImageSupply::ImageSupply(loop::Loop& loop, const loop::Post& post, ClusterLink& link,
                         images::LocalImages& images, SupplyOptions options,
                         std::function<void(const std::string&)> log)
    : images_(images),
      options_(std::move(options)),
      log_(std::move(log)),
      exchange_(loop, post, link, images, options_.share_bytes_per_second),
      installer_(images, log_),
      for_tasks_(post, kMaxThreads),
      for_clients_(post, kMaxThreads) {}

void ImageSupply::obtain(TaskId task, ports::ImageWish wish, Done<void> done) {
  std::optional<ports::Image> here = images_.find(wish.reference);
  if (here && here->is_copy && !runs(wish.platform, here->platform))
    here.reset();  // from `pull --platform`
  const std::string name = images::familiar_reference(wish.reference).value_or("");
  const bool is_final = here && std::ranges::count(here->copied_tags, name) == 0;
  if (is_final || !images::RemoteName::parse(wish.reference).ok()) return done({});
  auto need = std::ranges::find_if(needs_, [&](const Need& one) {
    return one.wish.reference == wish.reference && one.wish.login == wish.login;
  });
  if (need == needs_.end()) {
    need = needs_.insert(need, {std::move(wish), 0, {}});
    need->job = for_tasks_.start(
        [this, here, wanted = need->wish](const loop::Job& job) {
          return Fetch(job, means_, wanted).for_task(here);
        },
        [this, need](Status fetched) { finish(need, std::move(fetched)); });
  }
  need->tasks.emplace(task, std::move(done));
}

void ImageSupply::finish(std::list<Need>::iterator need, Status fetched) {
  const Need ended = std::move(*need);
  needs_.erase(need);
  const std::string& reference = ended.wish.reference;
  if (!fetched.ok() && images_.find(reference)) {  // as Docker does
    log_("cannot update image " + reference +
         ", so tasks use the one on this node: " + fetched.error().message);
    fetched = {};
  }
  if (!fetched.ok())
    fetched = not_found("No such image: " + reference + " (" + fetched.error().message + ")");
  for (const auto& [task, done] : ended.tasks) done(fetched);
}

void ImageSupply::give_up(TaskId task) {
  const auto need =
      std::ranges::find_if(needs_, [&](const Need& one) { return one.tasks.contains(task); });
  if (need == needs_.end()) return;
  const auto waiting = need->tasks.extract(task);
  if (need->tasks.empty()) {
    for_tasks_.cancel(need->job);
    needs_.erase(need);
  }
  waiting.mapped()(unavailable("the task no longer needs its image"));
}

std::function<void()> ImageSupply::pull(ports::ImageWish wish, OnProgress on_progress,
                                        Done<std::string> done) {
  // Only the loop's thread may copy or destroy what the callback holds.
  const auto listener = std::make_shared<OnProgress>(std::move(on_progress));
  const uint64_t number = for_clients_.start<std::string>(
      [this, wish = std::move(wish), listener](const loop::Job& job) -> Result<std::string> {
        ES_CHECK(images::RemoteName::parse(wish.reference));
        if (is_digest(wish.reference))
          return invalid("an image ID cannot be pulled; use NAME@DIGEST");
        return Fetch(job, means_, wish).for_user([&](const ports::LayerProgress& progress) {
          job.tell([listener, progress] { (*listener)(progress); });
        });
      },
      std::move(done));
  return [this, number] { for_clients_.cancel(number); };
}

void ImageSupply::look_up(ports::ImageWish wish, Done<ports::RegistryEntry> done) {
  for_clients_.start<ports::RegistryEntry>(
      [this, wish = std::move(wish)](const loop::Job& job) -> Result<ports::RegistryEntry> {
        ES_TRY(auto name, images::RemoteName::parse(wish.reference));
        registry::Repository repository(std::move(name), wish.login, options_.registries,
                                        job.cancellation());
        ES_TRY(ports::RegistryEntry entry, repository.find());
        ES_TRY(entry.platforms, images::list_platforms(repository, entry.digest));
        return entry;
      },
      std::move(done));
}

void ImageSupply::check_login(RegistryLogin login, Done<void> done) {
  for_clients_.start(
      [this, login = std::move(login)](const loop::Job& job) {
        return registry::try_login(login, options_.registries, job.cancellation());
      },
      std::move(done));
}

}  // namespace es::distribution
