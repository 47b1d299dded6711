#include "tests/sim/backup.h"

#include <algorithm>

#include "core/volumes/restore_target.h"

namespace es::sim {

namespace {

// For a node to report a volume that it has imported, and for the new manager to report itself.
constexpr Duration kRestoreReportTimeout = seconds(30);

Status restore_one_volume(Cluster& cluster, const Board& manager, const state::Tables& saved,
                          NodeId from, Volume volume) {
  const state::Tables& tables = *manager.node()->tables();
  volumes::RestoreRequest request{volume.name, from, saved.node(from)->description.hostname,
                                  manager.id()};
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.board(i).is_up()) request.disks[cluster.board(i).id()] = {};
  }
  volume.record.lineage = snapshot_of(volume.record.lineage, number_of(volume, kStampLabel));
  request.saved[volume.name] = volume.record.lineage;
  const auto target = volumes::restore_target(state::Draft(tables), request);
  // No task needs the data, or no node can take it.
  if (!target.ok() || target->node.empty()) return {};
  if (target->step == volumes::RestoreStep::kPromote) {
    cluster.run_until(kRestoreReportTimeout,
                      [&] { return manager.node()->liveness(target->node) == NodeState::kReady; });
    ES_CHECK(cluster.command(orchestrator::PromoteVolume{volume.name, from.to_string()}));
    return {};
  }
  // No simulated card goes back in time, so a board's own copy is never older than the backup.
  if (target->step == volumes::RestoreStep::kReplace)
    return corrupt("volume " + volume.name + " counts as older than its backup");
  if (target->step == volumes::RestoreStep::kNone) return {};
  const orchestrator::RestoreVolume command{volume.name, from, target->node};
  volume.labels.erase(kHandedOverLabel);
  Board& board = cluster.board(cluster.world().boards_by_node.at(target->node).back());
  board.runtime().create_volume(std::move(volume));
  const Instant deadline = cluster.world().schedule.now() + kRestoreReportTimeout;
  for (;; cluster.run(milliseconds(250))) {
    const auto bound = cluster.command(command);
    if (bound.ok() || bound.error().code == Errc::kConflict) return {};
    if (bound.error().code != Errc::kNotFound || cluster.world().schedule.now() > deadline)
      return bound.error();
  }
}

}  // namespace

Result<Backup> take_backup(Cluster& cluster) {
  const Board* const leader = cluster.leader();
  if (leader == nullptr) return unavailable("nobody leads");
  const state::Tables& tables = *leader->node()->tables();
  Backup backup{tables.snapshot(), {}};
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (copy->state != CopyState::kBound || !tables.node(copy->node_id)) continue;
    for (size_t i = 0; i < cluster.size(); ++i) {
      const Board& board = cluster.board(i);
      const auto volume = board.runtime().volumes().find(copy->name);
      if (board.is_up() && board.id() == copy->node_id && volume != board.runtime().volumes().end())
        backup.volumes.emplace_back(board.id(), volume->second);
    }
  }
  return backup;
}

Status restore_backup(Cluster& cluster, const Backup& backup, const std::string& name,
                      const NodeDescription& description, Duration survivor_timeout) {
  if (cluster.tables() != nullptr)
    return Error{Errc::kPrecondition, "a manager of the cluster answers"};
  state::Tables saved;
  ES_CHECK(saved.restore(backup.state));
  const Board& manager = cluster.add_restored(name, description, saved);
  const auto is_confirmed = [&](NodeId id) {
    const auto node = manager.node()->tables()->node(id);
    return node && !node->is_unconfirmed;
  };
  if (!manager.is_up() ||
      !cluster.run_until(kRestoreReportTimeout, [&] { return is_confirmed(manager.id()); }))
    return Error{Errc::kTimeout, "the restored manager does not report its volumes"};
  cluster.run_until(survivor_timeout, [&] {
    return std::ranges::all_of(saved.rows<es::Node>(),
                               [&](const auto& row) { return is_confirmed(row.first); });
  });
  std::vector<const Board*> found;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (is_confirmed(cluster.board(i).id())) found.push_back(&cluster.board(i));
  }
  cluster.found_survivors(found);
  for (const auto& [from, volume] : backup.volumes)
    ES_CHECK(restore_one_volume(cluster, manager, saved, from, volume));
  ES_CHECK(cluster.command(orchestrator::FinishRestore{}));
  return {};
}

}  // namespace es::sim
