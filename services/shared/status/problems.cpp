#include "services/shared/status/problems.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "services/shared/status/consequences.h"
#include "services/shared/status/findings.h"
#include "services/shared/status/node_problems.h"
#include "services/shared/status/service_problems.h"
#include "services/shared/status/volume_problems.h"

namespace es::status {

namespace {

using namespace schema;

// Returns the command that helps with an error of this reason.
std::string_view advice_for(Reason reason, std::string_view otherwise) {
  return reason == Reason::kShuttingDown ? "edgeswarm shutdown --cancel" : otherwise;
}

// Checks the node that was asked, and the cluster as a whole.
void check_membership(const Overview& overview, std::vector<Problem>& all) {
  const SelfOverview& asked = overview.self;
  const Findings cluster(all, "cluster", "");
  const Findings self(all, "node", asked.name);
  if (asked.state == SwarmState::kLocked)
    return self.error("manager-locked", "this manager is locked, and does not count for the quorum",
                      "edgeswarm swarm unlock");
  if (asked.state == SwarmState::kInactive)
    return self.error("no-cluster", "it is not in a cluster" + with_colon(asked.error),
                      "edgeswarm init, or edgeswarm join TOKEN");
  if (asked.state == SwarmState::kPending)
    return self.error("no-cluster", "it is still entering a cluster" + with_colon(asked.error),
                      kJournal);
  if (asked.reason == Reason::kFenced)
    return self.error(
        "node-fenced",
        "fenced, because another board has a copy of the same card. This one may be the original; "
        "if so, switch the other off, and run this command here. If not, flash it anew",
        "edgeswarm node unfence");

  const std::optional<int64_t> stale_s = overview.stale_s;
  if (stale_s || overview.cluster_reason == Reason::kNoLeader) {
    cluster.error(
        "no-quorum",
        "no quorum: running tasks go on, but nothing can be changed or moved" +
            (stale_s ? "; this data is at least " + std::to_string(*stale_s) + " s old" : "") +
            ". Start, connect or unlock the missing managers",
        "only if they are lost for good: edgeswarm init --force-new-cluster");
  } else if (overview.cluster_error) {
    cluster.error(
        "cluster-unavailable", "this manager cannot show the cluster: " + *overview.cluster_error,
        advice_for(overview.cluster_reason.value_or(asked.reason), "journalctl -u edgeswarm"));
  } else if (!asked.is_manager && asked.state == SwarmState::kActive && !asked.has_leader) {
    self.error("no-leader",
               "it has no contact with a leader, so its tasks go on unchanged; the managers are " +
                   joined_with(asked.managers, ", "),
               "on a manager: edgeswarm status");
  }
  if (asked.reason != Reason::kNoLeader)
    self.error("node-error", asked.error, advice_for(asked.reason, kJournal));
  if (overview.is_restoring)
    cluster.error("restore-incomplete",
                  "a restore has not finished, so no task is started or replaced",
                  "if it was interrupted: edgeswarm restore FILE");
  cluster.error("floating-address-failed", asked.floating_address_error, "edgeswarm info");
  const std::string tolerance = stale_s ? "" : overview.fault_tolerance;
  cluster.warn("no-fault-tolerance", tolerance,
               either(overview.fault_tolerance_advice, "edgeswarm node ls"));
  const int64_t managers = std::ranges::count_if(
      overview.nodes, [](const NodeOverview& node) { return node.role != Role::kWorker; });
  // Fewer than three boards cannot have a second manager.
  if (managers < overview.managers_kept && tolerance.empty() && overview.nodes.size() >= 3)
    cluster.warn("managers-missing",
                 "it has " + std::to_string(managers) + " managers, but should keep " +
                     std::to_string(overview.managers_kept) +
                     "; join more boards with the manager token",
                 "edgeswarm join-token manager");
}

void check_overlap(const Overview& overview, const NetworkOverlap& overlap,
                   std::vector<Problem>& all) {
  const Findings found(all, "network", overlap.network);
  const std::string where = overlap.nodes.size() > 3
                                ? std::to_string(overlap.nodes.size()) + " nodes"
                                : joined_with(overlap.nodes, ", ");
  const std::string cause =
      "its subnet " + overlap.subnet + " overlaps the LAN " + overlap.lan + " of " + where;
  if (overlap.network == kIngressName)
    return found.error("network-overlap",
                       cause + ", and cannot change; give the LAN another range at its router",
                       "or, for a new cluster: edgeswarm init --default-addr-pool RANGE");
  if (overview.stale_s || overview.cluster_reason == Reason::kNoLeader)
    return found.error(
        "network-overlap",
        cause + ", which can cost the quorum; give the LAN another range at its router",
        "afterwards: edgeswarm status");
  found.error("network-overlap",
              cause + "; remove it, and create or deploy it again without that subnet",
              "edgeswarm stack rm STACK, or once unused: edgeswarm network rm {}");
}

// A reboot that has stopped is no problem once its nodes have rebooted in any other way.
void check_reboot(const RebootOverview& reboot, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  if (reboot.phase == RebootPhase::kCompleted) return;
  if (reboot.phase != RebootPhase::kStopped)
    cluster.warn("reboot-running",
                 "the boards reboot one at a time; it is the turn of " + reboot.node,
                 "edgeswarm status --watch");
  else if (!reboot.pending.empty())
    cluster.warn("reboot-stopped", "the reboot has stopped: " + reboot.error,
                 "edgeswarm node reboot " + joined_with(reboot.pending, " "));
}

void check_upgrade(const UpgradeOverview& upgrade, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  const std::string what =
      (upgrade.is_rollback ? "the rollback of bundle " : "the upgrade to bundle ") + upgrade.name;
  if (upgrade.state == UpgradeState::kFailed && !upgrade.is_left_to_channel)
    cluster.error("upgrade-stopped", what + " has stopped: " + upgrade.error,
                  "edgeswarm upgrade FILE, or edgeswarm upgrade --rollback");
  if (upgrade.state == UpgradeState::kRunning)
    cluster.warn("upgrade-running", what + " is not complete" + with_colon(upgrade.activity),
                 "edgeswarm node ls");
  for (const std::string& name : upgrade.pending_reboots)
    Findings(all, "node", name)
        .warn("reboot-pending",
              std::string(upgrade.is_rollback ? "it may" : "it will") +
                  " reboot after it returns, for the system in " + what,
              "edgeswarm node ls");
}

// A board catches up only with the last bundle, which may have no system.
void check_systems(const Overview& overview, std::vector<Problem>& all) {
  if (overview.upgrade && (overview.upgrade->state != UpgradeState::kCompleted ||
                           !overview.upgrade->pending_reboots.empty()))
    return;
  const auto date_of = [](const NodeOverview& node) {
    return leading_number<uint64_t>(node.system);
  };
  const auto newest = std::ranges::max_element(overview.nodes, {}, date_of);
  for (const NodeOverview& node : overview.nodes) {
    if (node.system.empty() || date_of(node) == date_of(*newest)) continue;
    Findings(all, "node", node.name, node.id)
        .warn("system-outdated",
              "its system " + node.system + " is older than that of " + newest->name,
              "edgeswarm upgrade FILE, with a bundle that has the newer system");
  }
}

void check_backup(const BackupOverview& backup, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  const std::string what = "the backup to " + backup.directory + " on " + backup.node;
  if (backup.is_node_removed)
    cluster.error("backup-failed",
                  "no backups are made, because the node with their disk was removed",
                  "edgeswarm backup schedule --node NODE --dir " + backup.directory + " \"" +
                      backup.schedule + "\"");
  else if (!backup.error.empty())
    cluster.error("backup-failed", what + " has failed: " + backup.error, "edgeswarm backup run");
  else if (!backup.left_out.empty())
    cluster.error("backup-failed", what + " " + backup.left_out, "then: edgeswarm backup run");
  else if (!backup.undecided.empty())
    cluster.warn("backup-warning", what + " " + backup.undecided, "then: edgeswarm backup run");
  else if (!backup.storage_warning.empty())
    cluster.warn("backup-warning", what + " was made, but " + backup.storage_warning,
                 "check that disk, then: edgeswarm backup run");
  if (!backup.has_clock)
    cluster.error("backup-overdue", what + " is not made, because the manager's clock is not set",
                  "on the managers: timedatectl");
  else if (backup.overdue_s)
    cluster.error("backup-overdue",
                  what + " was due " + age_text(seconds(*backup.overdue_s)) + " ago",
                  "on the leader: timedatectl; journalctl -u edgeswarm");
}

void check_bundle(const BundleReport& bundle, std::vector<Problem>& all) {
  const Findings found(all, "bundle", bundle.name);
  if (bundle.fault == BundleFault::kFailed)
    found.error("bundle-failed", bundle.cause,
                "publish a corrected bundle, or: edgeswarm bundle dismiss {}");
  else if (bundle.fault == BundleFault::kWaiting)
    found.warn("bundle-waiting", bundle.cause, "remove the cause, or publish a corrected bundle");
  else if (bundle.fault == BundleFault::kNodeKept)
    found.warn("bundle-kept-node", bundle.cause,
               "check the ID of --remove-node, and publish a new bundle");
  else if (bundle.fault == BundleFault::kNotRepaired)
    found.warn("bundle-not-repaired", bundle.cause,
               "if it is still needed, make a bundle with the marks of a new report");
  else if (bundle.fault == BundleFault::kPending)
    found.warn("site-pending", bundle.node + " has not completed the site: " + bundle.cause,
               "on " + bundle.node + ": journalctl -u edgeswarm-site");
  else
    found.warn(bundle.fault == BundleFault::kRefused ? "bundle-refused" : "bundle-unreachable",
               bundle.node + " gets no updates: " + bundle.cause,
               "on " + bundle.node + ": sudo edgeswarm bundle apply --name {}");
}

bool has_failed_channel(const Overview& overview, const StackOverview& stack) {
  return stack.origin.bundle && std::ranges::any_of(overview.channels, [&](const auto& one) {
           const bool is_retried = one.outcome == BundleOutcome::kWaiting &&
                                   one.last_sequence == stack.origin.bundle->sequence;
           return one.name == stack.origin.bundle->series &&
                  (one.outcome == BundleOutcome::kFailed || is_retried);
         });
}

void check_stack(const Overview& overview, const StackOverview& stack, std::vector<Problem>& all) {
  if (stack.is_stopped) return;
  const Findings found(all, "stack", stack.name);
  const std::string release = "release " + std::to_string(stack.release);
  if (!stack.long_stopped.empty())
    found.error("release-stalled",
                release + " has kept " + joined_with(stack.long_stopped, ", ") +
                    " stopped for more than a minute",
                "wait for it, or give up: edgeswarm stack rollback {}");
  else if (!stack.slow_steps.empty())
    found.warn("release-stalled",
               "step " + joined_with(stack.slow_steps, ", ") + " of " + release +
                   " has run for more than ten minutes",
               "edgeswarm service logs " + stack.slow_steps.front());
  if (stack.forward_cause)
    found.warn("release-reapplied", *stack.forward_cause,
               stack.phase == ReleasePhase::kSucceeded
                   ? "deploy again, or accept it: edgeswarm stack rollback {} " +
                         std::to_string(stack.release)
                   : "edgeswarm stack ps --no-trunc {}");
  // The crash loop of a first release goes on, and a failed bundle has a problem of its own.
  const bool is_reported = stack.is_first || has_failed_channel(overview, stack);
  if (stack.phase == ReleasePhase::kFailed && stack.trial == TrialState::kFailed &&
      stack.kept.empty() && !is_reported)
    found.error("release-failed", release + " has failed its trial, and went back: " + stack.cause,
                "deploy a correction, or: edgeswarm stack rollback {}");
  if (!stack.kept.empty())
    found.error("release-mixed",
                "its versions are mixed: " + release + " has failed, but " +
                    joined_with(stack.kept, ", ") + " did not go back (" + stack.cause + ")",
                "deploy a corrected version, or: edgeswarm stack rollback {}");
  else if (!stack.cause.empty() &&
           (stack.phase == ReleasePhase::kPulling || stack.phase == ReleasePhase::kUpdating))
    found.warn("release-waiting", release + " waits: " + stack.cause,
               stack.is_first ? "edgeswarm stack ps --no-trunc {}"
                              : "edgeswarm stack ps --no-trunc " + stack.name +
                                    ", or give up: edgeswarm stack rollback {}");
}

void check_alert(const AlertOverview& alert, std::vector<Problem>& all) {
  if (alert.error.empty()) return;
  Findings(all, "alert", alert.name)
      .error("alert-failed", "its receiver at " + alert.origin + " gets nothing: " + alert.error,
             "edgeswarm alert test {}");
}

}  // namespace

void find_problems(Overview& overview) {
  std::vector<Problem> all;
  check_membership(overview, all);
  for (const NetworkOverlap& overlap : overview.overlaps) check_overlap(overview, overlap, all);
  if (overview.upgrade) check_upgrade(*overview.upgrade, all);
  if (overview.reboot) check_reboot(*overview.reboot, all);
  check_systems(overview, all);
  if (overview.backup) check_backup(*overview.backup, all);
  for (const BundleReport& bundle : overview.bundles) check_bundle(bundle, all);
  for (const NodeOverview& node : overview.nodes) check_node(overview, node, all);
  for (const StackOverview& stack : overview.stacks) check_stack(overview, stack, all);
  for (const ServiceOverview& service : overview.services) check_service(service, all);
  for (const VolumeOverview& volume : overview.volumes) check_volume(volume, all);
  for (const AlertOverview& alert : overview.alerts) check_alert(alert, all);
  mark_consequences(overview, all);
  overview.is_healthy = all.empty();
  overview.problems.emplace();
  for (const Severity severity : {Severity::kError, Severity::kWarning}) {
    for (const Problem& problem : all) {
      if (problem.severity == severity) overview.problems->push_back(problem);
    }
  }
}

}  // namespace es::status
