#pragma once
// OwnershipCheck: keeps a board that boots before the managers from serving a volume whose mirror
// was promoted while it was off (docs/internals/design/volumes.md#mirrors). It opens a mirrored
// volume when
//   - a leader has sent its assignments, or
//   - the nodes of all its mirrors say that these are still mirrors, or
//   - kOwnershipTimeout has passed, unless a manager or such a node has told it of a promotion.
// A manager without a quorum cannot confirm anything, because its tables may be old.
//
// It also compares the stamps of the volume and its mirrors, because a card may have lost writes
// (docs/internals/design/volumes.md#damage). With a leader, the volume waits at most kStampTimeout
// for that.

#include <optional>
#include <set>

#include <map>
#include "core/agent/agent.h"
#include "core/node/manager/manager.h"
#include "core/wire/ownership.h"

namespace es::node {

constexpr Duration kOwnershipTimeout = seconds(60);
constexpr Duration kOwnershipQueryInterval = seconds(1);
constexpr Duration kStampTimeout = seconds(10);

class OwnershipCheck {
 public:
  // The referenced objects must outlive this one.
  OwnershipCheck(const LocalMembership& membership, WriteQueue& writes,
                 const gossip::Gossip& gossip, agent::Agent& agent, const Manager& manager)
      : membership_(membership),
        writes_(writes),
        gossip_(gossip),
        agent_(agent),
        manager_(manager) {}

  // Call this once, after the agent was restored.
  void start(Instant now, const ports::Loaded& loaded);
  void receive(Step& step, NodeId from, const wire::OwnershipQuery& query) const;
  // `is_from_manager`: this node trusts the sender as a manager.
  void receive(Step& step, NodeId from, const wire::OwnershipReply& reply, bool is_from_manager);
  // Call this before the agent acts.
  void advance(Step& step);
  Instant next_deadline() const { return next_query_; }

  const std::vector<wire::KnownMirror>& known_mirrors() const { return known_.mirrors; }
  // Where the node of one of this node's mirrors is, also just after a boot; may be empty.
  SocketAddress mirror_address(NodeId node) const;

 private:
  void compare_stamps(Step& step, const wire::KnownMirror& mirror,
                      const wire::OwnershipReply& reply);
  void follow_leader(Instant now, const wire::VolumeAssignments& assignments);
  SocketAddress address_of(NodeId node) const;
  void update_agent();
  void save();

  const LocalMembership& membership_;
  WriteQueue& writes_;
  const gossip::Gossip& gossip_;
  agent::Agent& agent_;
  const Manager& manager_;
  wire::OwnershipQuery known_;            // as on the disk
  std::set<VolumeMirrorId> unconfirmed_;  // their volumes are closed
  std::set<VolumeMirrorId> unchecked_;    // their stamps are unknown
  // The mirrors that are newer than their volumes, with MirrorSettings::accepted_losses at that time.
  std::map<VolumeMirrorId, std::optional<uint64_t>> newer_;
  bool has_had_leader_ = false;
  Instant timeout_at_;
  Instant next_query_ = kNever;
};

}  // namespace es::node
