#include "core/node/leader/role_manager.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace es::node {

namespace {

// The node needs its certificate first: a member that the others refuse to talk to would only
// weaken the quorum.
bool should_be_member(const Node& node) {
  return node.manager && node.spec.role == NodeRole::kManager &&
         node.certificate_role == NodeRole::kManager;
}

// Returns the Raft ID of the manager that an upgrade or a reboot may restart at any moment; 0: there is none.
raft::PeerId restarting_manager(const state::Tables& tables) {
  if (const auto rebooting = tables.node(tables.cluster()->reboot.rebooting_node()))
    return rebooting->manager ? rebooting->manager->raft_id : 0;
  const Upgrade& upgrade = tables.cluster()->upgrade;
  const auto node = tables.node(upgrade.node);
  if (!node || !node->manager) return 0;
  const bool is_on_trial = node->description.upgrade.state == UpgradeState::kRunning;
  return is_on_trial || !upgrade.source.empty() ? node->manager->raft_id : 0;
}

}  // namespace

void RoleManager::appoint_managers(state::Draft& draft) const {
  for (const auto& known : draft.managers()) {
    const bool is_wanted = known->spec.role == NodeRole::kManager;
    if (is_wanted && !known->manager) {
      Cluster cluster = *draft.cluster();
      Node node = *known;
      node.manager = ManagerInfo{cluster.next_raft_id++};
      draft.put(std::move(cluster));
      draft.put(std::move(node));
    } else if (!is_wanted && known->manager &&
               !raft::is_member(replica_.raft().config(), known->manager->raft_id) &&
               !replica_.raft().change_pending()) {
      Node node = *known;
      node.demote();
      draft.put(std::move(node));
    }
  }
}

// A peer is active if Raft has received a message from it since the last check, or shortly before.
bool RoleManager::observe(Instant now) {
  const auto watch = [&](const std::vector<raft::PeerId>& peers) {
    for (const raft::PeerId peer : peers) {
      const auto status = replica_.raft().progress(peer);
      if (status && status->recent_active) last_active_[peer] = now;
    }
  };
  watch(replica_.raft().config().voters);
  watch(replica_.raft().config().learners);
  return std::exchange(members_changing_, replica_.raft().change_pending()) && !members_changing_;
}

bool RoleManager::is_active(Instant now, raft::PeerId peer) const {
  if (peer == replica_.raft().id()) return true;
  const auto at = last_active_.find(peer);
  return at != last_active_.end() && now < at->second + kPeerActivityTimeout;
}

// Like Swarm, refuses a demotion that would leave the managers without an active majority. Only
// voters that the draft still wants as managers count: earlier demotions in this batch, and those
// that Raft has not carried out yet, are treated as done.
std::optional<Error> RoleManager::quorum_error(Instant now, const state::Draft& draft,
                                               const orchestrator::Command& command) const {
  const auto* update = std::get_if<orchestrator::UpdateNode>(&command);
  if (update == nullptr || update->spec.role == NodeRole::kManager) return std::nullopt;
  const auto node = draft.node(update->id);
  if (!node || node->spec.role == NodeRole::kWorker || !node->manager) return std::nullopt;
  const raft::Configuration& config = replica_.raft().config();
  if (!raft::is_voter(config, node->manager->raft_id)) return std::nullopt;
  size_t managers = 0;
  size_t staying = 0;
  size_t active = 0;
  for (const auto& other : draft.managers()) {
    if (other->spec.role != NodeRole::kManager || other->id == node->id) continue;
    ++managers;
    if (!other->manager || !raft::is_voter(config, other->manager->raft_id)) continue;
    ++staying;
    if (is_active(now, other->manager->raft_id)) ++active;
  }
  if (managers == 0) return std::nullopt;  // the last manager: execute() refuses this
  if (staying > 0 && active >= raft::quorum_of(staying)) return std::nullopt;
  return precondition(
      "can't remove member from the raft: this would result in a loss of quorum; first "
      "start or demote the managers that are unreachable");
}

// Raft refuses a change at a limit, or while leadership is being transferred. The next step tries
// again.
bool RoleManager::change_members(Step& step) {
  const auto change = next_change(step);
  const bool proposed = change && replica_.raft().propose_change(*change).ok();
  members_changing_ = replica_.raft().change_pending();
  return proposed;
}

