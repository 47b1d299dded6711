#pragma once
// ReadingsCollector: asks other nodes for their readings, many at a time, and answers such requests.

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "core/base/done.h"
#include "core/driver/envelope.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

// Collections that may be in progress at a time. Each holds the replies of all nodes.
constexpr size_t kMaxCollections = 32;
// Requests of a collection that may be unanswered at a time. A follower first connects to each node,
// so this must stay below TlsTransport::Limits::max_outbound_handshakes, with room for Raft.
constexpr size_t kMaxUnansweredRequests = 20;
// After this time, an unanswered request no longer holds back others.
constexpr Duration kUnansweredRequestTtl = milliseconds(500);

// A follower would need more than a second to connect to 100 nodes. So above kMaxUnansweredRequests,
// it asks through the leader, which has these connections, and after this time asks the rest itself.
constexpr Duration kRecursiveRequestTimeout = milliseconds(500);
// Larger replies are not forwarded, so that they cannot fill the connection that Raft needs.
constexpr size_t kMaxForwardedReplyBytes = 4'096;

// The leader looks at the site at least once a minute. A verdict outlasts one look that has failed.
constexpr Duration kSiteVerdictTtl = seconds(150);

class ReadingsCollector {
 public:
  struct Ports {
    loop::Loop& loop;
    std::function<wire::NodeReadings(bool with_tasks)> read;  // of this node
    std::function<Status(NodeId, const driver::Envelope&)> send;
    // Both may be empty. The nodes that a recursive request asks, and the leader if it is another node
    std::function<std::vector<NodeId>()> other_nodes = {};
    std::function<NodeId()> other_leader = {};
    std::function<wire::ReadingsHistory()> history = {};  // of this node; may be empty
  };

  explicit ReadingsCollector(Ports ports);
  ~ReadingsCollector();  // fails the collections in progress

  // Calls `done` when all `nodes` have replied, or after `timeout` with the replies so far; possibly
  // before it returns. Impossible values in a reply become absent. Pre: this node is not in `nodes`.
  // Errors: kLimit; kUnavailable if this object is destroyed earlier.
  void collect(const std::vector<NodeId>& nodes, bool with_tasks, Duration timeout,
               Done<wire::ReadingsByNode> done);

  // The same for one node, whose readings then have their history.
  void collect_history(NodeId node, Duration timeout, Done<wire::ReadingsByNode> done);

  // The leader's next requests tell the others. Returns true if that is news.
  bool announce(bool is_site_well);
  // Returns false unless a leader has recently said so.
  bool is_site_well() const { return verdict_.is_well && ports_.loop.now() < verdict_.expires_at; }

  void receive(NodeId from, const wire::ReadingsRequest& request);
  void receive(NodeId from, const wire::ReadingsReply& reply);

 private:
  struct Collection {
    Instant deadline;
    Done<wire::ReadingsByNode> done;
    wire::ReadingsRequest request;
    std::vector<NodeId> unasked;             // the next one is last
    std::map<NodeId, Instant> awaited = {};  // when each was asked
    wire::ReadingsByNode replies = {};
    NodeId resolver = {};    // has got a recursive request; its forwarded replies count
    Instant direct_at = {};  // before this time, no other node is asked
    NodeId client = {};      // has sent a recursive request, and gets the replies
    uint64_t client_request = 0;
    Instant began_at = {};
  };

  // Null if there are too many.
  Collection* add(const std::vector<NodeId>& nodes, bool with_tasks, Duration timeout,
                  const Done<wire::ReadingsByNode>& done);
  // Returns when to call it again, unless a reply comes first.
  Instant ask_more(Collection& collection);
  // Ends the collections that are complete or overdue, and arms the timer for the others.
  void finish_due();

  Ports ports_;
  std::map<uint64_t, Collection> collections_;  // by ReadingsRequest::request
  uint64_t last_request_;
  struct {
    bool is_well = false;
    Instant expires_at = {};
    bool is_own = false;
  } verdict_;
  loop::Timer timer_;
};

}  // namespace es::daemon
