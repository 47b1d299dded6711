#pragma once
// Tracker: the leader's part in a search for an image. It polls the nodes, and so has no list that
// could be out of date, or that a new leader would lack. To a node that searches for a digest, it
// assigns a source (tree.h); if there is none, that node pulls from the registry.

#include <list>
#include <set>
#include <string>
#include <vector>

#include "core/distribution/context.h"
#include "core/distribution/tree.h"

namespace es::distribution {

// How long the leader waits for the replies to a poll. An unresponsive node delays a search by
// this time, unless another node is a source.
constexpr Duration kPollTimeout = seconds(3);

class Tracker {
 public:
  // For each node: its waiting searches, and the running polls that it has caused. One node cannot
  // starve the others.
  static constexpr size_t kMaxSearches = 64;
  // Offers in one reply. Keeps the message small in a large cluster; those of managers come first.
  static constexpr size_t kMaxOffers = 32;
  // How long the result of a poll for a digest is used, so that a rollout needs one poll, and how
  // many results are kept.
  static constexpr Duration kTreeLifetime = seconds(5);
  static constexpr size_t kMaxTrees = 64;

  explicit Tracker(Context& context) : context_(context) {}

  void receive(NodeId from, const wire::ImageSearch& search);
  // Ignores offers that are not a reply to a poll.
  void receive(NodeId from, const wire::ImageOffers& reply);
  void peer_lost(NodeId node);
  // Ends the polls that are due. Returns when to call it again.
  Instant advance();

 private:
  struct Requester {
    NodeId node;
    wire::ImageSearch search;
  };
  struct Poll {
    wire::ImageSearch search;
    NodeId initiator;
    std::vector<Requester> requesters;
    std::set<NodeId> awaited;
    Tree tree;
    std::set<NodeId> assigned;  // during this poll, so their replies may be out of date
    Instant deadline;           // of the poll; after its end, of the tree
    bool is_running = true;
    bool has_asked_workers = false;
    bool is_incomplete = false;
    std::string missing_manager;
  };

  bool may_search(NodeId node, const std::string& key) const;
  bool is_over_limit(NodeId node) const;
  void ask(Poll& poll, bool managers);
  void record_missing_reply(Poll& poll, NodeId node) const;
  void add_offer(Poll& poll, NodeId from, wire::ImageOffer offer) const;
  bool assign_source(Poll& poll, const Requester& requester);
  void finish(Poll& poll);
  std::string lost_holder_of(const std::string& digest) const;
  void reply_without_source(Poll& poll, const Requester& requester);

  Context& context_;
  std::list<Poll> polls_;
};

}  // namespace es::distribution
