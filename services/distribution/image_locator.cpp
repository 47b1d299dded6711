#include "services/distribution/image_locator.h"

#include <algorithm>
#include <tuple>

#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"
#include "services/images/reference.h"

namespace es::distribution {

namespace {

// A 32-bit image is only for a 64-bit node that can get no native one. But copies do not count
// against what a user has loaded on a manager: they may be of an earlier image with that name.
void prefer_native(std::vector<wire::ImageOffer>& offers) {
  bool has_native = false;
  bool has_native_original = false;
  for (const wire::ImageOffer& one : offers) {
    if (one.is_compat || one.image_id.empty()) continue;
    has_native = true;
    has_native_original = has_native_original || one.is_original;
  }
  std::erase_if(offers, [&](const wire::ImageOffer& one) {
    return one.is_compat && (one.is_manager && one.is_original ? has_native_original : has_native);
  });
}

}  // namespace

// Any node that knows a digest can fetch the image. So a node may only resolve the names that its
// own tasks use.
bool ImageLocator::may_search(NodeId node, const std::string& key) const {
  if (link_.tables() == nullptr) return false;
  return is_digest(key) ||
         std::ranges::any_of(link_.tables()->tasks_of_node(node), [&](const auto& task) {
           const auto name = images::familiar_reference(task->spec->container.image);
           return name.ok() && *name == key;
         });
}

void ImageLocator::receive(NodeId from, const wire::ImageSearch& search) {
  if (!may_search(from, search.key)) return send_reply(from, {search.request, {}});
  if (searches_[from] >= kMaxSearches) return send_reply(from, {search.request, {}, true});
  ++searches_[from];
  auto poll = std::ranges::find_if(polls_, [&](const auto& one) {
    return one.second.search.key == search.key && one.second.search.platform == search.platform;
  });
  if (poll == polls_.end()) {
    poll = polls_.try_emplace(crypto::OsRandom().next()).first;
    poll->second.search = {poll->first, search.key, search.platform};
    begin(poll->second);
  }
  poll->second.requesters.emplace_back(from, search.request);
  finish_due();
}

void ImageLocator::begin(Poll& poll) {
  poll.deadline = loop_.now() + kPollTimeout;
  const driver::Envelope message{wire::ImagePoll{poll.search}};
  for (const auto& [id, node] : link_.tables()->rows<Node>()) {
    if (node->feature_level < wire::kImageExchangeLevel || link_.is_down(id)) continue;
    if (link_.send(id, message, node->address).ok())
      poll.awaited.insert(id);
    else
      record_missing_reply(poll, id);
  }
}

void ImageLocator::receive(NodeId from, const wire::ImageOffers& reply) {
  const auto poll = polls_.find(reply.request);
  if (poll == polls_.end() || poll->second.awaited.erase(from) == 0) return;
  if (!reply.offers.empty()) add_offer(poll->second, from, reply.offers.front());
  finish_due();
}

void ImageLocator::add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const {
  const auto node = link_.tables() == nullptr ? nullptr : link_.tables()->node(from);
  if (!node || !is_digest(offer.image_id.empty() ? poll.search.key : offer.image_id)) return;
  offer.node = from;
  offer.address = node->address;
  offer.is_manager = node->spec.role == NodeRole::kManager;
  poll.offers.push_back(std::move(offer));
}

void ImageLocator::peer_lost(NodeId node) {
  for (auto& [request, poll] : polls_) {
    if (poll.awaited.erase(node) != 0) record_missing_reply(poll, node);
  }
  finish_due();
}

// Call this when the node will not reply.
void ImageLocator::record_missing_reply(Poll& poll, NodeId node) const {
  if (link_.tables() == nullptr || link_.tables()->managers().contains(node))
    poll.lacks_manager = true;
}

void ImageLocator::finish_due() {
  Instant next = kNever;
  for (auto poll = polls_.begin(); poll != polls_.end();) {
    if (poll->second.awaited.empty() || poll->second.deadline <= loop_.now())
      finish(polls_.extract(poll++).mapped());
    else
      next = earlier(next, (poll++)->second.deadline);
  }
  timer_.at(next);
}

void ImageLocator::finish(Poll& poll) {
  prefer_native(poll.offers);
  // Keep the offers that decide which image a name resolves to.
  std::ranges::sort(poll.offers, std::ranges::greater(), [](const wire::ImageOffer& one) {
    return std::tuple(one.is_manager, one.is_original, !one.image_id.empty());
  });
  if (poll.offers.size() > kMaxOffers) poll.offers.resize(kMaxOffers);
  for (const NodeId node : poll.awaited) record_missing_reply(poll, node);
  for (const auto& [node, request] : poll.requesters) {
    if (--searches_[node] == 0) searches_.erase(node);
    wire::ImageOffers others{request, poll.offers, poll.lacks_manager || link_.tables() == nullptr};
    std::erase_if(others.offers, [requester = node](const wire::ImageOffer& one) {
      return one.node == requester;
    });
    send_reply(node, std::move(others));
    if (poll.offers.empty()) add_offer(poll, node, {});  // it will pull
  }
}

}  // namespace es::distribution
