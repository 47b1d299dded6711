#pragma once
// Liveness: the state of each node according to the leader, based on gossip and sessions. It is an
// input of the control loop and never part of the log (CONTRIBUTING.md#principles).

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/model/host_path.h"
#include "core/model/node.h"
#include "core/model/volume_mirror.h"

namespace es::state {

class Liveness {
 public:
  // A node without a report is unknown, so a new leader does not replace its tasks too early.
  NodeState of(NodeId node) const {
    const auto it = entries_.find(node);
    return it == entries_.end() ? NodeState::kUnknown : it->second.state;
  }
  // Returns true if the node has reported its volumes to this leader.
  bool has_inventory(NodeId node) const { return inventoried_.contains(node); }
  // Counts as a change of no node's state.
  void set_has_inventory(NodeId node) { changes_ += inventoried_.insert(node).second; }

  // What the node has reported to this leader about the sources of bind mounts.
  const HostPaths& paths_of(NodeId node) const {
    const auto found = paths_.find(node);
    return found == paths_.end() ? no_paths_ : found->second;
  }
  // Counts as a change of no node's state.
  void set_paths(NodeId node, const HostPaths& paths) {
    if (paths_of(node) == paths) return;
    paths_[node] = paths;
    ++changes_;
  }

  // When the data in a mirror of the node was current, if the node has told this leader.
  std::optional<Instant> mirror_time(NodeId node, VolumeMirrorId mirror) const {
    const MirrorReport* const report = find_mirror(node, mirror);
    return report != nullptr ? report->time : std::nullopt;
  }
  // The MirrorSummary::digest that the node has told this leader; empty: none.
  std::string mirror_digest(NodeId node, VolumeMirrorId mirror) const {
    const MirrorReport* const report = find_mirror(node, mirror);
    return report != nullptr ? report->digest : "";
  }
  // Takes all mirrors of the node. A mirror's first report, its first age and a new digest count as a
  // change of no node's state. The last pass of a shutdown comes when its owner is already lost.
  void set_mirrors(Instant now, NodeId node, const std::vector<MirrorSummary>& mirrors) {
    std::map<VolumeMirrorId, MirrorReport> reports;
    for (const MirrorSummary& one : mirrors) {
      if (!one.age && one.digest.empty()) continue;
      reports[one.id] = {one.age ? std::optional(now - *one.age) : std::nullopt, one.digest};
      const MirrorReport* const known = find_mirror(node, one.id);
      const bool is_first = known == nullptr || (one.age && !known->time);
      if (!is_first && known->digest == one.digest) continue;
      ++changes_;
      digest_changes_ += !is_first;
    }
    mirrors_[node] = std::move(reports);
  }

  // See wire::VolumeInventory::is_disk_low.
  bool is_disk_low(NodeId node) const { return low_disks_.contains(node); }
  // This counts as no change, because it only decides where the next mirror goes.
  void set_disk_low(NodeId node, bool is_low) {
    if (is_low)
      low_disks_.insert(node);
    else
      low_disks_.erase(node);
  }

  void set(NodeId node, NodeState state) {
    if (of(node) == state) return;
    Entry& entry = entries_[node];
    by_change_.erase(entry.change);
    entry = {state, ++changes_};
    by_change_[changes_] = node;
  }
  void forget(NodeId node) {
    inventoried_.erase(node);
    low_disks_.erase(node);
    mirrors_.erase(node);
    paths_.erase(node);
    const auto entry = entries_.extract(node);
    if (!entry.empty()) by_change_.erase(entry.mapped().change);
  }

  // How often something has changed.
  uint64_t changes() const { return changes_; }
  // How many of these were only a mirror's new digest, which each pass with changes brings.
  uint64_t digest_changes() const { return digest_changes_; }
  // The nodes whose state has changed since changes() returned `changes`. Each node appears once;
  // forgotten nodes do not appear.
  std::vector<NodeId> changed_since(uint64_t changes) const {
    std::vector<NodeId> nodes;
    for (auto it = by_change_.upper_bound(changes); it != by_change_.end(); ++it)
      nodes.push_back(it->second);
    return nodes;
  }

 private:
  struct Entry {
    NodeState state = NodeState::kUnknown;
    uint64_t change = 0;  // number of the last change, from 1
  };
  struct MirrorReport {
    std::optional<Instant> time;
    std::string digest;
  };

  const MirrorReport* find_mirror(NodeId node, VolumeMirrorId mirror) const {
    const auto all = mirrors_.find(node);
    return all != mirrors_.end() && all->second.contains(mirror) ? &all->second.at(mirror)
                                                                 : nullptr;
  }

  std::map<NodeId, Entry> entries_;
  std::map<uint64_t, NodeId> by_change_;
  std::set<NodeId> inventoried_;
  std::set<NodeId> low_disks_;
  std::map<NodeId, HostPaths> paths_;
  std::map<NodeId, std::map<VolumeMirrorId, MirrorReport>> mirrors_;
  HostPaths no_paths_;
  uint64_t changes_ = 0;
  uint64_t digest_changes_ = 0;
};

}  // namespace es::state
