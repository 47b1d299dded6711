#include "services/distribution/exchange.h"

#include <algorithm>

#include "core/base/overloaded.h"
#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"

namespace es::distribution {

namespace {

// Must exceed kPollTimeout. Requests to a node that is lost or down fail earlier.
constexpr Duration kReplyTimeout = seconds(20);

}  // namespace

bool has_own_tag(const ports::Image& image, const std::string& tag) {
  return std::ranges::count(image.tags, tag) > std::ranges::count(image.copied_tags, tag);
}

Exchange::Exchange(loop::Loop& loop, loop::Post post, ClusterLink& link,
                   images::LocalImages& images, int64_t bytes_per_second)
    : loop_(loop),
      link_(link),
      images_(images),
      timer_(loop, [this] { fail_pending({}); }),
      locator_(loop, link),
      server_(loop, std::move(post), link, images.store(), bytes_per_second),
      client_(loop, link, server_) {}

// The claim is created before the request is sent: other nodes may receive the leader's decision
// before this one does.
void Exchange::search(const std::string& key, const Platform& platform, Done<SearchResult> done) {
  const auto claim = std::make_shared<Claim>(Claim{key});
  std::erase_if(claims_, [](const auto& one) { return one.expired(); });
  claims_.push_back(claim);
  wire::ImageOffer leader;
  leader.node = link_.leader().value_or(NodeId());
  const uint64_t request = crypto::OsRandom().next();
  send_request(request, leader, {wire::ImageSearch{request, key, platform}},
               [claim, done = std::move(done)](const driver::Envelope* reply) {
                 const auto* found =
                     reply == nullptr ? nullptr : std::get_if<wire::ImageOffers>(&reply->content);
                 if (found == nullptr) return done(unavailable("the leader does not reply"));
                 claim->is_granted = found->offers.empty();
                 done(SearchResult{found->offers, claim->is_granted ? claim : nullptr,
                                   found->lacks_manager});
               });
}

void Exchange::send_request(uint64_t request, const wire::ImageOffer& to,
                            const driver::Envelope& message, OnReply on_reply) {
  if (to.node == NodeId() || !link_.send(to.node, message, to.address).ok())
    return on_reply(nullptr);
  pending_[request] = {to.node, loop_.now() + kReplyTimeout, std::move(on_reply)};
  if (!timer_.armed()) timer_.after(seconds(1));
}

void Exchange::handle_reply(NodeId from, uint64_t request, const driver::Envelope& reply) {
  const auto found = pending_.find(request);
  if (found != pending_.end() && found->second.to == from)
    pending_.extract(found).mapped().on_reply(&reply);
}

void Exchange::fail_pending(NodeId lost) {
  std::vector<OnReply> waiting;
  std::erase_if(pending_, [&](const auto& entry) {
    const PendingRequest& one = entry.second;
    if (one.to != lost && loop_.now() < one.deadline && !link_.is_down(one.to)) return false;
    waiting.push_back(one.on_reply);
    return true;
  });
  if (!pending_.empty()) timer_.after(seconds(1));
  for (const OnReply& one : waiting) one(nullptr);
}

void Exchange::peer_lost(NodeId node) {
  locator_.peer_lost(node);
  client_.peer_lost(node);
  fail_pending(node);
}

void Exchange::receive(NodeId from, const driver::Envelope& envelope) {
  std::visit(
      Overloaded{[&](const wire::ImageSearch& search) { locator_.receive(from, search); },
                 [&](const wire::ImagePoll& poll) {
                   static_cast<void>(link_.send(
                       from, {wire::ImageOffers{poll.search.request, own_offers(poll.search)}},
                       {}));
                 },
                 [&](const wire::ImageOffers& offers) {
                   locator_.receive(from, offers);
                   handle_reply(from, offers.request, envelope);
                 },
                 [&](const wire::BlobRequest& request) {
                   const std::string& image = request.image.empty() ? request.digest : request.image;
                   server_.receive(from, request, has_claim(image, false));
                 },
                 [&](const wire::BlobChunk& chunk) { client_.receive(from, chunk); },
                 [](const auto&) {}},
      envelope.content);
}

bool Exchange::has_claim(const std::string& digest, bool must_be_granted) const {
  return std::ranges::any_of(claims_, [&](const std::weak_ptr<Claim>& one) {
    const auto claim = one.lock();
    return claim && claim->digest == digest && (claim->is_granted || !must_be_granted);
  });
}

Offers Exchange::own_offers(const wire::ImageSearch& search) const {
  const std::optional<ports::Image> named = images_.find(search.key);
  const ports::Image* image = is_digest(search.key)
                                  ? images_.find_digest(search.key, search.platform)
                              : named ? &*named
                                      : nullptr;
  wire::ImageOffer offer;
  if (image != nullptr && suits(search.platform, image->platform, image->platforms)) {
    offer.image_id = image->id;
    offer.is_original = has_own_tag(*image, search.key);
    offer.created_at = image->created_at;
    offer.is_compat = !runs_natively(search.platform, image->platform);
    return {offer};
  }
  const bool is_pulling = search.platform == images_.platform() && has_claim(search.key, true);
  return is_pulling ? Offers{offer} : Offers();
}

}  // namespace es::distribution
