#pragma once
// The kinds of problems that `status` and alerts report. Users filter by their names, so these never
// change. The list in docs/guide/operate/monitoring.md is made from this table.

#include <string_view>

namespace es::problems {

// What shows a problem. One fault passes through several kinds of kLiveness, or of kTasks: a node is
// silent, then disconnected, then down. Without a quorum, kTables and kTasks may be weeks old.
enum Source { kUnknown, kNode, kLiveness, kTables, kTasks };

struct Kind {
  std::string_view name;
  Source source;
  std::string_view meaning;
};

inline constexpr Kind kKinds[] = {
    {"no-quorum", kNode, "too few managers are online; the rest is from the local copy"},
    {"no-fault-tolerance", kTables, "the loss of one manager would cost the quorum"},
    {"managers-missing", kTables, "there are fewer managers than `--managers` asks for"},
    {"cluster-unavailable", kTables, "this manager cannot read the cluster's state"},
    {"restore-incomplete", kTables, "a restore has not finished, so no task starts"},
    {"floating-address-failed", kTables, "the floating address does not work"},
    {"network-overlap", kTables, "a network has addresses of a board's LAN"},
    {"reboot-running", kTables, "`node reboot` is not complete yet"},
    {"reboot-stopped", kTables, "`node reboot` has stopped before it reached all boards"},
    {"upgrade-running", kTables, "an upgrade is not complete yet"},
    {"upgrade-stopped", kTables, "an upgrade has failed on a board"},
    {"backup-failed", kTables, "the last scheduled backup has failed, or is incomplete"},
    {"backup-warning", kTables,
     "the last backup has found its base damaged or its disk too small, or awaits a choice"},
    {"backup-overdue", kTables, "a backup is an hour late, or the clock is not set"},
    {"bundle-failed", kTables, "the bundle of a channel has failed"},
    {"bundle-kept-node", kTables, "a node that a bundle should remove was not down"},
    {"bundle-not-repaired", kTables, "a repair of the last bundle was refused, or has failed"},
    {"bundle-waiting", kTables, "the site lacks something for the bundle of a channel"},
    {"bundle-refused", kTables, "the bundle of a channel is not accepted"},
    {"bundle-unreachable", kTables, "a channel has not answered for hours"},
    {"key-list-missing", kTables, "a board has not taken the newest list of signing keys"},
    {"site-pending", kTables, "the first board of a new site has not completed it yet"},
    {"alert-failed", kNode, "the last request to the receiver of an alert has failed"},
    {"no-cluster", kNode, "the node that you asked is in no cluster"},
    {"no-leader", kNode, "the worker that you asked has lost the leader"},
    {"manager-locked", kNode, "the manager that you asked waits for the unlock key"},
    {"node-fenced", kNode, "the board that you asked has the same card as another one"},
    {"node-silent", kLiveness, "a node counts as ready, but has not answered within 1.4 s"},
    {"node-disconnected", kLiveness, "a node has no contact with the leader"},
    {"node-down", kLiveness, "the cluster regards a node as lost"},
    {"manager-unreachable", kLiveness, "a manager runs, but is not in the quorum"},
    {"node-error", kNode, "a node is out of service, for example because its disk fails"},
    {"name-taken", kNode, "a node has a suffix, because another one has its host name"},
    {"node-network-blocked", kNode, "a firewall or a wrong MTU blocks the daemons"},
    {"data-path-failed", kNode, "the traffic of tasks does not reach another node"},
    {"address-kept", kNode, "a board gets no DHCP lease, and keeps its last address"},
    {"settings-invalid", kNode, "edgeswarm.conf has an unknown key or a wrong line"},
    {"old-state-kept", kNode, "a former manager has the state from before a restore"},
    {"report-failing", kNode, "four reports in a row have not reached report-url"},
    {"port-in-use", kNode, "another program uses a published port"},
    {"kernel-incomplete", kNode, "the kernel cannot limit memory, or connect tasks"},
    {"wireguard-lost", kNode, "a kernel has lost WireGuard, so its encrypted traffic has stopped"},
    {"reboot-pending", kNode, "a board that is down will reboot for a new system"},
    {"system-failed", kNode, "a board has gone back to its old system"},
    {"system-outdated", kNode, "a board has an older system than another one"},
    {"undervoltage", kNode, "the voltage is too low, or has been since the last boot"},
    {"node-hot", kNode, "a board has 80 °C, or was throttled since the last boot"},
    {"card-worn", kNode, "the card reports that it is worn out"},
    {"card-wearing", kNode, "a card has taken more than 10 GB a day for two days"},
    {"image-damaged", kNode, "a card has damaged an image, and no intact copy is in use yet"},
    {"disk-failed", kNode, "the disk of a mirrored volume is read-only, or hangs"},
    {"disk-low", kNode, "a disk is running out of space or inodes"},
    {"disk-missing", kNode, "a task runs without a disk that it mounts"},
    {"disk-saturated", kNode, "a disk has been busy all the time for 30 s"},
    {"nfs-unreachable", kNode, "the NFS server of a running task does not answer"},
    {"memory-low", kNode, "less than 5 % of the memory are free (8 % on a small board)"},
    {"memory-pressure", kNode, "programs have waited for memory 10 % of a minute"},
    {"task-evicted", kNode, "in the last hour, a board had to end a task"},
    {"oom-kill", kNode, "in the last hour, the kernel has killed a process of a task"},
    {"clock-skew", kNode, "a clock is more than 5 s from those of the managers"},
    {"clock-error", kNode, "chronyd does not answer, or the clock could not be set"},
    {"release-waiting", kTables, "a release waits for a board, a registry or a service"},
    {"release-stalled", kTables, "a release keeps a service stopped, or its step takes 10 minutes"},
    {"release-failed", kTables, "a release has failed its trial, and has gone back"},
    {"release-reapplied", kTables,
     "a failed release is back, because the old version crashed, too"},
    {"release-mixed", kTables, "a release has failed, and some services stay at its version"},
    {"update-paused", kTables, "an update or a rollback has paused after a failure"},
    {"update-stuck", kTables, "an update or a rollback has not advanced for 10 minutes"},
    {"crash-loop", kTasks, "a task has failed twice in a row, and not run for 3 minutes since"},
    {"task-failed", kTasks, "a task or a run of a job has failed, and is not restarted"},
    {"task-pending", kTasks, "no node fits a task"},
    {"task-held", kTables, "after a restore, a task runs a newer version than the backup has"},
    {"task-stranded", kTasks, "a task waits for its node, which is down"},
    {"task-unhealthy", kTasks, "a task runs, but fails its health check"},
    {"tasks-missing", kTasks, "fewer tasks run than should, for another reason"},
    {"no-suitable-node", kTables, "a global service runs nowhere"},
    {"job-overdue", kTables, "a scheduled job has not started"},
    {"job-overrun", kTables, "a job still runs when its next run is due"},
    {"clock-not-set", kTables, "a scheduled job waits, because the leader has no time"},
    {"data-unseen", kTables,
     "a service mounts a path in which another service writes on another board"},
    {"device-missing", kTables, "a task runs, but a device that it names has gone"},
    {"device-duplicate", kTables, "a device name that should be unique is on two boards"},
    {"volume-missing", kTables, "a volume or a host directory is no longer on its board"},
    {"volume-damaged", kTables, "the card of a mirrored volume has failed, or has lost data"},
    {"move-failed", kTables, "the last move of a volume has failed"},
    {"file-conflict", kTables,
     "a file of a project has not arrived, because a container has changed it"},
    {"copy-set-aside", kTables, "a second copy of a volume was kept under another name"},
    {"mirror-missing", kTables, "a volume that should have a mirror has no complete one"},
    {"mirror-stale", kTables, "a mirror is too old, or of unknown age"},
    {"mirror-differed", kTables, "the last comparison has repaired a mirror"},
    {"mirror-set-aside", kTables, "a mirror has outlasted its volume, and may have its data"},
    {"failover-not-armed", kTables, "a volume would not fail over now"},
    {"failed-over", kTables, "a volume has failed over, and its old copy still exists"},
};

// Returns kUnknown for an event, and for a kind of a newer version.
constexpr Source source_of(std::string_view name) {
  for (const Kind& kind : kKinds) {
    if (kind.name == name) return kind.source;
  }
  return kUnknown;
}

}  // namespace es::problems
