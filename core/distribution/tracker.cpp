#include "core/distribution/tracker.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::distribution {

namespace {

// Enough to tell nodes apart in a message, and Tracker::kMaxOffers of them fit into a reply.
constexpr size_t kMaxHostnameBytes = 64;

std::string name_of(const Node& node) {
  return node.description.hostname.empty() ? node.id.to_string()
                                           : node.description.hostname.substr(0, kMaxHostnameBytes);
}

bool is_native(const wire::ImageOffer& offer) {
  return !offer.image_id.empty() && !offer.is_compat && !offer.is_foreign;
}

// The higher, the more an offer counts in resolving a name.
int authority(const wire::ImageOffer& offer) {
  return offer.is_manager ? (offer.is_original ? 2 : 1) : 0;
}

// A 32-bit image is only for a 64-bit node that can get no native one. But it never gives way to
// one with less authority: a worker cannot replace a manager's image, and a copy may be of an
// earlier image with that name.
void prefer_native(Tree& tree, bool is_name) {
  int best = -1;
  for (const auto& [id, offer] : tree) {
    if (is_native(offer)) best = std::max(best, authority(offer));
  }
  std::erase_if(tree, [&](const auto& one) {
    return one.second.is_compat && best >= (is_name ? authority(one.second) : 0);
  });
}

}  // namespace

// Any node that knows a digest can fetch the image. So a worker may only resolve the names that its
// own tasks use.
bool Tracker::may_search(NodeId node, const std::string& key) const {
  const state::Tables& tables = *context_.view.tables();
  return is_digest(key) || tables.managers().contains(node) ||
         std::ranges::any_of(tables.tasks_of_node(node), [&](const auto& task) {
           return context_.view.key_of(task->spec->container.image) == key;
         });
}

bool Tracker::is_over_limit(NodeId node) const {
  size_t searches = 0;
  size_t polls = 0;
  for (const Poll& poll : polls_) {
    searches += static_cast<size_t>(std::ranges::count(poll.requesters, node, &Requester::node));
    if (poll.is_running && poll.initiator == node) ++polls;
  }
  return std::max(searches, polls) >= kMaxSearches;
}

void Tracker::receive(NodeId from, const wire::ImageSearch& search) {
  const bool is_unable = context_.view.tables() == nullptr || is_over_limit(from);
  if (is_unable || !may_search(from, search.key))
    return context_.outgoing.push_back(
        {from, {}, wire::ImageOffers{search.request, {}, is_unable}});
  const Requester requester{from, search};
  auto poll = std::ranges::find_if(polls_, [&](const Poll& one) {
    return one.search.key == search.key && one.search.platform == search.platform;
  });
  if (poll != polls_.end() && assign_source(*poll, requester)) return;
  // Only a poll that is still running can show that no node has the image.
  if (poll != polls_.end() && poll->is_running) return poll->requesters.push_back(requester);
  if (poll != polls_.end()) polls_.erase(poll);
  Poll& begun = polls_.emplace_back();
  begun.search = {context_.prng.next(), search.key, search.platform};
  begun.initiator = from;
  begun.requesters.push_back(requester);
  ask(begun, true);
  // If a manager has the name, no worker needs to hear of it.
  if (is_digest(search.key)) ask(begun, false);
}

void Tracker::ask(Poll& poll, bool managers) {
  poll.deadline = context_.view.now() + kPollTimeout;
  poll.has_asked_workers = !managers;
  for (const auto& [id, node] : context_.view.tables()->rows<Node>()) {
    if ((node->spec.role == NodeRole::kManager) != managers) continue;
    if (!context_.view.is_down(id)) {
      poll.awaited.insert(id);
      context_.outgoing.push_back({id, node->address, wire::ImagePoll{poll.search}});
    } else if (managers) {
      poll.missing_manager = name_of(*node);
    }
  }
}

// Call this when a node that seems to be up will not reply.
void Tracker::record_missing_reply(Poll& poll, NodeId node) const {
  const state::Tables* tables = context_.view.tables();
  const auto known = tables == nullptr ? nullptr : tables->node(node);
  const bool is_manager = known && known->spec.role == NodeRole::kManager;
  if (is_manager) poll.missing_manager = name_of(*known);
  if (is_manager || is_digest(poll.search.key)) poll.is_incomplete = true;
}

void Tracker::receive(NodeId from, const wire::ImageOffers& reply) {
  const auto poll = std::ranges::find_if(
      polls_, [&](const Poll& one) { return one.search.request == reply.request; });
  if (poll == polls_.end() || poll->awaited.erase(from) == 0) return;
  if (reply.offers.empty() || poll->assigned.contains(from)) return;
  add_offer(*poll, from, reply.offers.front());
  std::erase_if(poll->requesters, [&](const Requester& one) { return assign_source(*poll, one); });
}

