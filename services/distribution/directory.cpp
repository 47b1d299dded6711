#include "services/distribution/directory.h"

#include <algorithm>
#include <tuple>

#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"
#include "services/images/reference.h"

namespace es::distribution {

// Whoever knows a digest can have the image. So a node learns only those of the names in its own
// tasks.
bool Directory::may_ask(NodeId node, const std::string& key) const {
  if (link_.tables() == nullptr) return false;
  return is_digest(key) ||
         std::ranges::any_of(link_.tables()->tasks_of_node(node), [&](const auto& task) {
           const auto name = images::familiar_reference(task->spec->container.image);
           return name.ok() && *name == key;
         });
}

void Directory::receive(NodeId from, const wire::ImageSearch& search) {
  if (!may_ask(from, search.key)) return answer(from, {search.request, {}});
  if (searches_[from] >= kMaxSearches) return answer(from, {search.request, {}, true});
  ++searches_[from];
  auto poll = std::ranges::find_if(polls_, [&](const auto& one) {
    return one.second.search.key == search.key && one.second.search.platform == search.platform;
  });
  if (poll == polls_.end()) {
    poll = polls_.try_emplace(crypto::OsRandom().next()).first;
    poll->second.search = {poll->first, search.key, search.platform};
    begin(poll->second);
  }
  poll->second.askers.emplace_back(from, search.request);
  finish_due();
}

void Directory::begin(Poll& poll) {
  poll.deadline = loop_.now() + kPollTime;
  const driver::Envelope question{wire::ImagePoll{poll.search}};
  for (const auto& [id, node] : link_.tables()->rows<Node>()) {
    if (node->feature_level < wire::kImageExchangeLevel || link_.is_down(id)) continue;
    if (link_.send(id, question, node->address).ok())
      poll.silent.insert(id);
    else
      give_up(poll, id);
  }
}

void Directory::receive(NodeId from, const wire::ImageOffers& answer) {
  const auto poll = polls_.find(answer.request);
  if (poll == polls_.end() || poll->second.silent.erase(from) == 0) return;
  if (!answer.offers.empty()) add_offer(poll->second, from, answer.offers.front());
  finish_due();
}

void Directory::add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const {
  const auto node = link_.tables() == nullptr ? nullptr : link_.tables()->node(from);
  if (!node || !is_digest(offer.image_id.empty() ? poll.search.key : offer.image_id)) return;
  offer.node = from;
  offer.address = node->address;
  offer.is_manager = node->spec.role == NodeRole::kManager;
  poll.offers.push_back(std::move(offer));
}

void Directory::peer_lost(NodeId node) {
  for (auto& [request, poll] : polls_) {
    if (poll.silent.erase(node) != 0) give_up(poll, node);
  }
  finish_due();
}

// The node will not answer.
void Directory::give_up(Poll& poll, NodeId node) const {
  if (link_.tables() == nullptr || link_.tables()->managers().contains(node))
    poll.lacks_manager = true;
}

void Directory::finish_due() {
  Instant next = kNever;
  for (auto poll = polls_.begin(); poll != polls_.end();) {
    if (poll->second.silent.empty() || poll->second.deadline <= loop_.now())
      finish(polls_.extract(poll++).mapped());
    else
      next = earlier(next, (poll++)->second.deadline);
  }
  timer_.at(next);
}

void Directory::finish(Poll& poll) {
  // Keep the offers that decide what a name means.
  std::ranges::sort(poll.offers, std::ranges::greater(), [](const wire::ImageOffer& one) {
    return std::tuple(one.is_manager, one.is_original, !one.image_id.empty());
  });
  if (poll.offers.size() > kMaxOffers) poll.offers.resize(kMaxOffers);
  for (const NodeId node : poll.silent) give_up(poll, node);
  for (const auto& [node, request] : poll.askers) {
    if (--searches_[node] == 0) searches_.erase(node);
    wire::ImageOffers others{request, poll.offers, poll.lacks_manager || link_.tables() == nullptr};
    std::erase_if(others.offers,
                  [asker = node](const wire::ImageOffer& one) { return one.node == asker; });
    answer(node, std::move(others));
    if (poll.offers.empty()) add_offer(poll, node, {});  // it will pull
  }
}

}  // namespace es::distribution
