#pragma once
// ImageLocator: the leader's part in a search for an image. It asks all nodes each time, and so has
// no list that could be out of date. Of the nodes that search for a digest that no node has, it
// selects one to pull from the registry.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "platform/linux/loop/timer.h"
#include "services/distribution/cluster_link.h"

namespace es::distribution {

// How long the leader waits for all nodes to reply to a poll. One unresponsive node delays each
// search by this time. Must stay below the searching node's kReplyTimeout (exchange.cpp).
constexpr Duration kPollTimeout = seconds(3);

class ImageLocator {
 public:
  // Concurrent searches per node, so that one node cannot starve the others. Twice the number of
  // its threads for images.
  static constexpr size_t kMaxSearches = 64;
  // Offers in one reply. Keeps the message small in a large cluster; those of managers come first.
  static constexpr size_t kMaxOffers = 32;

  ImageLocator(loop::Loop& loop, ClusterLink& link)
      : loop_(loop), link_(link), timer_(loop, [this] { finish_due(); }) {}

  void receive(NodeId from, const wire::ImageSearch& search);
  // Ignores offers that are not a reply to a poll.
  void receive(NodeId from, const wire::ImageOffers& reply);
  void peer_lost(NodeId node);

 private:
  struct Poll {
    wire::ImageSearch search;
    std::vector<std::pair<NodeId, uint64_t>> requesters;  // with their requests
    std::set<NodeId> awaited;
    std::vector<wire::ImageOffer> offers;
    Instant deadline;
    bool lacks_manager = false;
  };

  bool may_search(NodeId node, const std::string& key) const;
  void begin(Poll& poll);
  void add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const;
  void record_missing_reply(Poll& poll, NodeId node) const;
  void finish_due();
  void finish(Poll& poll);
  void send_reply(NodeId to, wire::ImageOffers offers) {
    static_cast<void>(link_.send(to, {std::move(offers)}, {}));
  }

  loop::Loop& loop_;
  ClusterLink& link_;
  std::map<uint64_t, Poll> polls_;     // by request
  std::map<NodeId, size_t> searches_;  // number of pending ones
  loop::Timer timer_;
};

}  // namespace es::distribution
