#include "services/distribution/fetch.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"
#include "services/distribution/peer_source.h"

namespace es::distribution {

namespace {

// Attempts of a search, or of a copy from other nodes. Few, because the task's restart policy
// repeats the whole fetch.
constexpr int kMaxAttempts = 3;

images::RemoteName name_or_id(const std::string& reference) {
  if (is_digest(reference)) return {{}, {}, {}, {}, reference};
  return images::RemoteName::parse(reference).value();
}

bool has_digest(const ports::Image& image, const std::string& digest) {
  return std::ranges::any_of(image.digests,
                             [&](const std::string& one) { return one.ends_with(digest); });
}

}  // namespace

std::optional<std::string> resolve_by_managers(const Offers& offers) {
  const wire::ImageOffer* newest = nullptr;
  for (const wire::ImageOffer& one : offers) {
    if (!one.is_manager || !one.is_original) continue;
    if (newest == nullptr ||
        std::tie(one.created_at, one.image_id) > std::tie(newest->created_at, newest->image_id))
      newest = &one;
  }
  return newest == nullptr ? std::nullopt : std::optional(newest->image_id);
}

Result<std::string> resolve_by_agreement(const Offers& offers) {
  const bool has_manager = std::ranges::any_of(offers, &wire::ImageOffer::is_manager);
  std::set<std::string> ids;
  for (const wire::ImageOffer& one : offers) {
    if (one.is_manager == has_manager) ids.insert(one.image_id);
  }
  if (ids.size() == 1) return *ids.begin();
  if (ids.empty()) return not_found("no other node has it");
  return Error{Errc::kConflict,
               "other nodes have different images with this name; load the right one on a manager"};
}

Fetch::Fetch(const loop::Job& job, const Context& context, ports::PullRequest request)
    : job_(job),
      context_(context),
      request_(std::move(request)),
      name_(name_or_id(request_.reference)),
      repository_(name_, request_.login, context.settings, job.cancellation()) {}

Result<std::string> Fetch::for_user(ports::ImageDistribution::OnProgress on_progress) {
  is_for_user_ = true;
  ES_TRY(const std::string digest, find_in_registry());
  ES_CHECK(install({job_, repository_, std::move(on_progress)}, digest));
  return digest;
}

Status Fetch::for_task(const std::optional<ports::Image>& copy) {
  return name_.digest.empty() ? by_tag(copy) : by_digest(name_.digest);
}

Result<Exchange::SearchResult> Fetch::search(const std::string& key) {
  return job_.call<Exchange::SearchResult>(
      [&](auto done) { context_.exchange.search(key, request_.platform, std::move(done)); });
}

Status Fetch::by_tag(const std::optional<ports::Image>& copy) {
  const std::string name = name_.repository + ":" + name_.tag;
  auto found = search(name);
  // Waits for an election or a slow manager: an unrelated image on Docker Hub may have the same
  // name.
  Backoff backoff(seconds(1), seconds(2));
  for (int attempt = 1; attempt < kMaxAttempts && !copy && (!found.ok() || found->lacks_manager);
       ++attempt) {
    ES_CHECK(job_.cancellation().sleep(backoff.next()));
    found = search(name);
  }
  if (!found.ok() && copy) return {};
  const Offers offers = std::move(found).value_or({}).offers;
  const auto take = [&](const std::string& id) {
    Offers holders = offers;
    std::erase_if(holders, [&](const wire::ImageOffer& one) { return one.image_id != id; });
    return copy && copy->id == id ? Status() : from_nodes(std::move(holders), id);
  };
  if (const auto id = resolve_by_managers(offers)) return take(*id);
  // A worker never replaces an image that this node has. Nor does a registry that it did not come
  // from.
  if (copy && copy->digests.empty()) return {};
  const auto digest = find_in_registry();
  if (digest.ok()) return copy && has_digest(*copy, *digest) ? Status() : by_digest(*digest);
  if (copy) return {};
  const auto id = resolve_by_agreement(offers);
  if (id.ok()) return take(*id);
  return offers.empty() ? digest.error() : id.error();
}

Status Fetch::by_digest(const std::string& digest) {
  Exchange::SearchResult found;
  Status copied = not_found("no other node has it");
  // If the node that was selected to pull fails, the leader chooses the next one.
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    found = search(digest).value_or({});
    if (found.offers.empty()) break;
    copied = from_nodes(found.offers, digest);
    if (copied.ok()) return copied;
    if (!found.offers.front().image_id.empty() || os::steady_now() >= wait_until_) break;
  }
  if (name_.registry.empty()) return copied;
  if (const auto known = find_in_registry(); !known.ok())
    return found.offers.empty() ? known.error() : copied;
  return install({job_, repository_}, digest);
}

// Starts with a random node, to spread the load. After a failure, excludes the last sender.
Status Fetch::from_nodes(Offers nodes, const std::string& digest) {
  std::swap(nodes.front(), nodes[crypto::OsRandom().next() % nodes.size()]);
  for (int attempt = 1;; ++attempt) {
    PeerSource source(job_, context_.exchange, nodes, wait_until_);
    Status installed = install({job_, source}, digest);
    const bool has_removed_sender = std::erase_if(nodes, [&](const wire::ImageOffer& one) {
                                      return one.node == source.last_sender();
                                    }) > 0;
    if (installed.ok() || !has_removed_sender || nodes.empty() || attempt == kMaxAttempts)
      return installed;
  }
}

Result<std::string> Fetch::find_in_registry() {
  if (!found_digest_.empty()) return found_digest_;
  ES_TRY(const ports::RegistryEntry entry, repository_.resolve());
  return found_digest_ = entry.digest;
}

Status Fetch::install(const Installer::Request& request, const std::string& digest) {
  ES_TRY(images::RemoteImage remote,
         images::describe_image(request.source, digest, request_.platform));
  ports::Image& image = remote.planned.image;
  if (!runs(request_.platform, image.platform))
    return Error{Errc::kUnsupported, "the image is for " + platform_text(image.platform) +
                                         ", not for " + platform_text(request_.platform)};
  image.is_copy = true;
  if (digest != image.id) image.digests = {name_.repository + "@" + digest};
  if (!name_.tag.empty()) image.tags = {name_.repository + ":" + name_.tag};
  if (!is_for_user_) image.copied_tags = image.tags;
  return context_.installer.install(request, std::move(remote));
}

}  // namespace es::distribution
