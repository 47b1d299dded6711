#include "services/status/problems.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/model/upgrade.h"
#include "platform/linux/board/health_conditions.h"
#include "services/status/clocks.h"

namespace es::status {

namespace {

using namespace schema;

constexpr int64_t kHotMillicelsius = 80'000;      // a Raspberry Pi begins to throttle here
constexpr Duration kMinSaturation = seconds(30);  // the deployment of an image may take this long
constexpr int64_t kMemoryPressurePercent = 10;    // of the last minute, and of the last 10 s
// Memory is low below a twentieth. On a small board, that is too close to the point at which a task
// is ended, so it is a twelfth there.
constexpr int64_t kAmpleMemoryBytes = 64 << 20;
// Kubernetes has the same deadline for the progress of a deployment.
constexpr int64_t kMaxUpdateIdleSeconds = 600;

constexpr int64_t kMaxJobDelaySeconds = 10;  // above the time in which a leader notices a new time

// Collects the problems of one object.
class Findings {
 public:
  Findings(std::vector<Problem>& all, const char* object, std::string name,
           std::optional<NodeId> node = {})
      : all_(all), object_(object), name_(std::move(name)), node_(node) {}

  // Both functions ignore an empty `cause`. In `command`, "{}" stands for the name of the object.
  void error(const char* kind, std::string_view cause, std::string_view command) const {
    add(Severity::kError, kind, cause, command);
  }
  void warn(const char* kind, std::string_view cause, std::string_view command) const {
    add(Severity::kWarning, kind, cause, command);
  }

 private:
  void add(Severity severity, const char* kind, std::string_view cause,
           std::string_view command) const {
    if (cause.empty()) return;
    std::string filled(command);
    if (const size_t at = filled.find("{}"); at != std::string::npos) filled.replace(at, 2, name_);
    all_.push_back({severity, kind, object_, name_, std::string(cause), std::move(filled), node_});
  }

