#include "services/cli/status/problems.h"

#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/board/health_conditions.h"
#include "services/cli/client/document.h"
#include "services/cli/format/board_text.h"
#include "services/cli/status/overview.h"

namespace es::cli {

namespace {

constexpr int64_t kHotMillicelsius = 80'000;  // a Raspberry Pi begins to throttle here
// A disk is short of space if less than both is free: large disks do not need a tenth.
constexpr double kMinFreeDiskRatio = 0.1;
constexpr int64_t kMinFreeDiskBytes = 1'000'000'000;
constexpr double kMinFreeMemoryRatio = 0.05;
// Kubernetes has the same deadline for the progress of a deployment.
constexpr int64_t kMaxUpdateIdleSeconds = 600;

// Collects the problems of one object.
class Findings {
 public:
  Findings(std::vector<Problem>& all, const char* object, std::string name)
      : all_(all), object_(object), name_(std::move(name)) {}

  // Both ignore an empty `cause`. In `command`, "{}" stands for the name of the object.
  void error(const char* kind, std::string_view cause, std::string_view command) const {
    add(true, kind, cause, command);
  }
  void warn(const char* kind, std::string_view cause, std::string_view command) const {
    add(false, kind, cause, command);
  }

 private:
  void add(bool is_error, const char* kind, std::string_view cause,
           std::string_view command) const {
    if (cause.empty()) return;
    std::string filled(command);
    if (const size_t at = filled.find("{}"); at != std::string::npos) filled.replace(at, 2, name_);
    all_.push_back({is_error, kind, object_, name_, std::string(cause), std::move(filled)});
  }

