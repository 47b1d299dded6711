#include "services/shared/status/node_problems.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/model/upgrade.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/board/health_conditions.h"
#include "services/shared/status/clocks.h"
#include "services/shared/status/findings.h"

namespace es::status {

namespace {

using namespace schema;

constexpr int64_t kHotMillicelsius = 80'000;      // a Raspberry Pi begins to throttle here
constexpr Duration kMinSaturation = seconds(30);  // the deployment of an image may take this long
constexpr int64_t kMemoryPressurePercent = 10;    // of the last minute, and of the last 10 s
// Memory is low below a twentieth. On a small board, that is too close to the point at which a task
// is ended, so it is a twelfth there.
constexpr int64_t kAmpleMemoryBytes = 64 << 20;
constexpr int64_t kMaxCardBytesPerDay = 10'000'000'000;
// The count of a task lacks the journal of the file system, and can be as little as 5 % of what the
// task causes. Below this share, something else wears the card.
constexpr int64_t kMinWriterPercent = 2;

constexpr std::string_view kDoctor = "on {}: sudo edgeswarm doctor";

// Returns false if the node is not ready.
bool check_liveness(const NodeOverview& node, const Findings& found) {
  const std::string detail = with_colon(node.message);
  if (node.state == NodeCondition::kDown && node.is_succeeded) {
    found.warn("node-down", "down, and a spare has taken its place as " + node.wanted_name,
               "once no volume waits for it: edgeswarm node rm {}");
  } else if (node.state == NodeCondition::kDown && node.availability == NodeAvailability::kDrain) {
    found.warn("node-down",
               (node.is_shut_down ? "drained, and shut down" : "drained, and down") + detail,
               "if it is gone for good: edgeswarm node rm {}");
  } else if (node.state == NodeCondition::kDown && node.is_rebooting) {
    found.error("node-down",
                "down, to try a new system; leave its power on for up to " +
                    age_text(kMaxSystemTrialTime) + ", and do not abandon its volumes",
                "edgeswarm status --watch");
  } else if (node.state != NodeCondition::kReady && node.is_shut_down && detail.empty()) {
    found.error("node-down", "it was shut down; unless it reboots, switch it on again",
                "on {}, if it is still on: sudo edgeswarm shutdown --cancel");
  } else if (node.state == NodeCondition::kDown) {
    found.error("node-down", "down" + (detail.empty() ? "; check its power and network" : detail),
                detail.empty() ? "on {}, if it runs: journalctl -u edgeswarm" : kDoctor);
  } else if (node.state == NodeCondition::kDisconnected || node.state == NodeCondition::kUnknown) {
    found.error("node-disconnected", "no contact with the leader" + detail,
                detail.empty() ? kJournal : kDoctor);
  } else {
    found.warn("node-network-blocked", node.message, kDoctor);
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
    found.warn("node-hot",
               "the processor is too hot" +
                   (temperature ? " (" + celsius_text(*temperature) + ")" : "") +
                   "; add a heat sink or a fan",
               "edgeswarm node stats {}");
  else
    found.warn("node-hot", board::thermal_condition(node.board), kInspect);
  if (node.board.disk_fault != DiskFault::kNone)
    found.error("disk-failed",
                std::string("the disk of its volumes ") + disk_fault_text(node.board.disk_fault) +
                    "; replace it",
                "on {}: dmesg");
  found.warn("card-worn", board::card_condition(node.board), kInspect);
}

std::string size_text(int64_t bytes) { return human_size(static_cast<uint64_t>(bytes)); }

// `name`: "its disk", or "the disk of its volumes".
void check_disk(const wire::DiskReadings& disk, const std::string& name, const Findings& found) {
  const auto amount = [&](int64_t bytes, int64_t inodes) {
    return disk.space().lacks_inodes() ? std::to_string(inodes) + " inodes" : size_text(bytes);
  };
  if (disk.space().room() != Room::kEnough)
    found.warn("disk-low",
               "only " + amount(disk.available_bytes, disk.available_inodes) + " of " + name +
                   " are free" +
                   (disk.holder.empty() ? ""
                                        : "; " + disk.holder + " holds " +
                                              amount(disk.holder_bytes, disk.holder_inodes)),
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

void check_wear(const wire::CardWrites& card, const Findings& found) {
  if (std::min(card.last_day_bytes, card.previous_day_bytes) <= kMaxCardBytesPerDay) return;
  const int64_t daily_bytes = card.last_day_bytes / 2 + card.previous_day_bytes / 2;
  const int64_t writer_daily_bytes = card.writer_bytes / 2;
  std::string cause = "its card " + card.device + " has taken " + size_text(daily_bytes) +
                      " a day for two days, which wears it out";
  if (writer_daily_bytes > 0)
    cause += "; of the tasks, " + card.writer + " writes most (" +
             size_text(std::min(writer_daily_bytes, daily_bytes)) + " a day)";
  if (writer_daily_bytes < daily_bytes / 100 * kMinWriterPercent)
    cause += "; check mirrors, jobs and other programs";
  found.warn("card-wearing", cause, "on {}: edgeswarm stats --no-stream");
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
  wire::DiskReadings disk;  // a node outside a cluster reports only the sizes
  disk.total_bytes = now.disk_total_bytes.value_or(0);
  disk.available_bytes = now.disk_available_bytes.value_or(disk.total_bytes);
  check_disk(now.data_disk.value_or(disk), "its disk", found);
  if (now.volumes_disk) check_disk(*now.volumes_disk, "the disk of its volumes", found);
  for (const wire::CardWrites& card : now.card_writes) check_wear(card, found);
  for (const wire::SilentNfsServer& one : now.silent_nfs_servers) {
    const std::string address = one.host == one.address ? "" : " (" + one.address + ")";
    found.error(
        "nfs-unreachable",
        "the NFS server " + one.host + address + " of task " + one.task + " does not answer",
        "check that {} can reach the server; if it has a new address, restart the task");
  }
  check_memory(now, found);
  for (const wire::Incident& one : now.incidents) {
    const std::string when = " " + age_text(Duration{one.age_ns}) + " ago: ";
    const std::string service(cut_at(one.task, '.').first);
    const std::string command = "edgeswarm service ps --no-trunc " + service;
    if (one.kind == wire::IncidentKind::kEviction)
      found.warn("task-evicted", "it ended task " + one.task + when + one.reason, command);
    else if (one.kind == wire::IncidentKind::kNoDisk)
      found.warn("disk-missing", "task " + one.task + " runs without " + one.reason,
                 "connect the disk; if this stays: edgeswarm restart " + service);
    else
      found.warn("oom-kill", "the kernel killed a process of task " + one.task + when + one.reason,
                 command);
  }
}

void check_images(const wire::NodeReadings& now, const Findings& found) {
  for (const wire::DamagedImage& one : now.damaged_images) {
    if (one.service.empty())
      found.warn(
          "image-damaged",
          "its card has damaged the image " + one.name + ", and it has found no other copy yet",
          "on {}: edgeswarm image load -i FILE, or pull it; replace the card soon");
    else
      found.warn("image-damaged",
                 "the image " + one.name + " has been repaired, but " + one.service +
                     " still runs from the copy that the card has damaged",
                 "edgeswarm restart " + one.service);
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

void check_secrecy(const Overview& overview, const NodeOverview& node, const Findings& found) {
  if (node.readings && !node.readings->superseded_state.empty())
    found.warn("old-state-kept",
               "it keeps the cluster's state from before the restore, with all its secrets",
               "on {}, once you miss nothing: sudo rm -r " + node.readings->superseded_state);
  if (node.has_lost_wireguard && overview.nodes.size() > 1)
    found.error("wireguard-lost",
                "its kernel has lost WireGuard, so in encrypted networks its tasks reach no other "
                "board; install that module again, and reboot",
                "on {}: sudo modprobe wireguard");
}

}  // namespace

void check_node(const Overview& overview, const NodeOverview& node, std::vector<Problem>& all) {
  const Findings found(all, "node", node.name, node.id);
  if (overview.self.reason == Reason::kFenced) return;  // that explains all else
  const bool has_turn = overview.reboot && overview.reboot->phase == RebootPhase::kRebooting &&
                        overview.reboot->node == node.name;
  if (has_turn && node.state != NodeCondition::kReady)
    return found.error("node-down",
                       "it reboots; leave its power on for up to " + age_text(kRebootTimeout) +
                           ", and do not abandon its volumes",
                       "edgeswarm status --watch");
  if (!check_liveness(node, found)) return;
  const bool is_reported = node.id == overview.self.id && !overview.self.error.empty();
  if (node.readings && !is_reported) found.error("node-error", node.readings->error, kJournal);
  const bool has_overlap = std::ranges::any_of(overview.overlaps, [&](const NetworkOverlap& one) {
    return std::ranges::count(one.nodes, node.name) > 0;
  });
  if (!has_overlap) found.error("data-path-failed", node.data_path, kDoctor);
  if (!node.wanted_name.empty())
    found.warn("name-taken",
               "another node has its host name " + node.wanted_name +
                   "; remove that node, or give this board another host name",
               "if this board replaces it: edgeswarm node rm " + node.wanted_name);
  if (!node.system_error.empty())
    found.error("system-failed", "its last `bundle apply` has failed: " + node.system_error,
                "on {}: sudo edgeswarm bundle apply --local FILE, with this or a corrected bundle");
  if (node.lacks_key_list)
    found.warn("key-list-missing",
               "it cannot verify or store the newest key list, so it may accept a revoked key",
               "on {}: check the root-key line of edgeswarm.conf, and the free space");
  if (!node.refused_ports.empty())
    found.error("port-in-use",
                "another program uses " + joined_with(node.refused_ports, ", ") +
                    ", so it is not published there",
                "on {}: sudo ss -tulpn");
  if (node.readings && !node.readings->kept_address.empty())
    found.warn("address-kept",
               "it gets no DHCP lease, and keeps its last address, " + node.readings->kept_address +
                   "; check the router. A board that runs the DHCP server needs a static address",
               "on {}: sudo edgeswarm doctor");
  if (node.readings && !node.readings->settings_errors.empty())
    found.warn("settings-invalid",
               "edgeswarm.conf: " + joined_with(node.readings->settings_errors, "; "),
               "on {}: sudo edgeswarm doctor");
  if (node.readings && !node.readings->report_error.empty())
    found.warn("report-failing", node.readings->report_error,
               "check the server, and report-url in edgeswarm.conf on {}");
  check_secrecy(overview, node, found);
  check_hardware(node, found);
  check_clock(overview, node, found);
  if (node.readings) check_capacity(*node.readings, found);
  if (node.readings) check_images(*node.readings, found);
  if (!node.has_memory_controller)
    found.warn("kernel-incomplete",
               "the memory controller is off, so memory limits have no effect, and reservations "
               "are not guaranteed",
               "on {}: sudo edgeswarm doctor --fix");
  if (!node.has_task_networks)
    found.warn("kernel-incomplete", "its kernel cannot give tasks a network of their own", kDoctor);
  else if (!node.has_overlay_networks && overview.nodes.size() > 1)
    found.warn("kernel-incomplete", "its kernel cannot connect tasks with other nodes", kDoctor);
}

}  // namespace es::status
