// What `status` regards as a problem, and its screen.

#include <algorithm>

#include <set>
#include "core/base/text.h"
#include "core/model/problem_kinds.h"
#include "doctest/doctest.h"
#include "services/client/console/document.h"
#include "services/client/console/status_text.h"
#include "services/shared/status/problems.h"
#include "tests/unit/generated_table.h"

namespace es::client {
namespace {

Json healthy_overview() {
  return Json::parse(R"({
    "Scope": "cluster",
    "Self": {"ID": "0000000000000000000000001", "Name": "pi-0", "State": "active", "Manager": true, "HasLeader": true},
    "Nodes": [{
      "ID": "0000000000000000000000002", "Name": "pi-1", "Role": "worker", "State": "ready", "Availability": "active",
      "Reachable": true, "MemoryController": true, "TaskNetworks": true, "Running": 3,
      "Readings": {"Board": {"TemperatureMillicelsius": 48200},
                   "MemoryTotalBytes": 1000000000, "MemoryAvailableBytes": 600000000,
                   "DiskTotalBytes": 32000000000, "DiskAvailableBytes": 24000000000}}],
    "Services": [{"Name": "web", "Mode": "replicated", "Image": "web:2", "Running": 3, "Desired": 3}]
  })");
}

// `changes`: values by JSON pointer.
Json changed_overview(const char* changes) {
  Json overview = healthy_overview();
  const Json parsed = Json::parse(changes);
  for (const auto& [pointer, value] : parsed.items()) overview[Json::json_pointer(pointer)] = value;
  return overview;
}

// The document is read strictly, so that a misspelt member fails the test.
schema::Overview judged(const Json& document) {
  schema::Overview overview;
  const Status read = json::read(document, overview);
  REQUIRE_MESSAGE(read.ok(), (read.ok() ? "" : read.error().message));
  status::find_problems(overview);
  return overview;
}

TEST_CASE("an overview of a newer daemon is read without what this version does not know") {
  const auto overview = read_as<schema::Overview>(
      changed_overview(R"({"/Nodes/0/Pressure": {"Memory": 3}, "/Self/Reason": "brand-new"})"));
  REQUIRE(overview.ok());
  CHECK(overview->nodes.at(0).running == 3);
  CHECK(overview->self.reason == Reason::kNone);
}

TEST_CASE("status finds each kind of problem") {
  struct Case {
    const char* changes;
    const char* kinds;  // errors have a "!"
    const char* cause = "";
    const char* command = "";
  };
  const Case cases[] = {
      {"{}", ""},
      {R"({"/Self/State": "locked"})", "!manager-locked", "locked", "swarm unlock"},
      {R"({"/Self/State": "inactive"})", "!no-cluster", "not in a cluster", "edgeswarm init"},
      {R"({"/Self/State": "pending", "/Self/Error": "no manager answers"})", "!no-cluster",
       "no manager answers"},
      {R"({"/Self/Error": "any words", "/Self/Reason": "fenced"})", "!node-fenced",
       "may be the original", "edgeswarm node unfence"},
      {R"({"/Self/Error": "any words", "/Self/Reason": "shutting-down"})", "!node-error", "",
       "edgeswarm shutdown --cancel"},
      {R"({"/Self/State": "error", "/Self/Error": "a worker says: run `edgeswarm leave`"})",
       "!node-error", "", "journalctl"},
      {R"({"/StaleSeconds": 42, "/Self/Error": "any words", "/Self/Reason": "no-leader"})",
       "!no-quorum", "42 s old", "--force-new-cluster"},
      {R"({"/ClusterError": "any words", "/ClusterReason": "no-leader"})", "!no-quorum"},
      {R"({"/ClusterError": "the disk has failed"})", "!cluster-unavailable",
       "the disk has failed"},
      {R"({"/Self/Manager": false, "/Self/HasLeader": false, "/Self/Managers": ["10.0.0.1"]})",
       "!no-leader", "10.0.0.1"},
      {R"({"/Upgrade": {"State": "failed", "Error": "node pi-1: it crashed"}})", "!upgrade-stopped",
       "has stopped: node pi-1: it crashed", "upgrade --rollback"},
      {R"({"/Upgrade": {"State": "running"}})", "upgrade-running"},
      {R"({"/Reboot": {"Phase": "rebooting", "Node": "pi-1"}, "/Nodes/0/State": "down"})",
       "!node-down reboot-running", "it reboots"},
      {R"({"/Nodes/0/WantedName": "pi-3"})", "name-taken", "its host name pi-3", "node rm pi-3"},
      {R"({"/Reboot": {"Phase": "starting", "Node": "pi-2"}})", "reboot-running", "turn of pi-2"},
      {R"({"/Reboot": {"Phase": "stopped", "Pending": ["pi-2", "pi-3"], "Error": "it is off"}})",
       "reboot-stopped", "it is off", "node reboot pi-2 pi-3"},
      {R"({"/Reboot": {"Phase": "stopped", "Error": "it is off"}})", ""},
      {R"({"/Bundles/0": {"Name": "shop", "Fault": "failed", "Cause": "web exits"}})",
       "!bundle-failed", "web exits", "bundle dismiss shop"},
      {R"({"/Bundles/0": {"Name": "shop", "Fault": "refused", "Node": "pi-2"}})", "bundle-refused",
       "pi-2 gets no updates", "on pi-2: sudo edgeswarm bundle apply --name shop"},
      {R"({"/Stacks/0": {"Name": "shop", "Trial": "running"}})", ""},
      {R"({"/Stacks/0": {"Name": "shop", "Phase": "failed", "Trial": "failed", "Cause": "web: crash loop"}})",
       "!release-failed", "web: crash loop", "stack rollback shop"},
      {R"({"/Stacks/0": {"Phase": "failed", "Trial": "failed", "Origin": {"Bundle": {"Series": "a"}}},
           "/Channels/0": {"Name": "a", "Outcome": "applied"}})",
       "!release-failed"},
      {R"({"/Stacks/0": {"Name": "shop", "Release": 4, "Phase": "succeeded", "ForwardCause": "both"}})",
       "release-reapplied", "both", "stack rollback shop 4"},
      {R"({"/Stacks/0": {"Name": "shop", "Phase": "updating", "LongStopped": ["web"]}})",
       "!release-stalled", "kept web stopped", "stack rollback shop"},
      {R"({"/Stacks/0": {"Name": "shop", "Phase": "updating", "SlowSteps": ["migrate"]}})",
       "release-stalled", "ten minutes", "service logs migrate"},
      {R"({"/Bundles/0": {"Fault": "waiting", "Cause": "no secret"}})", "bundle-waiting",
       "no secret"},
      {R"({"/Upgrade": {"State": "failed", "LeftToChannel": true}})", ""},
      {R"({"/Bundles/0": {"Fault": "unreachable"}})", "bundle-unreachable"},
      {R"({"/Bundles/0": {"Fault": "pending", "Node": "pi-1", "Cause": "waiting for pi-3"}})",
       "site-pending", "waiting for pi-3", "on pi-1: journalctl -u edgeswarm-site"},
      {R"({"/Nodes/0/System": "20270101-a", "/Nodes/1": {"System": "20270101-b", "State": "ready", "Readings": {}}})",
       ""},
      {R"({"/Nodes/0/System": "20270101-a", "/Nodes/1": {"System": "20270301-b", "State": "ready", "Readings": {}}})",
       "system-outdated", "20270101-a is older"},
      {R"({"/Nodes/0/SystemError": "it did not start"})", "!system-failed", "it did not start"},
      {R"({"/Nodes/0/State": "down", "/Nodes/0/Rebooting": true})", "!node-down",
       "leave its power on"},
      {R"({"/Self/FloatingAddrError": "another host uses it"})", "!floating-address-failed"},
      {R"({"/NetworkOverlaps/0": {"Network": "back", "LAN": "10.0.1.0/24", "Nodes": ["pi-1"]},
           "/Nodes/0/DataPath": "no data path"})",
       "!network-overlap", "LAN 10.0.1.0/24 of pi-1", "network rm back"},
      {R"({"/NetworkOverlaps/0": {"Network": "ingress"}})", "!network-overlap", "router",
       "--default-addr-pool"},
      {R"({"/FaultTolerance": "add two", "/FaultToleranceAdvice": "edgeswarm node promote NODE"})",
       "no-fault-tolerance", "", "edgeswarm node promote NODE"},
      {R"({"/ManagersKept": 3})", ""},  // with fewer than three boards

      {R"({"/Volumes/0": {"Name": "db", "MaxAgeSeconds": 60}})", "mirror-missing", "no other node"},
      {R"({"/Volumes/0": {"MaxAgeSeconds": 60, "Mirrors": [{}], "MirrorError": "disk full"}})",
       "mirror-missing", "not complete yet: disk full"},
      {R"({"/Volumes/0": {"MaxAgeSeconds": 60, "Mirrors": [{}], "MirrorComplete": true,
                          "MirrorAgeSeconds": 60}})",
       ""},
      {R"({"/Volumes/0": {"MaxAgeSeconds": 60, "Mirrors": [{}], "MirrorComplete": true,
                          "MirrorAgeSeconds": 61}})",
       "!mirror-stale", "at most 60s old"},
      {R"({"/Volumes/0": {"MaxAgeSeconds": 60, "Mirrors": [{}], "MirrorComplete": true}})",
       "!mirror-stale"},
      {R"({"/Volumes/0": {"Name": "db.mirror-1", "SetAside": "former-mirror"}})",
       "mirror-set-aside", "may have data"},
      {R"({"/Volumes/0": {"Name": "db", "MoveError": "disk full"}})", "move-failed", "disk full",
       "volume move db"},
      {R"({"/Volumes/0": {"Name": "etc", "Conflict": "/settings"}})", "!file-conflict", "/settings",
       "--on-conflict project"},

      {R"({"/Nodes/0/State": "down", "/Nodes/0/Readings": null})", "!node-down", "power"},
      {R"({"/Nodes/0/State": "down", "/Nodes/0/ShutDown": true})", "!node-down", "was shut down"},
      {R"({"/Nodes/0/ShutDown": true})", ""},
      {R"({"/Nodes/0/State": "down", "/Nodes/0/Message": "check the MTU"})", "!node-down", "MTU",
       "on pi-1: sudo edgeswarm doctor"},
      {R"({"/Nodes/0/State": "down", "/Nodes/0/Availability": "drain"})", "node-down", "drained"},
      {R"({"/Nodes/0/Availability": "drain"})", ""},
      {R"({"/Nodes/0/State": "disconnected"})", "!node-disconnected"},
      {R"({"/Nodes/0/State": "unknown"})", "!node-disconnected"},
      {R"({"/Nodes/0/Readings": null})", "!node-silent"},
      {R"({"/Nodes/0/Readings": {}})", ""},
      {R"({"/Nodes/0/Readings/SupersededState": "/data/before-restore"})", "old-state-kept",
       "all its secrets", "sudo rm -r /data/before-restore"},
      {R"({"/Nodes/0/LostWireGuard": true})", ""},
      {R"({"/Services/0/Held": 1, "/Services/0/Stack": "shop"})", "task-held", "--force web",
       "edgeswarm stack deploy"},
      {R"({"/Volumes/0": {"Name": "old", "SetAside": "replaced", "OriginalName": "db", "Kinship": "descendant"}})",
       "copy-set-aside", "volume restore --from-volume old db", "volume rm old"},
      {R"({"/Volumes/0": {"Name": "old", "SetAside": "replaced", "OriginalName": "db", "Kinship": "unrelated"}})",
       "!copy-set-aside", "volume rm old", "volume restore --from-volume old db"},
      {R"({"/Volumes/0": {"Name": "old", "SetAside": "replaced", "OriginalName": "db", "Kinship": "descendant",
           "GroupCopies": {"db": "old", "wal": "older"}}})",
       "copy-set-aside", "volume restore --from-volume old db older wal", "volume rm old older"},
      {R"({"/Volumes/0": {"Name": "db", "Node": "pi-1", "MaxAgeSeconds": 60, "Mirrors": [{"Complete": true, "Held": true}]}})",
       "!volume-damaged", "lost its power", "volume promote db --from pi-1"},
      {R"({"/Nodes/0/LostWireGuard": true, "/Nodes/1": {"State": "ready", "Readings": {}}})",
       "!wireguard-lost", "reach no other board", "on pi-1: sudo modprobe wireguard"},
      {R"({"/Nodes/0/Reachable": false})", "!manager-unreachable"},
      {R"({"/Nodes/0/Message": "silent on UDP port 7946"})", "node-network-blocked", "7946"},
      {R"({"/Nodes/0/Readings/Error": "the disk hangs"})", "!node-error", "the disk hangs"},
      {R"({"/Nodes/0/DataPath": "no data path to pi-2"})", "!data-path-failed", "pi-2", "doctor"},
      {R"({"/Nodes/0/Readings/SettingsErrors": ["line 3: x"]})", "settings-invalid", "line 3"},
      {R"({"/Nodes/0/Readings/ReportError": "status 403"})", "report-failing", "403"},
      {R"({"/Nodes/0/Readings/DamagedImages/0": {"Name": "app:1"}})", "image-damaged", "app:1",
       "image load"},
      {R"({"/Nodes/0/Readings/DamagedImages/0": {"Name": "app:1", "Service": "web"}})",
       "image-damaged", "repaired", "restart web"},
      {R"({"/Nodes/0/Readings/KeptAddress": "10.1.1.7 on eth0"})", "address-kept", "10.1.1.7"},
      {R"({"/Nodes/0/RefusedPorts": ["80/tcp"]})", "!port-in-use", "80/tcp"},
      {R"({"/Nodes/0/Readings/Board": {"Undervoltage": true, "Throttled": true}})",
       "!undervoltage"},
      {R"({"/Nodes/0/Board/HadUndervoltage": true})", "undervoltage", "since the last boot"},
      {R"({"/Nodes/0/Readings/Board/TemperatureMillicelsius": 79999})", ""},
      {R"({"/Nodes/0/Readings/Board/TemperatureMillicelsius": 80000})", "node-hot", "80.0 °C"},
      {R"({"/Nodes/0/Readings/Board": {"Throttled": true}})", "node-hot"},
      {R"({"/Nodes/0/Board/WasThrottled": true})", "node-hot", "since the last boot"},
      {R"({"/Nodes/0/Board/Card": {"Kind": "eMMC", "SpareBlocks": "low"}})", "card-worn", "eMMC"},
      {R"({"/Nodes/0/Readings/CardWrites/0": {"LastDayBytes": 91000000000, "PreviousDayBytes": 10000000000}})",
       ""},
      {R"({"/Nodes/0/Readings/CardWrites/0": {"LastDayBytes": 1, "PreviousDayBytes": 91000000000}})",
       ""},
      {R"({"/Nodes/0/Readings/CardWrites/0": {"LastDayBytes": 11000000000, "PreviousDayBytes": 13000000000}})",
       "card-wearing", "12GB a day for two days, which wears it out; check mirrors"},
      {R"({"/Nodes/0/Readings/CardWrites/0": {"LastDayBytes": 11000000000, "PreviousDayBytes": 13000000000,
           "Writer": "db.1", "WriterBytes": 8000000000}})",
       "card-wearing", "db.1 writes most (4GB a day)", "stats"},
      {R"({"/Nodes/0/Readings/DiskAvailableBytes": 2000000000})", ""},
      {R"({"/Nodes/0/Readings/DiskAvailableBytes": 900000000})", "disk-low", "900MB", "prune"},
      {R"({"/Nodes/0/Readings/DiskAvailableBytes": 0})", "disk-low"},
      {R"({"/Nodes/0/Readings/DiskAvailableBytes": null})", ""},
      {R"({"/Nodes/0/Readings/MemoryAvailableBytes": 40000000})", "memory-low", "40MB"},
      {R"({"/Nodes/0/MemoryController": false})", "kernel-incomplete", "memory", "doctor --fix"},
      {R"({"/Nodes/0/TaskNetworks": false})", "kernel-incomplete"},
      {R"({"/Nodes/0/OverlayNetworks": false})", ""},  // a single node needs none

      {R"({"/Services/0/CrashLooping": {"Count": 2, "Reason": "exit 1"}})", "!crash-loop",
       "2 tasks are in a crash loop: exit 1", "service logs --tail 20 web"},
      {R"({"/Services/0/Running": 2, "/Services/0/Pending": {"Count": 1, "Reason": "no node"}})",
       "!task-pending", "1 task is pending: no node", "service ps"},
      {R"({"/Services/0/Pending": {"Count": 1, "Advice": "edgeswarm volume move db NODE"}})",
       "!task-pending", "", "edgeswarm volume move db NODE"},
      {R"({"/Services/0/Mode": "global job", "/Services/0/Failed": {"Count": 1}})", "!task-failed"},
      {R"({"/Services/0/Mode": "replicated job", "/Services/0/Running": 0})", ""},
      {R"({"/Services/0/Stranded": {"Count": 1, "Reason": "pi-2"}})", "!task-stranded", "pi-2"},
      {R"({"/Services/0/Running": 2, "/Services/0/Starting": {"Count": 1, "Reason": "pulling"}})",
       "tasks-missing", "2 of 3 tasks run; 1 task is starting: pulling"},
      {R"({"/Services/0/Running": 0})", "!tasks-missing"},
      {R"({"/Services/0/Running": 0, "/Services/0/Exited/Count": 3})", ""},
      {R"({"/Services/0/Running": 0, "/Services/0/Desired": 0})", ""},
      {R"({"/Services/0": {"Name": "a", "Mode": "global", "Running": 0, "Desired": 0}})",
       "no-suitable-node"},
      {R"({"/Services/0/Running": 2, "/Services/0/Update/State": "updating"})", ""},
      {R"({"/Services/0/Running": 0, "/Services/0/Update/State": "updating"})", "!tasks-missing"},
      {R"({"/Services/0/Update": {"State": "updating", "IdleSeconds": 660}})", "!update-stuck",
       "11 minutes"},
      {R"({"/Services/0/Update": {"State": "paused", "Message": "update paused: exit 1"}})",
       "!update-paused", "exit 1", "service rollback web"},
      {R"({"/Services/0/Update/State": "rollback_paused"})", "!update-paused", "", "service ps"},
      {R"({"/Services/0/Update/State": "rollback_completed"})", ""},

      {R"({"/Bundles/0": {"Name": "shop", "Fault": "node kept", "Cause": "pi-2 is ready"}})",
       "bundle-kept-node", "pi-2 is ready", "--remove-node"},
      {R"({"/Bundles/0": {"Name": "shop", "Fault": "not repaired", "Cause": "db has moved"}})",
       "bundle-not-repaired", "db has moved", "new report"},
      {R"({"/Nodes/0/LacksKeyList": true})", "key-list-missing", "revoked key", "root-key"},
      {R"({"/Restoring": true})", "!restore-incomplete"},
      {R"({"/ManagersKept": 3, "/Nodes/1": {"State": "ready", "Readings": {}},
           "/Nodes/2": {"State": "ready", "Readings": {}}})",
       "managers-missing"},
      {R"({"/Upgrade": {"State": "completed", "PendingReboots": ["pi-2"]}})", "reboot-pending"},
      {R"({"/Backup": {"HasClock": true, "Error": "no disk"}})", "!backup-failed"},
      {R"({"/Backup": {"HasClock": true, "StorageWarning": "the base b is damaged"}})",
       "backup-warning", "was made, but the base b is damaged", "backup run"},
      {R"({"/Backup": {"HasClock": true, "Warnings": "WARNING: directory /a is left out"}})", ""},
      {R"({"/Backup": {"HasClock": true, "OverdueSeconds": 4000}})", "!backup-overdue"},
      {R"({"/Backup": {"HasClock": false}})", "!backup-overdue"},
      {R"({"/Alerts/0": {"Name": "team", "Error": "404"}})", "!alert-failed"},
      {R"({"/Nodes/0/Board/DiskFault": "read-only"})", "!disk-failed"},
      {R"({"/Nodes/0/Readings/DataDisk/SaturatedNanoseconds": 30000000000})", "disk-saturated"},
      {R"({"/Nodes/0/Readings/MemoryPressure": {"SomeAvg10": 10, "SomeAvg60": 10}})",
       "memory-pressure"},
      {R"({"/Nodes/0/Readings/MemoryPressure": {"SomeAvg10": 90, "SomeAvg60": 9}})", ""},
      {R"({"/Nodes/0/Readings/Incidents/0": {"Kind": "eviction", "Task": "web.1"}})",
       "task-evicted"},
      {R"({"/Nodes/0/Readings/Incidents/0": {"Kind": "oom-kill", "Task": "web.1"}})", "oom-kill"},
      {R"({"/Nodes/0/Readings/Incidents/0": {"Kind": "no-disk", "Task": "web.1"}})",
       "disk-missing"},
      {R"({"/Nodes/0/Readings/SilentNFSServers/0": {"Host": "nas", "Task": "web.1"}})",
       "!nfs-unreachable"},
      {R"({"/Nodes/0/Readings": {"Time": "2027-01-01T00:00:00Z", "Clock": {"Error": "no chronyd"}}})",
       "clock-error"},
      {R"({"/Nodes/0/Readings/Time": "2027-01-01T00:01:00Z",
           "/Nodes/1": {"State": "ready", "Role": "leader", "Readings": {"Time": "2027-01-01T00:00:00Z"}}})",
       "clock-skew"},
      {R"({"/Stacks/0": {"Phase": "updating", "Cause": "pi-2 is down"}})", "release-waiting"},
      {R"({"/Stacks/0": {"Phase": "failed", "Kept": ["db"]}})", "!release-mixed"},
      {R"({"/Services/0/Unhealthy/Count": 1})", "!task-unhealthy"},
      {R"({"/Services/0/Job/HasClock": false})", "!clock-not-set"},
      {R"({"/Services/0/Job": {"HasClock": true, "OverdueSeconds": 11}})", "!job-overdue"},
      {R"({"/Services/0/Job": {"HasClock": true, "OverdueSeconds": 11, "Running": true}})",
       "!job-overrun"},
      {R"({"/Services/0/UnseenData": "/srv/apps/photos on pi-2"})", "!data-unseen"},
      {R"({"/Services/0/MissingDevice": "/dev/ttyUSB0"})", "!device-missing"},
      {R"({"/Services/0/DuplicateDevice": "is on pi-1 and pi-2"})", "device-duplicate"},
      {R"({"/Volumes/0": {"Name": "db", "Absent": true}})", "!volume-missing",
       "last resort, `edgeswarm volume abandon db` starts empty, and loses all its data", "lsblk"},
      {R"({"/Volumes/0": {"Absent": true, "Fault": "hung"}})", "!volume-damaged"},
      {R"({"/Volumes/0": {"Name": "old", "OriginalName": "db", "SetAside": "abandoned"}})",
       "copy-set-aside", "copy of volume db,"},
      {R"({"/Volumes/0": {"Name": "old", "OriginalName": "db", "SetAside": "restored"}})",
       "copy-set-aside", "`edgeswarm volume restore --from-volume old db`"},
      {R"({"/Volumes/0/Mirrors/0/Difference": "a file differs"})", "mirror-differed"},
      {R"({"/Volumes/0/SoundCopies": {"db": "a", "wal": "b"}})", "!volume-damaged",
       "`edgeswarm volume rm a b`", "edgeswarm volume restore --from-volume a db b wal"},
      {R"({"/Volumes/0": {"MaxAgeSeconds": 10, "Mirrors": [{"CopiesInTheWay": ["a", "b"]}]}})",
       "mirror-missing", "has no room", "edgeswarm volume rm a b"},
      {R"({"/Volumes/0/FailoverArmed": false})", "failover-not-armed"},
      {R"({"/Volumes/0/FailedOverFrom": "pi-2"})", "failed-over"},
      {R"({"/FaultTolerance": "one manager", "/Services/0/Running": 0, "/Nodes/0/State": "down"})",
       "!node-down !tasks-missing no-fault-tolerance"},
  };
  std::set<std::string> found;
  for (const Case& one : cases) {
    CAPTURE(std::string(one.changes));
    const std::vector<schema::Problem> problems = *judged(changed_overview(one.changes)).problems;
    std::vector<std::string> kinds;
    for (const schema::Problem& problem : problems) {
      kinds.push_back((problem.severity == schema::Severity::kError ? "!" : "") + problem.kind);
      CHECK(!problem.command.empty());
      found.insert(problem.kind);
    }
    CHECK(joined_with(kinds, " ") == one.kinds);
    if (problems.empty()) continue;
    CHECK(problems[0].cause.find(one.cause) != std::string::npos);
    CHECK(problems[0].command.find(one.command) != std::string::npos);
  }
  for (const problems::Kind& kind : problems::kKinds)
    CHECK_MESSAGE(found.contains(std::string(kind.name)), "no case shows ", std::string(kind.name));
}

