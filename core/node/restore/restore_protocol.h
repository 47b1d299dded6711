#pragma once
// RestoreProtocol: brings the boards that have survived into a cluster that was restored from a
// backup (docs/internals/design/volumes.md#restores).
//
//   manager                                  survivor
//   ClusterRestored                    ->    follows these managers; a manager deletes its log
//                                      <-    Register
//   ClusterRestored, wants a report    ->
//                                      <-    SurvivorReport
//   records it, and opens the session at the next Register
//
// An old manager may lead its own group again, and then asks nobody. So the new managers keep
// looking for the unconfirmed nodes, at their old addresses and on the LAN. When none is left, they
// still search the LAN, but rarely: the backup does not know the managers that joined after it.

#include <vector>

#include "core/node/membership/peer_discovery.h"
#include "core/node/restore/directory_records.h"

namespace es::node {

// Between two searches for the unconfirmed nodes. The maximum bounds how long an old manager that
// has returned works on its own.
constexpr Duration kMinRestoreSearchBackoff = seconds(2);
constexpr Duration kMaxRestoreSearchBackoff = seconds(30);
// The same when no node is unconfirmed. The backoff begins again when this manager starts, because
// old boards often get power together with it.
constexpr Duration kMaxLateSearchBackoff = hours(1);
// How long a report waits for the list of this node's volumes and mirrors. A node that cannot list them must
// still get a session.
constexpr Duration kVolumeListTimeout = seconds(10);

class RestoreProtocol {
 public:
  // The referenced objects must outlive this one.
  RestoreProtocol(LocalMembership& membership, WriteQueue& writes, const agent::Agent& agent,
                  AgentSession& session, Manager& manager, PeerDiscovery& discovery)
      : membership_(membership),
        writes_(writes),
        agent_(agent),
        session_(session),
        manager_(manager),
        discovery_(discovery),
        directories_(writes, agent) {}

  DirectoryRecords& directories() { return directories_; }

  // `is_trusted`: this node accepts the sender as a manager. `relay`: the way of the message.
  void receive(Step& step, NodeId from, const wire::ClusterRestored& notice, bool is_trusted,
               NodeId relay);
  // The result of DiscoverManagers.
  void managers_found(Step& step, const std::vector<wire::ManagerAddress>& managers) const;

  // Looks for the unconfirmed nodes and for old managers, if that is due.
  void advance(Step& step);
  Instant next_deadline() const { return next_search_.value_or(kNever); }

 private:
  // Empty unless this node is a running manager of a restored cluster.
  std::optional<wire::ClusterRestored> own_notice() const;
  bool supersedes(const wire::ClusterRestored& notice, bool is_trusted) const;
  void follow(Step& step, NodeId from, const wire::ClusterRestored& notice);
  wire::SurvivorReport report() const;

  LocalMembership& membership_;
  const WriteQueue& writes_;
  const agent::Agent& agent_;
  AgentSession& session_;
  Manager& manager_;
  PeerDiscovery& discovery_;
  DirectoryRecords directories_;
  std::optional<Instant> next_search_;  // empty: no search has begun
  Backoff backoff_{kMinRestoreSearchBackoff, kMaxRestoreSearchBackoff};
  Backoff late_backoff_{kMaxRestoreSearchBackoff, kMaxLateSearchBackoff};
  Instant first_asked_at_ = kNever;  // for a report
};

}  // namespace es::node
