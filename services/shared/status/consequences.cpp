#include "services/shared/status/consequences.h"

#include <algorithm>

#include "core/model/problem_kinds.h"

namespace es::status {

namespace {

using namespace schema;

bool follows_from(const VolumeOverview& volume, const Problem& problem, const NodeOverview& lost) {
  if (problem.kind == "failed-over") return volume.failed_over_from == lost.name;
  if (problem.kind != "mirror-missing" && problem.kind != "mirror-stale" &&
      problem.kind != "failover-not-armed")
    return false;
  return volume.node_id == lost.id || volume.failed_over_from == lost.name ||
         std::ranges::count(volume.mirrors, lost.id, &MirrorOverview::node_id) > 0;
}

bool follows_from(const Overview& overview, const Problem& problem, const NodeOverview& lost) {
  const auto has_lost_it = [&](const ServiceOverview& one) { return one.lost_node == lost.id; };
  // With fewer than three managers, the quorum was at risk before.
  if (problem.kind == "no-fault-tolerance" || problem.kind == "managers-missing")
    return lost.role != Role::kWorker && overview.fault_tolerance_advice.empty();
  if (problem.kind == "backup-failed")
    return overview.backup->node == lost.name ||
           std::ranges::any_of(overview.services, has_lost_it);
  if (problem.object == "volume") {
    return std::ranges::any_of(overview.volumes, [&](const VolumeOverview& volume) {
      return volume.name == problem.name && follows_from(volume, problem, lost);
    });
  }
  const auto service = std::ranges::find(overview.services, problem.name, &ServiceOverview::name);
  return problems::source_of(problem.kind) == problems::kTasks &&
         service != overview.services.end() && has_lost_it(*service);
}

}  // namespace

void mark_consequences(const Overview& overview, std::vector<Problem>& all) {
  for (const NodeOverview& node : overview.nodes) {
    const bool is_lost = std::ranges::any_of(all, [&](const Problem& one) {
      return one.node == node.id && problems::source_of(one.kind) == problems::kLiveness;
    });
    for (Problem& problem : all) {
      if (is_lost && !problem.caused_by && follows_from(overview, problem, node))
        problem.caused_by = node.name;
    }
  }
}

}  // namespace es::status
