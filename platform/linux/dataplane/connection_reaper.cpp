#include "platform/linux/dataplane/connection_reaper.h"

#include <utility>

#include "platform/linux/dataplane/conntrack.h"

namespace es::dataplane {

ConnectionReaper::ConnectionReaper(loop::Loop& loop, const dns::NameTable& names,
                                   NetlinkSocket& netfilter)
    : loop_(loop), netfilter_(netfilter), stale_(names), timer_(loop, [this] { reap(); }) {}

void ConnectionReaper::mark_node(NodeId node, bool is_lost) {
  stale_.mark_node(loop_.now(), node, is_lost);
  timer_.at(stale_.deadline());
}

void ConnectionReaper::update(const std::vector<wire::Endpoint>& earlier) {
  stale_.update(loop_.now(), earlier);
  timer_.at(stale_.deadline());
}

void ConnectionReaper::reap() {
  dns::StaleConnections::Addresses due = stale_.take_due(loop_.now());
  // A removed task has no route, so its packets may never reach the rule that resets them. Without
  // an entry, they go to another backend or to this node, which know no such connection.
  ConntrackFilter deleted;
  deleted.tasks = std::move(due.removed);
  deleted.unreplied = due.lost;  // these clients can still connect to another backend
  delete_conntrack_entries(netfilter_, deleted);
  ConntrackFilter marked;
  marked.tasks = std::move(due.lost);
  mark_conntrack_entries(netfilter_, marked, kResetMark);
  timer_.at(stale_.deadline());
}

}  // namespace es::dataplane
