#include "core/distribution/distributor.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::distribution {

namespace {

bool is_same_image(const wire::ImageSearch& a, const wire::ImageSearch& b) {
  return a.key == b.key && a.platform == b.platform;
}

}  // namespace

FetchId Distributor::start(FetchRequest request) {
  Entry& fetch = fetches_[++last_id_];
  fetch.search = {0, std::move(request.key), std::move(request.platform)};
  fetch.search.cannot_pull = !request.has_registry;
  if (!is_digest(fetch.search.key))
    fetch.lookup.emplace(context_, last_id_, fetch.search, std::move(request.copy));
  return last_id_;
}

void Distributor::receive(NodeId from, const wire::ImagePoll& poll) {
  Offers own = context_.view.own_offers(poll.search);
  for (const auto& [id, fetch] : fetches_) {
    if (!own.empty() || !fetch.download || !is_same_image(fetch.search, poll.search)) continue;
    if (auto offer = fetch.download->offer()) own.push_back(std::move(*offer));
  }
  context_.outgoing.push_back({from, {}, wire::ImageOffers{poll.search.request, std::move(own)}});
}

void Distributor::receive(NodeId from, const wire::ImageOffers& offers) {
  tracker_.receive(from, offers);
  for (auto& [id, fetch] : fetches_) {
    if (fetch.lookup) fetch.lookup->receive(from, offers);
    if (fetch.download) fetch.download->receive(from, offers);
  }
}

void Distributor::peer_lost(NodeId node) {
  tracker_.peer_lost(node);
  for (auto& [id, fetch] : fetches_) {
    if (fetch.lookup) fetch.lookup->peer_lost(node);
    if (fetch.download) fetch.download->peer_lost(node);
  }
}

ImageDownload* Distributor::find_download(FetchId id) {
  const auto found = fetches_.find(id);
  return found == fetches_.end() || !found->second.download ? nullptr : &*found->second.download;
}

void Distributor::resolved(FetchId id, const Result<std::string>& digest) {
  if (ImageDownload* download = find_download(id))
    return download->resolved(digest.ok() ? Status() : digest.error());
  const auto found = fetches_.find(id);
  if (found != fetches_.end() && found->second.lookup) found->second.lookup->resolved(digest);
}

void Distributor::transferred(FetchId id, const Status& status) {
  if (ImageDownload* download = find_download(id)) download->transferred(status);
}

void Distributor::received(FetchId id, NodeId from, uint64_t bytes) {
  context_.received_at = context_.view.now();
  if (ImageDownload* download = find_download(id)) download->received(from, bytes);
}

void Distributor::source_failed(FetchId id, NodeId from, const Error& error) {
  if (ImageDownload* download = find_download(id)) download->source_failed(from, error);
}

const wire::ImageOffer* Distributor::source(FetchId id) {
  const ImageDownload* download = find_download(id);
  return download != nullptr && download->source() ? &*download->source() : nullptr;
}

bool Distributor::is_fetching(const std::string& digest) const {
  return std::ranges::any_of(fetches_, [&](const auto& one) {
    return one.second.download && one.second.search.key == digest;
  });
}

// A node has one place in the tree of an image, so downloads of the same image take turns.
bool Distributor::may_download(const wire::ImageSearch& search) const {
  size_t count = 0;
  for (const auto& [id, fetch] : fetches_) {
    if (!fetch.download) continue;
    if (++count == kMaxDownloads || is_same_image(fetch.search, search)) return false;
  }
  return true;
}

Instant Distributor::advance() {
  Instant next = tracker_.advance();
  for (auto fetch = fetches_.begin(); fetch != fetches_.end();) {
    if (auto outcome = advance(fetch->first, fetch->second, next)) {
      context_.actions.push_back({Action::Kind::kFinish, fetch->first, {}, std::move(*outcome)});
      fetches_.erase(fetch);
      fetch = fetches_.begin();  // an earlier one may have waited for it
    } else {
      ++fetch;
    }
  }
  return next;
}

// Returns the outcome if the fetch has ended. Otherwise, lowers `next` to its deadline.
std::optional<Status> Distributor::advance(FetchId id, Entry& fetch, Instant& next) {
  if (fetch.lookup) {
    if (!fetch.lookup->outcome()) next = earlier(next, fetch.lookup->advance());
    if (!fetch.lookup->outcome()) return std::nullopt;
    const Result<NameLookup::Outcome>& found = *fetch.lookup->outcome();
    if (!found.ok()) return Status(found.error());
    if (found->digest.empty()) return Status();
    fetch.search.key = found->digest;
    fetch.search.cannot_pull = !found->is_in_registry;
    fetch.lookup.reset();
  }
  if (!fetch.download) {
    if (!may_download(fetch.search)) return std::nullopt;
    fetch.download.emplace(context_, id, fetch.search);
  }
  if (!fetch.download->outcome()) next = earlier(next, fetch.download->advance());
  return fetch.download->outcome();
}

}  // namespace es::distribution
