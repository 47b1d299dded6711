#pragma once
// Directory: the leader's part in a search for an image. It asks all nodes each time, and so has no
// list that could be out of date. Of the nodes that search for a digest that nobody has, it lets
// one go to the registry.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "platform/linux/loop/timer.h"
#include "services/distribution/cluster_link.h"

namespace es::distribution {

constexpr Duration kPollTime = seconds(3);

class Directory {
 public:
  // Searches of one node at a time; twice as many as it has threads for. No node can keep others
  // from searching.
  static constexpr size_t kMaxSearches = 64;
  static constexpr size_t kMaxOffers = 32;  // in an answer

  Directory(loop::Loop& loop, ClusterLink& link)
      : loop_(loop), link_(link), timer_(loop, [this] { finish_due(); }) {}

  void receive(NodeId from, const wire::ImageSearch& search);
  // Ignores what is not an answer to a poll.
  void receive(NodeId from, const wire::ImageOffers& answer);
  void peer_lost(NodeId node);

 private:
  struct Poll {
    wire::ImageSearch search;
    std::vector<std::pair<NodeId, uint64_t>> askers;  // with their requests
    std::set<NodeId> silent;
    std::vector<wire::ImageOffer> offers;
    Instant deadline;
    bool lacks_manager = false;
  };

  bool may_ask(NodeId node, const std::string& key) const;
  void begin(Poll& poll);
  void add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const;
  void give_up(Poll& poll, NodeId node) const;
  void finish_due();
  void finish(Poll& poll);
  void answer(NodeId to, wire::ImageOffers offers) {
    static_cast<void>(link_.send(to, {std::move(offers)}, {}));
  }

  loop::Loop& loop_;
  ClusterLink& link_;
  std::map<uint64_t, Poll> polls_;     // by request
  std::map<NodeId, size_t> searches_;  // that wait for them
  loop::Timer timer_;
};

}  // namespace es::distribution