void Tracker::add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const {
  const state::Tables* tables = context_.view.tables();
  const auto node = tables == nullptr ? nullptr : tables->node(from);
  if (!node || !is_digest(offer.image_id.empty() ? poll.search.key : offer.image_id)) return;
  offer.node = from;
  offer.address = node->address;
  offer.is_manager = node->spec.role == NodeRole::kManager;
  offer.hostname = name_of(*node);
  if (!offer.image_id.empty()) offer.source = {};
  if (offer.is_foreign && (is_digest(poll.search.key) || authority(offer) < 2)) return;
  poll.tree.insert_or_assign(from, std::move(offer));
}

// Returns false if there is no source, or if the running poll may find a better one.
bool Tracker::assign_source(Poll& poll, const Requester& requester) {
  const auto& [node, search] = requester;
  if (!is_digest(search.key)) return false;
  const auto chosen = choose_source(poll.tree, node, search);
  if (!chosen) return false;
  if (poll.is_running && (chosen->root->is_compat || slowness(search, chosen->source->node) > 0))
    return false;
  wire::ImageOffers reply{search.request, {*chosen->source}};
  reply.is_from_registry = chosen->root->image_id.empty();
  wire::ImageOffer fetching;
  fetching.source = chosen->source->node;
  add_offer(poll, node, std::move(fetching));
  poll.assigned.insert(node);
  context_.outgoing.push_back({node, {}, std::move(reply)});
  return true;
}

void Tracker::peer_lost(NodeId node) {
  for (Poll& poll : polls_) {
    if (poll.awaited.erase(node) != 0) record_missing_reply(poll, node);
    if (is_digest(poll.search.key)) poll.tree.erase(node);
  }
}

Instant Tracker::advance() {
  const Instant now = context_.view.now();
  Instant next = kNever;
  for (auto poll = polls_.begin(); poll != polls_.end();) {
    while (poll->is_running && (poll->awaited.empty() || poll->deadline <= now)) finish(*poll);
    if (poll->deadline <= now)
      poll = polls_.erase(poll);
    else
      next = earlier(next, (poll++)->deadline);
  }
  return next;
}

// Ends the poll, or its first round.
void Tracker::finish(Poll& poll) {
  for (const NodeId node : std::exchange(poll.awaited, {})) record_missing_reply(poll, node);
  const bool is_decided =
      std::ranges::any_of(poll.tree, [](const auto& one) { return authority(one.second) == 2; });
  if (context_.view.tables() == nullptr)
    poll.is_incomplete = true;
  else if (!poll.has_asked_workers && !is_decided)
    return ask(poll, false);
  const bool is_name = !is_digest(poll.search.key);
  poll.is_running = false;
  poll.deadline = context_.view.now();
  if (!is_name && polls_.size() <= kMaxTrees) poll.deadline = poll.deadline + kTreeLifetime;
  prefer_native(poll.tree, is_name);
  for (const Requester& one : std::exchange(poll.requesters, {})) {
    if (!assign_source(poll, one)) reply_without_source(poll, one);
  }
}

// Returns the name of a node that is down, and has reported the image; empty if there is none.
std::string Tracker::lost_holder_of(const std::string& digest) const {
  const state::Tables* tables = context_.view.tables();
  if (tables == nullptr) return {};
  for (const auto& [id, node] : tables->rows<Node>()) {
    if (!context_.view.is_down(id)) continue;
    for (const StoredImage& image : node->images) {
      if (image.digest == digest && image.state != ImageState::kFailed) return name_of(*node);
    }
  }
  return {};
}

// Replies to a search for a name with all offers. A search for a digest gets here only if there is
// no source, so its sender pulls the image.
void Tracker::reply_without_source(Poll& poll, const Requester& requester) {
  const auto& [node, search] = requester;
  wire::ImageOffers reply{search.request, {}, poll.is_incomplete, poll.missing_manager};
  if (is_digest(search.key)) {
    reply.missing_manager = lost_holder_of(search.key);
    if (!search.cannot_pull) add_offer(poll, node, {});
  } else {
    for (int level = 2; level >= 0; --level) {
      for (const auto& [id, offer] : poll.tree) {
        if (id != node && authority(offer) == level && reply.offers.size() < kMaxOffers)
          reply.offers.push_back(offer);
      }
    }
  }
  context_.outgoing.push_back({node, {}, std::move(reply)});
}

}  // namespace es::distribution
