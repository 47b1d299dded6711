#include "platform/linux/dataplane/connection_reaper.h"

#include <algorithm>
#include <utility>

#include "platform/linux/dataplane/conntrack.h"

namespace es::dataplane {

namespace {

// A dump of the conntrack table blocks the loop. If many nodes are lost, one dump after another
// would make this node look lost, too. So each is followed by a pause of a multiple of its time.
constexpr int kPausePerDumpTime = 10;
constexpr Duration kMaxPause = seconds(5);

}  // namespace

ConnectionReaper::ConnectionReaper(loop::Loop& loop, const dns::NameTable& names,
                                   NetlinkSocket& netfilter)
    : loop_(loop), netfilter_(netfilter), stale_(names), timer_(loop, [this] { reap(); }) {}

void ConnectionReaper::mark_node(NodeId node, bool is_lost) {
  stale_.mark_node(loop_.now(), node, is_lost);
  schedule();
}

void ConnectionReaper::update(const std::vector<wire::Endpoint>& earlier) {
  stale_.update(loop_.now(), earlier);
  schedule();
}

void ConnectionReaper::schedule() { timer_.at(std::max(stale_.deadline(), not_before_)); }

void ConnectionReaper::reap() {
  const Instant began_at = loop_.now();
  dns::StaleConnections::Addresses due = stale_.take_due(began_at);
  // A removed task has no route, so its packets may never reach the rule that resets them. Without
  // an entry, they go to another backend or to this node, which know no such connection.
  ConntrackFilter deleted;
  // A device that a task has greeted from its published port would never reach the next task.
  deleted.clients = due.removed;
  deleted.tasks = std::move(due.removed);
  deleted.unreplied = due.lost;  // these clients can still connect to another backend
  deleted.unreplied.merge(due.unreplied);
  delete_conntrack_entries(netfilter_, deleted);
  ConntrackFilter marked;
  // A server keeps the locks of a lost client for as long as it retransmits a reply to it.
  marked.clients = due.lost;
  marked.tasks = std::move(due.lost);
  mark_conntrack_entries(netfilter_, marked, kResetMark);
  const Instant now = loop_.now();
  not_before_ = now + std::min((now - began_at) * kPausePerDumpTime, kMaxPause);
  schedule();
}

}  // namespace es::dataplane