std::optional<raft::MemberChange> RoleManager::next_change(Step& step) {
  const raft::Raft& raft = replica_.raft();
  if (raft.change_pending()) return std::nullopt;
  const raft::Configuration& config = raft.config();
  std::set<raft::PeerId> wanted;
  for (const NodeId id : replica_.tables().managers()) {
    const auto node = replica_.tables().node(id);
    if (should_be_member(*node)) wanted.insert(node->manager->raft_id);
  }
  for (const raft::PeerId peer : wanted) {
    if (raft::is_voter(config, peer)) continue;
    if (!raft::is_learner(config, peer))
      return raft::MemberChange{raft::ChangeKind::kAddLearner, peer};
    const auto status = raft.progress(peer);
    if (status && status->caught_up && status->recent_active)
      return raft::MemberChange{raft::ChangeKind::kPromote, peer};
  }
  std::vector<raft::PeerId> unwanted;
  for (const auto* members : {&config.learners, &config.voters}) {
    std::copy_if(members->begin(), members->end(), std::back_inserter(unwanted),
                 [&](raft::PeerId peer) { return !wanted.contains(peer); });
  }
  if (!unwanted.empty()) return next_removal(step, unwanted);
  removal_wait_logged_ = false;
  return std::nullopt;
}

// Checks the present state, because other managers may have gone since the demotion was accepted.
bool RoleManager::keeps_quorum_without(raft::PeerId peer) const {
  const raft::Raft& raft = replica_.raft();
  if (raft::is_learner(raft.config(), peer)) return true;
  size_t staying = 0;
  size_t active = 0;
  const raft::PeerId restarting = restarting_manager(replica_.tables());
  for (const raft::PeerId voter : raft.config().voters) {
    if (voter == peer) continue;
    ++staying;
    if (voter == restarting) continue;
    const auto status = raft.progress(voter);
    active += voter == raft.id() || (status && status->recent_active);
  }
  return staying > 0 && active >= raft::quorum_of(staying);
}

// Removes one member at a time. Inactive members go first, because this never costs the others
// their majority.
std::optional<raft::MemberChange> RoleManager::next_removal(
    Step& step, const std::vector<raft::PeerId>& unwanted) {
  const raft::Raft& raft = replica_.raft();
  std::vector<raft::PeerId> candidates = unwanted;
  std::erase(candidates, raft.id());
  std::stable_partition(candidates.begin(), candidates.end(), [&](raft::PeerId peer) {
    const auto status = raft.progress(peer);
    return !status || !status->recent_active;
  });
  for (const raft::PeerId peer : candidates) {
    if (!keeps_quorum_without(peer)) continue;
    removal_wait_logged_ = false;
    return raft::MemberChange{raft::ChangeKind::kRemove, peer};
  }
  if (!candidates.empty()) {
    if (std::exchange(removal_wait_logged_, true)) return std::nullopt;
    const auto waiting = replica_.address_of(candidates.front());
    step.log("leader").warn("manager remains a Raft member for now",
                            {{"node", waiting ? waiting->node : NodeId()},
                             {"raft_id", candidates.front()},
                             {"reason", "without it, too few managers respond"}});
    return std::nullopt;
  }
  // Only this node is left to remove. Thesis §4.2.2 allows a leader to remove itself, but it is
  // faster to transfer leadership first.
  if (keeps_quorum_without(raft.id()))
    transfer_leadership(step, unwanted, "this node is being demoted or removed");
  return std::nullopt;
}

// Chooses an active voter that has all committed entries. Any other one would make everybody wait
// for its log, or could not win.
void RoleManager::transfer_leadership(Step& step, const std::vector<raft::PeerId>& unwanted,
                                      const char* reason, raft::Index min_match) {
  raft::Raft& raft = replica_.raft();
  for (const raft::PeerId other : raft.config().voters) {
    const auto status = raft.progress(other);
    if (std::find(unwanted.begin(), unwanted.end(), other) != unwanted.end()) continue;
    if (!status || !status->recent_active || !status->caught_up || status->match < min_match ||
        !raft.transfer(other).ok())
      continue;
    if (!std::exchange(transfer_logged_, true))
      step.log("leader").info("transferring leadership", {{"reason", reason}});
    return;
  }
}

// This node cannot be counted on to vote, so the other voters must be a quorum.
void RoleManager::hand_over(Step& step, const char* reason, raft::Index min_match) {
  const raft::Raft& raft = replica_.raft();
  const auto& voters = raft.config().voters;
  const auto others = std::count_if(voters.begin(), voters.end(), [&](raft::PeerId voter) {
    return voter != raft.id() && is_active(step.now, voter);
  });
  if (static_cast<size_t>(others) < raft::quorum_of(voters.size())) return;
  transfer_leadership(step, {}, reason, min_match);
}

}  // namespace es::node