  std::vector<Problem>& all_;
  const char* object_;
  std::string name_;
};

constexpr std::string_view kDoctor = "on {}: sudo edgeswarm doctor";
constexpr std::string_view kJournal = "on {}: journalctl -u edgeswarm";
constexpr std::string_view kServiceTasks = "edgeswarm service ps --no-trunc {}";
constexpr std::string_view kServiceLogs = "edgeswarm service logs --tail 20 {}";

// The daemon's messages quote the command that helps, if there is one.
std::string_view quoted_command(std::string_view message, std::string_view otherwise) {
  const size_t start = message.find("`edgeswarm ");
  return start == message.npos ? otherwise : cut_at(message.substr(start + 1), '`').first;
}

std::string joined_texts(const Json& list) {
  std::vector<std::string> texts;
  for (const Json& one : list) texts.push_back(text_of(one));
  return joined_with(texts, ", ");
}

// The state of the node that was asked, and of the cluster as a whole.
void check_membership(const Json& overview, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  const Findings self(all, "node", text_at(overview, "/Self/Name"));
  const std::string state = text_at(overview, "/Self/State");
  const std::string error = text_at(overview, "/Self/Error");
  const std::string detail = error.empty() ? "" : ": " + error;
  if (state == "locked")
    return self.error("locked", "this manager is locked, and does not count for the quorum",
                      "edgeswarm swarm unlock");
  if (state == "inactive")
    return self.error("no-cluster", "it is not in a cluster" + detail,
                      "edgeswarm init, or edgeswarm join TOKEN");
  if (state == "pending")
    return self.error("no-cluster", "it is still entering a cluster" + detail, kJournal);

  const bool is_manager = flag_at(overview, "/Self/Manager");
  const bool is_stale = !value_at(overview, "/StaleSeconds").is_null();
  const std::string cluster_error = text_at(overview, "/ClusterError");
  constexpr std::string_view kNoLeader = "does not have a leader";
  if (is_stale || cluster_error.find(kNoLeader) != std::string::npos) {
    const std::string age = std::to_string(number_at(overview, "/StaleSeconds"));
    cluster.error("no-quorum",
                  "no quorum: running tasks go on, but nothing can be changed or moved" +
                      (is_stale ? "; this data is " + age + " s old" : "") +
                      ". Start, connect or unlock the missing managers",
                  "only if they are lost for good: edgeswarm init --force-new-cluster");
  } else if (!cluster_error.empty()) {
    cluster.error("unavailable", "this manager cannot show the cluster: " + cluster_error,
                  quoted_command(cluster_error, "journalctl -u edgeswarm"));
  } else if (!is_manager && state == "active" && !flag_at(overview, "/Self/HasLeader")) {
    self.error("no-leader",
               "it has no contact with a leader, so its tasks go on unchanged; the managers are " +
                   joined_texts(value_at(overview, "/Self/Managers")),
               "on a manager: edgeswarm status");
  }
  if (error.find(kNoLeader) == std::string::npos)
    self.error("node-error", error, quoted_command(error, kJournal));
  if (flag_at(overview, "/Restoring"))
    cluster.error("restoring", "a restore has not finished, so no task is started or replaced",
                  "if it was interrupted: edgeswarm restore FILE");
  cluster.error("floating-address", text_at(overview, "/Self/FloatingAddrError"), "edgeswarm info");
  const std::string tolerance = is_stale ? "" : text_at(overview, "/FaultTolerance");
  cluster.warn("no-fault-tolerance", tolerance, quoted_command(tolerance, "edgeswarm node ls"));
  int64_t managers = 0;
  for (const Json& node : value_at(overview, "/Nodes"))
    managers += text_at(node, "/Role") != "worker";
  // Fewer than three boards cannot have a second manager.
  if (const int64_t kept = number_at(overview, "/ManagersKept");
      managers < kept && tolerance.empty() && value_at(overview, "/Nodes").size() >= 3)
    cluster.warn("managers-missing",
                 "it has " + std::to_string(managers) + " managers, but should keep " +
                     std::to_string(kept) + "; join more boards with the manager token",
                 "edgeswarm join-token manager");
}

void check_upgrade(const Json& upgrade, std::vector<Problem>& all) {
  const Findings cluster(all, "cluster", "");
  const bool is_rollback = flag_at(upgrade, "/Rollback");
  const std::string what = (is_rollback ? "the rollback of bundle " : "the upgrade to bundle ") +
                           text_at(upgrade, "/Name");
  const std::string state = text_at(upgrade, "/State");
  if (state == "failed")
    cluster.error("upgrade-stopped", what + " has stopped: " + text_at(upgrade, "/Error"),
                  "edgeswarm upgrade FILE, or edgeswarm upgrade --rollback");
  const std::string activity = text_at(upgrade, "/Activity");
  if (state == "running")
    cluster.warn("upgrade-running",
                 what + " is not complete" + (activity.empty() ? "" : ": " + activity),
                 "edgeswarm node ls");
}

// Returns false if the node is not ready.
bool check_liveness(const Json& node, const Findings& found) {
  const std::string state = text_at(node, "/State");
  const std::string message = text_at(node, "/Message");
  const std::string detail = message.empty() ? "" : ": " + message;
  const std::string_view command = message.empty() ? kJournal : kDoctor;
  if (state == "down" && text_at(node, "/Availability") == "drain") {
    found.warn("node-down", "drained, and down" + detail,
               "if it is gone for good: edgeswarm node rm {}");
  } else if (state == "down") {
    found.error("node-down", "down" + (message.empty() ? "; check its power and network" : detail),
                message.empty() ? "on {}, if it runs: journalctl -u edgeswarm" : kDoctor);
  } else if (state == "disconnected" || state == "unknown") {
    found.error("node-disconnected", "no contact with the leader" + detail, command);
  } else {
    found.warn("node-network", message, kDoctor);
    if (value_at(node, "/Readings").is_null())
      found.error("node-silent", "no answer; just failed, overloaded, or running an older version",
                  kJournal);
    else if (value_at(node, "/Reachable") == false)
      found.error("manager-unreachable",
                  "not in the managers' quorum; after a promotion, that takes a few seconds",
                  kJournal);
    return true;
  }
  return false;
}

void check_hardware(const Json& node, const Findings& found) {
  constexpr std::string_view kInspect = "edgeswarm node inspect --pretty {}";
  BoardDescription board;
  board.had_undervoltage = flag_at(node, "/Board/HadUndervoltage");
  board.was_throttled = flag_at(node, "/Board/WasThrottled");
  board.card.kind = text_at(node, "/Board/Card/Kind");
  board.card.wear_percent = static_cast<uint32_t>(number_at(node, "/Board/Card/WearPercent"));
  from_string(text_at(node, "/Board/Card/SpareBlocks"), board.card.spare_blocks);

  const bool has_undervoltage = flag_at(node, "/Readings/Board/Undervoltage");
  if (has_undervoltage)
    found.error("undervoltage",
                "the voltage is too low, which can damage data on the card; use a stronger power "
                "supply or a shorter cable",
                kInspect);
  else
    found.warn("undervoltage", board::power_condition(board), kInspect);
  const std::optional<int64_t> temperature = temperature_millicelsius(node);
  const bool is_throttled = flag_at(node, "/Readings/Board/Throttled") && !has_undervoltage;
  if (is_throttled || temperature >= kHotMillicelsius)
    found.warn("hot",
               "the processor is too hot" +
                   (temperature ? " (" + celsius_text(*temperature) + ")" : "") +
                   "; add a heat sink or a fan",
               "edgeswarm node stats {}");
  else
    found.warn("hot", board::thermal_condition(board), kInspect);
  found.warn("card-worn", board::card_condition(board), kInspect);
}

void check_capacity(const Json& node, const Findings& found) {
  if (const auto disk = disk_use(node);
      disk && 1 - disk->ratio() < kMinFreeDiskRatio && disk->available_bytes() < kMinFreeDiskBytes)
    found.warn("disk-low",
               "only " + size_at(node, "/Readings/DiskAvailableBytes") + " of its disk are free",
               "on {}: edgeswarm system df; edgeswarm image prune");
  if (const auto memory = memory_use(node); memory && 1 - memory->ratio() < kMinFreeMemoryRatio)
    found.warn("memory-low",
               "only " + size_at(node, "/Readings/MemoryAvailableBytes") +
                   " of its memory are available, so the kernel may kill tasks",
               "edgeswarm node ps {}");
}

void check_node(const Json& overview, const Json& node, std::vector<Problem>& all) {
  const Findings found(all, "node", text_at(node, "/Name"));
  if (!check_liveness(node, found)) return;
  const std::string error = text_at(node, "/Readings/Error");
  const bool is_reported = text_at(node, "/ID") == text_at(overview, "/Self/ID") &&
                           !text_at(overview, "/Self/Error").empty();
  if (!is_reported) found.error("node-error", error, quoted_command(error, kJournal));
  found.error("data-path", text_at(node, "/DataPath"), kDoctor);
  if (const std::string ports = joined_texts(value_at(node, "/RefusedPorts")); !ports.empty())
    found.error("port-in-use", "another program uses " + ports + ", so it is not published there",
                "on {}: sudo ss -tulpn");
  check_hardware(node, found);
  check_capacity(node, found);
  if (value_at(node, "/MemoryController") == false)
    found.warn("kernel", "the memory controller is off, so memory limits have no effect",
               "on {}: sudo edgeswarm doctor --fix");
  if (value_at(node, "/TaskNetworks") == false)
    found.warn("kernel", "its kernel cannot give tasks a network of their own", kDoctor);
  else if (value_at(node, "/OverlayNetworks") == false && value_at(overview, "/Nodes").size() > 1)
    found.warn("kernel", "its kernel cannot connect tasks with other nodes", kDoctor);
}

// Returns "2 tasks are pending: REASON"; empty if the service has no such slots.
std::string slots_text(const Json& service, const char* name, const char* one, const char* many) {
  const Json& slots = json::member(service, name);
  const int64_t count = number_at(slots, "/Count");
  if (count == 0) return {};
  const std::string reason = text_at(slots, "/Reason");
  return std::to_string(count) + (count == 1 ? " task " : " tasks ") + (count == 1 ? one : many) +
         (reason.empty() ? "" : ": " + reason);
}

// Returns true if an update is making progress, and so explains missing tasks.
bool check_update(const Json& service, const Findings& found) {
  const std::string state = text_at(service, "/Update/State");
  const std::string message = text_at(service, "/Update/Message");
  if (state == "paused" || state == "rollback_paused")
    found.error("update-paused", message.empty() ? "update paused" : message,
                state == "paused" ? "edgeswarm service rollback {}" : kServiceTasks);
  if (state != "updating" && state != "rollback_started") return false;
  const int64_t idle_s = number_at(service, "/Update/IdleSeconds");
  if (idle_s <= kMaxUpdateIdleSeconds) return true;
  found.error("update-stuck",
              std::string(state == "updating" ? "its update" : "its rollback") +
                  " has made no progress for " + std::to_string(idle_s / 60) + " minutes",
              kServiceTasks);
  return false;
}

void check_service(const Json& service, std::vector<Problem>& all) {
  const Findings found(all, "service", text_at(service, "/Name"));
  const size_t count_before = all.size();
  found.error("crash-loop",
              slots_text(service, "CrashLooping", "is in a crash loop", "are in a crash loop"),
              kServiceLogs);
  found.error("task-failed", slots_text(service, "Failed", "has failed", "have failed"),
              kServiceLogs);
  found.error("task-pending", slots_text(service, "Pending", "is pending", "are pending"),
              kServiceTasks);
  found.error("task-stranded",
              slots_text(service, "Stranded", "waits for a node that is down",
                         "wait for nodes that are down, among them"),
              kServiceTasks);
  const bool is_updating = check_update(service, found);
  const std::string mode = text_at(service, "/Mode");
  if (all.size() > count_before || mode.ends_with("job")) return;

  const int64_t running = number_at(service, "/Running");
  const int64_t desired = number_at(service, "/Desired");
  const int64_t exited = number_at(service, "/Exited/Count");  // a service may run only once
  if (mode == "global" && desired == 0 && exited == 0)
    found.warn("no-node", "it runs nowhere: no active node meets its constraints",
               "edgeswarm service inspect --pretty {}");
  if (running + exited >= desired || (is_updating && running > 0)) return;
  const std::string starting = slots_text(service, "Starting", "is starting", "are starting");
  const std::string cause = std::to_string(running) + " of " + std::to_string(desired) +
                            " tasks run" + (starting.empty() ? "" : "; " + starting);
  if (running == 0)
    found.error("tasks-missing", cause, kServiceTasks);
  else
    found.warn("tasks-missing", cause, kServiceTasks);
}

void check_volume_copy(const Json& copy, std::vector<Problem>& all) {
  const Findings found(all, "volume", text_at(copy, "/Name"));
  found.warn("move-failed", text_at(copy, "/MoveError"),
             "edgeswarm volume move {} NODE; to leave it there, name " + text_at(copy, "/Node"));
  if (flag_at(copy, "/FormerMirror")) {
    found.warn(
        "mirror-set-aside",
        "it was a mirror, and may have data that its volume has lost; mount it, or remove it",
        "on " + text_at(copy, "/Node") + ": edgeswarm volume rm {}");
  }
  const int64_t max_age_s = number_at(copy, "/MaxAgeSeconds");
  if (max_age_s == 0) return;
  const std::string error = text_at(copy, "/MirrorError");
  const std::string cause = error.empty() ? "" : ": " + error;
  const std::string journal = "on " + text_at(copy, "/Node") + ": journalctl -u edgeswarm";
  if (value_at(copy, "/Mirrors").empty()) {
    found.warn("mirror-missing", "it has no mirror, because no other node can keep one",
               "edgeswarm node ls");
  } else if (!flag_at(copy, "/MirrorComplete")) {
    found.warn("mirror-missing", "its first mirror is not complete yet" + cause,
               error.empty() ? "edgeswarm volume ls" : journal);
  } else if (value_at(copy, "/MirrorAgeSeconds").is_null() ||
             number_at(copy, "/MirrorAgeSeconds") > max_age_s) {
    found.error("mirror-stale",
                "its mirror (" + text_at(copy, "/Mirror") + ") should be at most " +
                    age_text(seconds(max_age_s)) + " old" + cause,
                journal);
  }
}

}  // namespace

std::vector<Problem> find_problems(const Json& overview) {
  std::vector<Problem> all;
  check_membership(overview, all);
  check_upgrade(value_at(overview, "/Upgrade"), all);
  for (const Json& node : value_at(overview, "/Nodes")) check_node(overview, node, all);
  for (const Json& service : value_at(overview, "/Services")) check_service(service, all);
  for (const Json& copy : value_at(overview, "/Volumes")) check_volume_copy(copy, all);
  std::vector<Problem> sorted;
  for (const bool is_error : {true, false}) {
    for (const Problem& problem : all) {
      if (problem.is_error == is_error) sorted.push_back(problem);
    }
  }
  return sorted;
}

Json status_document(Json overview, const std::vector<Problem>& problems) {
  overview["Healthy"] = problems.empty();
  Json& list = overview["Problems"] = Json::array();
  for (const Problem& problem : problems) {
    Json one;
    one["Severity"] = problem.is_error ? "error" : "warning";
    one["Kind"] = problem.kind;
    one["Object"] = problem.object;
    one["Name"] = problem.name;
    one["Cause"] = problem.cause;
    one["Command"] = problem.command;
    list.push_back(std::move(one));
  }
  return overview;
}

}  // namespace es::cli
