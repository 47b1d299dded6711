#include "core/distribution/name_lookup.h"

#include <algorithm>
#include <tuple>

namespace es::distribution {

namespace {

// Searches before the registry is asked, while there is an election or a manager is slow: an
// unrelated image on Docker Hub may have the same name.
constexpr int kSearchesBeforeRegistry = 3;

}  // namespace

const wire::ImageOffer* resolve_by_managers(const Offers& offers) {
  const wire::ImageOffer* newest = nullptr;
  for (const wire::ImageOffer& one : offers) {
    if (!one.is_manager || !one.is_original || one.is_foreign) continue;
    if (newest == nullptr ||
        std::tie(one.created_at, one.image_id) > std::tie(newest->created_at, newest->image_id))
      newest = &one;
  }
  return newest;
}

Result<std::string> resolve_by_agreement(const Offers& offers) {
  if (offers.empty()) return not_found("no other node has it");
  const bool has_manager = std::ranges::any_of(offers, &wire::ImageOffer::is_manager);
  std::string id;
  for (const wire::ImageOffer& one : offers) {
    if (one.is_manager != has_manager) continue;
    if (one.is_foreign)
      return conflict("the image with this name on the manager " + one.hostname +
                      " is for another platform; load an archive for all "
                      "platforms on a manager");
    if (!id.empty() && id != one.image_id)
      return conflict(
          "other nodes have different images with this name; load the right one on a manager");
    id = one.image_id;
  }
  return id;
}

Instant NameLookup::advance() {
  const Instant now = context_.view.now();
  if (now >= search_at_) {
    search_at_ = kNever;
    query_.send(context_, search_);
  }
  if (query_.take_failure(context_.view)) on_reply(std::nullopt);
  return earlier(search_at_, query_.next_check(now));
}

void NameLookup::receive(NodeId from, const wire::ImageOffers& reply) {
  if (query_.take_reply(from, reply)) on_reply(reply);
}

void NameLookup::on_reply(std::optional<wire::ImageOffers> reply) {
  reply_ = std::move(reply);
  searches_ = std::min(searches_ + 1, kSearchesBeforeRegistry);
  if (const auto* loaded = reply_ ? resolve_by_managers(reply_->offers) : nullptr)
    return take(loaded->image_id);
  // A worker never replaces an image that this node has. Nor does a registry that it did not come
  // from.
  if (copy_ && (!reply_ || copy_->digests.empty())) return take(copy_->id);
  if (!copy_ && (!reply_ || reply_->is_incomplete) && searches_ < kSearchesBeforeRegistry)
    search_at_ = context_.view.now() + backoff_.next();
  else
    context_.actions.push_back({Action::Kind::kAskRegistry, id_});
}

void NameLookup::resolved(const Result<std::string>& digest) {
  const auto is_same = [&](const std::string& one) { return one.ends_with(*digest); };
  if (copy_ && (!digest.ok() || std::ranges::any_of(copy_->digests, is_same)))
    return take(copy_->id);
  if (digest.ok()) {
    outcome_.emplace(Outcome{*digest, true});
    return;
  }
  if (!reply_) return wait("waiting for a leader, to search the cluster for the image");
  const Offers& offers = reply_->offers;
  const bool lacks_manager = reply_->is_incomplete || !reply_->missing_manager.empty();
  const std::string manager =
      reply_->missing_manager.empty() ? "a manager" : "the manager " + reply_->missing_manager;
  if (offers.empty()) {
    Error error = digest.error();
    if (lacks_manager) error.message += "; " + manager + " may have it, but does not reply";
    outcome_.emplace(std::move(error));
  } else if (lacks_manager && std::ranges::none_of(offers, &wire::ImageOffer::is_manager)) {
    wait("waiting for " + manager + ", which may have another image with this name than the " +
         "workers; start or demote it, or load the image on a manager");
  } else if (const auto id = resolve_by_agreement(offers); id.ok()) {
    take(*id);
  } else {
    outcome_.emplace(id.error());
  }
}

void NameLookup::take(const std::string& id) {
  outcome_.emplace(Outcome{copy_ && copy_->id == id ? std::string() : id});
}

void NameLookup::wait(std::string reason) {
  context_.actions.push_back({Action::Kind::kReport, id_, std::move(reason)});
  search_at_ = context_.view.now() + backoff_.next();
}

}  // namespace es::distribution
