#include "core/node/restore/restore_protocol.h"

#include <algorithm>
#include <utility>

#include "core/wire/codec.h"

namespace es::node {

std::optional<wire::ClusterRestored> RestoreProtocol::own_notice() const {
  const auto cluster = manager_.is_running() ? manager_.tables()->cluster() : nullptr;
  if (!cluster || cluster->restored_at == WallTime{}) return std::nullopt;
  return wire::ClusterRestored{cluster->restored_at, manager_.replica()->managers()};
}

// A worker follows whichever manager it trusts; the later restore may have had a wrong clock. A
// manager trusts only its own group, but it knows all nodes that the cluster has ever admitted. So
// a manager's certificate of any other node was signed with the CA key from a backup.
bool RestoreProtocol::supersedes(const wire::ClusterRestored& notice, bool is_trusted) const {
  const WallTime known = membership_.record().restored_at;
  if (membership_.record().role == NodeRole::kWorker)
    return is_trusted && notice.restored_at != known;
  const auto cluster = manager_.tables() == nullptr ? nullptr : manager_.tables()->cluster();
  return notice.restored_at > std::max(known, cluster ? cluster->restored_at : known);
}

void RestoreProtocol::follow(Step& step, NodeId from, const wire::ClusterRestored& notice) {
  step.log("restore").warn("the cluster was restored from a backup; this node follows its managers",
                           {{"manager", from}});
  membership_.set_restored(step.now, notice.restored_at, notice.managers);
  if (membership_.record().role == NodeRole::kManager)
    manager_.set_role(step, NodeRole::kWorker, 0);
  session_.start_over(step, "the cluster was restored from a backup");
  discovery_.use_managers(step.now);
}

void RestoreProtocol::receive(Step& step, NodeId from, const wire::ClusterRestored& notice,
                              bool is_trusted, NodeId relay) {
  const auto sender = std::ranges::find(notice.managers, from, &wire::ManagerAddress::node);
  if (sender == notice.managers.end()) return;
  if (supersedes(notice, is_trusted)) return follow(step, from, notice);
  if (!is_trusted || !notice.wants_report) return;
  // After the report, nobody looks for this node. It must not start as an old manager again.
  if (writes_.holds_record(kMembershipRecord) && !writes_.is_suspended()) return;
  first_asked_at_ = earlier(first_asked_at_, step.now);
  wire::SurvivorReport made = report();
  if (!made.inventory.has_mirrors && step.now < first_asked_at_ + kVolumeListTimeout) return;
  // With its address, because the report needs a connection of its own.
  step.send(*sender, std::move(made));
  if (!relay.empty()) std::get<SendMessage>(step.out.list.back()).relay = relay;
}

wire::SurvivorReport RestoreProtocol::report() const {
  wire::SurvivorReport report;
  report.inventory = agent_.volumes().listed().value_or(wire::VolumeInventory());
  report.directories = directories_.all();
  size_t user_bytes = 0;
  const auto limit = [&](std::vector<CopyUser>& users) {
    for (const CopyUser& user : users) user_bytes += wire::encoded_size(user);
    if (user_bytes > wire::kMaxSurvivingUserBytes) users.clear();
  };
  for (VolumeSummary& volume : report.inventory.volumes) limit(volume.record.users);
  for (wire::DirectoryRecord& directory : report.directories) limit(directory.users);
  for (MirrorSummary& mirror : report.inventory.mirrors) limit(mirror.record.users);
  size_t bytes = 0;
  for (const auto& [id, local] : agent_.tasks()) {
    Task task = local.task;
    task.status = local.status;
    const bool is_live = agent::wants_to_run(task) && !is_terminal(task.status.state);
    if (is_live) bytes += wire::encoded_size(task);
    if (is_live && bytes <= wire::kMaxSurvivingTaskBytes)
      report.tasks.push_back(std::move(task));
    else
      report.other_tasks.push_back(id);
  }
  return report;
}

void RestoreProtocol::managers_found(Step& step,
                                     const std::vector<wire::ManagerAddress>& managers) const {
  const auto notice = own_notice();
  for (const wire::ManagerAddress& found : managers) {
    if (notice && !manager_.tables()->managers().contains(found.node)) step.send(found, *notice);
  }
}

void RestoreProtocol::advance(Step& step) {
  if (!manager_.is_running()) return next_search_.reset();
  if (next_search_ && step.now < *next_search_) return;
  const auto notice = own_notice();
  if (!notice) return next_search_.reset();
  bool has_unconfirmed = false;
  for (const auto& [id, node] : manager_.tables()->rows<es::Node>()) {
    if (!node->is_unconfirmed || id == step.self) continue;
    step.send(id, node->address, *notice);
    has_unconfirmed = true;
  }
  next_search_ = step.now + (has_unconfirmed ? backoff_ : late_backoff_).next();
  step.out.add(DiscoverManagers{});
}

}  // namespace es::node