TEST_CASE("the guide lists each kind of problem") {
  std::string table = "| kind | when |\n|---|---|\n";
  for (const problems::Kind& kind : problems::kKinds)
    table += "| `" + std::string(kind.name) + "` | " + std::string(kind.meaning) + " |\n";
  check_generated_table("docs/guide/reference/problems.md", table);
}

TEST_CASE("status shows problems first, and no control characters") {
  const Json overview =
      changed_overview(R"({"/Services/0/CrashLooping": {"Count": 1, "Reason": "a\u001bb"}})");
  CHECK(status_text(judged(overview), 80, 23) ==
        "1 problem. 1 of 1 node ready, 1 service, 3 tasks running.\n"
        "\n"
        "ERROR    service web: 1 task is in a crash loop: a b\n"
        "         > edgeswarm service logs --tail 20 web\n"
        "\n"
        "NODE      STATUS    ROLE      TASKS     MEMORY    DISK      TEMP\n"
        "pi-1      Ready     worker    3         40%       25%       48.2 °C\n"
        "\n"
        "SERVICE   RUNNING   IMAGE\n"
        "web       3/3       web:2\n");
}

TEST_CASE("a lost board is one problem, with its consequences below it") {
  const schema::Overview overview = judged(changed_overview(R"({
      "/Nodes/0/State": "down", "/Services/0/Running": 2,
      "/Services/0/LostNodeID": "0000000000000000000000002",
      "/Services/1": {"Name": "job", "Mode": "replicated", "Running": 0, "Desired": 1}})"));
  std::vector<std::string> causes;
  for (const schema::Problem& problem : *overview.problems)
    causes.push_back(problem.name + ":" + problem.caused_by.value_or("-"));
  CHECK(joined_with(causes, " ") == "pi-1:- job:- web:pi-1");
  const std::string text = status_text(overview, 80, 23);
  CAPTURE(text);
  CHECK(text.starts_with("2 problems."));
  CHECK(text.find("service web") < text.find("service job"));
}