  std::vector<Problem>& all_;
  const char* object_;
  std::string name_;
  std::optional<NodeId> node_;
};

constexpr std::string_view kDoctor = "on {}: sudo edgeswarm doctor";
constexpr std::string_view kJournal = "on {}: journalctl -u edgeswarm";
constexpr std::string_view kServiceTasks = "edgeswarm service ps --no-trunc {}";
constexpr std::string_view kServiceLogs = "edgeswarm service logs --tail 20 {}";

// Returns the command that helps with an error of this reason.
std::string_view advice_for(Reason reason, std::string_view otherwise) {
  if (reason == Reason::kShuttingDown) return "edgeswarm shutdown --cancel";
  return reason == Reason::kFenced ? "edgeswarm leave --force" : otherwise;
}

std::string_view either(const std::string& advice, std::string_view otherwise) {
  return advice.empty() ? otherwise : advice;
}

std::string with_colon(const std::string& detail) { return detail.empty() ? "" : ": " + detail; }

// Checks the node that was asked, and the cluster as a whole.
void check_membership(const Overview& overview, std::vector<Problem>& all) {
  const SelfOverview& asked = overview.self;
  const Findings cluster(all, "cluster", "");
  const Findings self(all, "node", asked.name);
  if (asked.state == SwarmState::kLocked)
    return self.error("locked", "this manager is locked, and does not count for the quorum",
                      "edgeswarm swarm unlock");
  if (asked.state == SwarmState::kInactive)
    return self.error("no-cluster", "it is not in a cluster" + with_colon(asked.error),
                      "edgeswarm init, or edgeswarm join TOKEN");
  if (asked.state == SwarmState::kPending)
    return self.error("no-cluster", "it is still entering a cluster" + with_colon(asked.error),
                      kJournal);

  const std::optional<int64_t> stale_s = overview.stale_s;
  if (stale_s || overview.cluster_reason == Reason::kNoLeader) {
    cluster.error("no-quorum",
                  "no quorum: running tasks go on, but nothing can be changed or moved" +
                      (stale_s ? "; this data is " + std::to_string(*stale_s) + " s old" : "") +
                      ". Start, connect or unlock the missing managers",
                  "only if they are lost for good: edgeswarm init --force-new-cluster");
  } else if (overview.cluster_error) {
    cluster.error(
        "unavailable", "this manager cannot show the cluster: " + *overview.cluster_error,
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
    cluster.error("restoring", "a restore has not finished, so no task is started or replaced",
                  "if it was interrupted: edgeswarm restore FILE");
  cluster.error("floating-address", asked.floating_address_error, "edgeswarm info");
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

void check_upgrade(const UpgradeOverview& upgrade, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  const std::string what =
      (upgrade.is_rollback ? "the rollback of bundle " : "the upgrade to bundle ") + upgrade.name;
  if (upgrade.state == UpgradeState::kFailed)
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
  if (!backup.error.empty())
    cluster.error("backup-failed", what + " has failed: " + backup.error, "edgeswarm backup run");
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
  else if (bundle.fault == BundleFault::kPending)
    found.warn("site-pending", bundle.node + " has not completed the site: " + bundle.cause,
               "on " + bundle.node + ": journalctl -u edgeswarm-site");
  else
    found.warn(bundle.fault == BundleFault::kRefused ? "bundle-refused" : "channel-failing",
               bundle.node + " gets no updates: " + bundle.cause,
               "on " + bundle.node + ": sudo edgeswarm bundle apply --name {}");
}

// Returns false if the node is not ready.
bool check_liveness(const NodeOverview& node, const Findings& found) {
  const std::string detail = with_colon(node.message);
  if (node.state == NodeCondition::kDown && node.availability == NodeAvailability::kDrain) {
    found.warn("node-down", "drained, and down" + detail,
               "if it is gone for good: edgeswarm node rm {}");
  } else if (node.state == NodeCondition::kDown && node.is_rebooting) {
    found.error("node-down",
                "down, to try a new system; leave its power on for up to " +
                    age_text(kMaxSystemTrialTime) + ", and do not release its volumes",
                "edgeswarm status --watch");
  } else if (node.state == NodeCondition::kDown) {
    found.error("node-down", "down" + (detail.empty() ? "; check its power and network" : detail),
                detail.empty() ? "on {}, if it runs: journalctl -u edgeswarm" : kDoctor);
  } else if (node.state == NodeCondition::kDisconnected || node.state == NodeCondition::kUnknown) {
    found.error("node-disconnected", "no contact with the leader" + detail,
                detail.empty() ? kJournal : kDoctor);
  } else {
    found.warn("node-network", node.message, kDoctor);
    if (!node.readings)
      found.error("node-silent", "no answer; it has just failed, or is overloaded", kJournal);
    else if (!node.is_reachable)
      found.error("manager-unreachable",
                  "not in the managers' quorum; after a promotion, that takes a few seconds",
                  kJournal);
    return true;
  }
  return false;
}

void check_hardware(const NodeOverview& node, const Findings& found) {
  constexpr std::string_view kInspect = "edgeswarm node inspect --pretty {}";
  const BoardReadings now = node.readings ? node.readings->board : BoardReadings();
  if (now.has_undervoltage)
    found.error("undervoltage",
                "the voltage is too low, which can damage data on the card; use a stronger power "
                "supply or a shorter cable",
                kInspect);
  else
    found.warn("undervoltage", board::power_condition(node.board), kInspect);
  const std::optional<int64_t> temperature = now.temperature_millicelsius;
  if ((now.is_throttled && !now.has_undervoltage) || temperature >= kHotMillicelsius)
    found.warn("hot",
               "the processor is too hot" +
                   (temperature ? " (" + celsius_text(*temperature) + ")" : "") +
                   "; add a heat sink or a fan",
               "edgeswarm node stats {}");
  else
    found.warn("hot", board::thermal_condition(node.board), kInspect);
  found.warn("card-worn", board::card_condition(node.board), kInspect);
}

std::string size_text(int64_t bytes) { return human_size(static_cast<uint64_t>(bytes)); }

// `name`: "its disk", or "the disk of its volumes".
void check_disk(const wire::DiskReadings& disk, const std::string& name, const Findings& found) {
  if (disk.is_low())
    found.warn(
        "disk-low",
        "only " + size_text(disk.available_bytes) + " of " + name + " are free" +
            (disk.holder.empty() ? ""
                                 : "; " + disk.holder + " holds " + size_text(disk.holder_bytes)),
        "on {}: edgeswarm system df; edgeswarm image prune");
  if (disk.saturated_ns >= kMinSaturation.ns)
    found.warn("disk-saturated",
               name + " has been busy all the time for " + age_text(Duration{disk.saturated_ns}) +
                   ", so changes are slow" +
                   (disk.writer.empty() ? ""
                                        : "; task " + disk.writer + " writes most (" +
                                              size_text(disk.writer_bytes) + ")"),
               "edgeswarm node ps {}");
}

void check_memory(const wire::NodeReadings& now, const Findings& found) {
  const wire::Pressure pressure = now.memory_pressure.value_or(wire::Pressure());
  const int64_t total_bytes = now.memory_total_bytes.value_or(0);
  const int64_t spare_bytes =
      now.memory_spare_bytes.value_or(now.memory_available_bytes.value_or(total_bytes));
  if (std::min(pressure.lasting_percent, pressure.some_percent) >= kMemoryPressurePercent)
    found.warn("memory-pressure",
               "its programs have waited for memory " + std::to_string(pressure.lasting_percent) +
                   " % of the last minute; " + size_text(spare_bytes) + " are available",
               "on {}: edgeswarm stats --no-stream");
  else if (spare_bytes < std::min(total_bytes / 12, kAmpleMemoryBytes) ||
           spare_bytes < total_bytes / 20)
    found.warn("memory-low",
               "only " + size_text(spare_bytes) +
                   " of its memory are available, so a task above its reservation may be ended",
               "edgeswarm node ps {}");
}

void check_capacity(const wire::NodeReadings& now, const Findings& found) {
  wire::DiskReadings disk;  // a node outside a cluster, or below level 10, reports only the sizes
  disk.total_bytes = now.disk_total_bytes.value_or(0);
  disk.available_bytes = now.disk_available_bytes.value_or(disk.total_bytes);
  check_disk(now.data_disk.value_or(disk), "its disk", found);
  if (now.volumes_disk) check_disk(*now.volumes_disk, "the disk of its volumes", found);
  check_memory(now, found);
  for (const wire::Incident& one : now.incidents) {
    const std::string when = " " + age_text(Duration{one.age_ns}) + " ago: ";
    const std::string command =
        "edgeswarm service ps --no-trunc " + std::string(cut_at(one.task, '.').first);
    if (one.kind == wire::IncidentKind::kEviction)
      found.warn("task-evicted", "it ended task " + one.task + when + one.reason, command);
    else
      found.warn("oom-kill", "the kernel killed a process of task " + one.task + when + one.reason,
                 command);
  }
}

void check_clock(const Overview& overview, const NodeOverview& node, const Findings& found) {
  const auto clock = clock_of(node);
  if (!clock) return;
  found.warn("clock-error", node.readings->clock.error, "on {}: journalctl -u chrony");
  const NodeOverview* const reference = reference_clock(overview);
  const Duration offset = reference ? least_offset(*clock, *clock_of(*reference)) : Duration();
  if (!is_skewed(offset)) return;
  const bool has_chrony = node.readings->clock.has_chrony;
  found.warn("clock-skew",
             "its clock is " + offset_text(offset) + " that of " + reference->name +
                 (has_chrony ? "" : ", and it has no chrony"),
             has_chrony ? "edgeswarm time ls" : "on {}: sudo apt install chrony");
}

void check_node(const Overview& overview, const NodeOverview& node, std::vector<Problem>& all) {
  const Findings found(all, "node", node.name, node.id);
  if (!check_liveness(node, found)) return;
  const bool is_reported = node.id == overview.self.id && !overview.self.error.empty();
  if (node.readings && !is_reported) found.error("node-error", node.readings->error, kJournal);
  found.error("data-path", node.data_path, kDoctor);
  if (!node.refused_ports.empty())
    found.error("port-in-use",
                "another program uses " + joined_with(node.refused_ports, ", ") +
                    ", so it is not published there",
                "on {}: sudo ss -tulpn");
  check_hardware(node, found);
  check_clock(overview, node, found);
  if (node.readings) check_capacity(*node.readings, found);
  if (!node.has_memory_controller)
    found.warn("kernel",
               "the memory controller is off, so memory limits have no effect, and reservations "
               "are not guaranteed",
               "on {}: sudo edgeswarm doctor --fix");
  if (!node.has_task_networks)
    found.warn("kernel", "its kernel cannot give tasks a network of their own", kDoctor);
  else if (!node.has_overlay_networks && overview.nodes.size() > 1)
    found.warn("kernel", "its kernel cannot connect tasks with other nodes", kDoctor);
}

// Returns "2 tasks are pending: REASON"; empty if the service has no such slots.
std::string slots_text(const std::optional<SlotCount>& slots, const char* one, const char* many) {
  if (!slots) return {};
  return std::to_string(slots->count) + (slots->count == 1 ? " task " : " tasks ") +
         (slots->count == 1 ? one : many) + with_colon(slots->reason);
}

// Returns true if the update is making progress, and so explains missing tasks.
bool check_update(const UpdateOverview& update, const Findings& found) {
  using enum UpdateState;
  if (update.state == kPaused || update.state == kRollbackPaused)
    found.error("update-paused", either(update.message, "update paused"),
                update.state == kPaused ? "edgeswarm service rollback {}" : kServiceTasks);
  if (update.state != kUpdating && update.state != kRollbackStarted) return false;
  if (update.idle_s <= kMaxUpdateIdleSeconds) return true;
  found.error("update-stuck",
              std::string(update.state == kUpdating ? "its update" : "its rollback") +
                  " has made no progress for " + std::to_string(update.idle_s / 60) + " minutes",
              kServiceTasks);
  return false;
}

void check_job(const JobOverview& job, const Findings& found) {
  const std::string age = age_text(seconds(job.overdue_s));
  if (!job.has_clock)
    found.error("clock-not-set",
                "it does not run, because the manager's clock is not set; it needs NTP or a "
                "real-time clock",
                "on a laptop: edgeswarm time set");
  else if (job.overdue_s > kMaxJobDelaySeconds && job.is_running)
    found.error("job-overrun",
                "its last run has not ended, and the next one was due " + age + " ago",
                kServiceLogs);
  else if (job.overdue_s > kMaxJobDelaySeconds)
    found.error("job-overdue",
                "its run was due " + age + " ago, and has not started; check the leader's clock",
                "edgeswarm time ls");
}

void check_service(const ServiceOverview& service, std::vector<Problem>& all) {
  const Findings found(all, "service", service.name);
  if (service.duplicate_device)
    found.warn("device-duplicate",
               "its device " + *service.duplicate_device +
                   "; if one of them is not trusted, add a constraint",
               "edgeswarm device ls");
  if (service.missing_device)
    found.error("device-missing",
                "its device " + *service.missing_device + " has gone; the task runs without it",
                "edgeswarm device ls");
  const size_t count_before = all.size();
  found.error("crash-loop",
              slots_text(service.crash_looping, "is in a crash loop", "are in a crash loop"),
              kServiceLogs);
  found.error("task-failed", slots_text(service.failed, "has failed", "have failed"), kServiceLogs);
  if (service.pending)
    found.error("task-pending", slots_text(service.pending, "is pending", "are pending"),
                either(service.pending->advice, kServiceTasks));
  found.error("task-stranded",
              slots_text(service.stranded, "waits for a node that is down",
                         "wait for nodes that are down, among them"),
              kServiceTasks);
  found.error("task-unhealthy", slots_text(service.unhealthy, "is unhealthy", "are unhealthy"),
              kServiceLogs);
  if (service.job) check_job(*service.job, found);
  const bool is_updating = service.update && check_update(*service.update, found);
  if (all.size() > count_before || service.is_job()) return;

  const int64_t exited = service.exited ? service.exited->count : 0;  // a service may run only once
  if (service.mode == Mode::kGlobal && service.desired == 0 && exited == 0)
    found.warn("no-node", "it runs nowhere: no active node meets its constraints",
               "edgeswarm service inspect --pretty {}");
  if (service.running + exited >= service.desired || (is_updating && service.running > 0)) return;
  const std::string starting = slots_text(service.starting, "is starting", "are starting");
  const std::string cause = std::to_string(service.running) + " of " +
                            std::to_string(service.desired) + " tasks run" +
                            (starting.empty() ? "" : "; " + starting);
  if (service.running == 0)
    found.error("tasks-missing", cause, kServiceTasks);
  else
    found.warn("tasks-missing", cause, kServiceTasks);
}

void check_failover(const VolumeOverview& volume, const Findings& found) {
  if (volume.is_failover_armed == false)
    found.warn("failover-not-armed",
               "its failover is not armed" + with_colon(volume.failover_obstacle.value_or("")),
               "edgeswarm volume inspect {}");
  for (const schema::MirrorOverview& mirror : volume.mirrors) {
    if (mirror.difference)
      found.warn("mirror-differed",
                 "its mirror on " + mirror.node + " was repaired: " + *mirror.difference +
                     "; a card may be failing",
                 "edgeswarm volume verify {}");
  }
  if (!volume.failed_over_from) return;
  const std::string writes = "the writes of up to " +
                             age_text(seconds(volume.lost_span_s.value_or(0))) + " before " +
                             *volume.failed_over_from + " was lost";
  if (volume.is_set_aside)
    found.warn("failed-over",
               "it is the copy from before a failover, and only it may have " + writes,
               "save what you need; then on " + volume.node + ": edgeswarm volume rm {}");
  else
    found.warn("failed-over", "it has failed over to " + volume.node + ", and may lack " + writes,
               "when " + *volume.failed_over_from + " returns, it sets its copy aside");
}

void check_volume(const VolumeOverview& volume, std::vector<Problem>& all) {
  const Findings found(all, "volume", volume.name);
  found.warn("move-failed", volume.move_error.value_or(""),
             "edgeswarm volume move {} NODE; to leave it there, name " + volume.node);
  if (volume.is_absent)
    return found.error(
        "volume-missing",
        "it is missing on " + volume.node + ", so its tasks wait; is its disk connected?",
        volume.is_mirror_complete == true ? "if it is lost: edgeswarm volume promote {}"
                                          : "if it is lost: edgeswarm volume release {}");
  check_failover(volume, found);
  if (volume.is_set_aside && !volume.failed_over_from)
    found.warn("copy-set-aside",
               "it is another copy of volume " + volume.name.substr(0, volume.name.rfind(".re")) +
                   ", and may have data that this lacks; mount it, or remove it",
               "on " + volume.node + ": edgeswarm volume rm {}");
  if (volume.is_former_mirror) {
    found.warn(
        "mirror-set-aside",
        "it was a mirror, and may have data that its volume has lost; mount it, or remove it",
        "on " + volume.node + ": edgeswarm volume rm {}");
  }
  if (!volume.max_age_s) return;
  const std::string cause = with_colon(volume.mirror_error.value_or(""));
  const std::string journal = "on " + volume.node + ": journalctl -u edgeswarm";
  if (volume.mirrors.empty()) {
    found.warn("mirror-missing",
               "it has no mirror, because no other node that suits its services can keep one",
               "edgeswarm node ls");
  } else if (volume.is_mirror_complete != true) {
    found.warn("mirror-missing", "its first mirror is not complete yet" + cause,
               cause.empty() ? "edgeswarm volume ls" : journal);
  } else if (!volume.mirror_age_s || *volume.mirror_age_s > *volume.max_age_s) {
    found.error("mirror-stale",
                "its mirror (" + volume.mirror.value_or("") + ") should be at most " +
                    age_text(seconds(*volume.max_age_s)) + " old" + cause,
                journal);
  }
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
  if (overview.upgrade) check_upgrade(*overview.upgrade, all);
  check_systems(overview, all);
  if (overview.backup) check_backup(*overview.backup, all);
  for (const BundleReport& bundle : overview.bundles) check_bundle(bundle, all);
  for (const NodeOverview& node : overview.nodes) check_node(overview, node, all);
  for (const ServiceOverview& service : overview.services) check_service(service, all);
  for (const VolumeOverview& volume : overview.volumes) check_volume(volume, all);
  for (const AlertOverview& alert : overview.alerts) check_alert(alert, all);
  overview.is_healthy = all.empty();
  overview.problems.emplace();
  for (const Severity severity : {Severity::kError, Severity::kWarning}) {
    for (const Problem& problem : all) {
      if (problem.severity == severity) overview.problems->push_back(problem);
    }
  }
}

}  // namespace es::status