TEST_CASE("status does not cut a message off that has a command") {
  Json overview = changed_overview(R"({"/Volumes/0/SoundCopies": {"db": "kept"}})");
  overview["Volumes"][0]["Damage"] = joined_with(std::vector<std::string>(50, "file"), " ");
  CHECK(status_text(judged(overview), 80, 23).find("kept`") != std::string::npos);
  // The name of a backup is wider than a line.
  const std::string name(75, 'x');
  overview["Volumes"][0]["SoundCopies"]["db"] = name;
  CHECK(status_text(judged(overview), 80, 23).find(name) != std::string::npos);
}

TEST_CASE("status fits one screen with 100 nodes and 100 services") {
  for (const int broken : {0, 1, 5, 60}) {
    CAPTURE(broken);
    Json overview = healthy_overview();
    const Json node = overview["Nodes"][0];
    const Json service = overview["Services"][0];
    for (size_t i = 0; i < 100; ++i) {
      const std::string number = std::to_string(i);
      overview["Nodes"][i] = node;
      overview["Nodes"][i]["Name"] = "a-board-with-a-long-name-" + number;
      overview["Services"][i] = service;
      overview["Services"][i]["Name"] = "web" + number;
      if (static_cast<int>(i) < 100 - broken) continue;
      overview["Nodes"][i]["State"] = "down";
      overview["Services"][i]["Failed"] = {{"Count", 1},
                                           {"Reason", number + std::string(500, 'x')}};
    }
    const std::string text = status_text(judged(overview), 80, 23);
    CAPTURE(text);
    CHECK(std::ranges::count(text, '\n') <= 23);
    for (const std::string_view line : split_nonempty(text, '\n')) CHECK(text_width(line) <= 80);
    if (broken == 1) CHECK(text.find("\na-board-with-a-long-name-99 ") != std::string::npos);
    if (broken == 60) CHECK(text.find("and 57 more: down") != std::string::npos);
    if (broken == 60) CHECK(text.find("more: edgeswarm status --all") != std::string::npos);
    CHECK(std::ranges::count(status_text(judged(overview), 80), '\n') > 200 + 4 * broken);
  }
}

}  // namespace
}  // namespace es::client
