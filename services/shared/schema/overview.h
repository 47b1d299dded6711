#pragma once
// The overview has the facts behind `status`, `node stats` and the dashboard
// (docs/internals/design/operation.md#status).

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/node.h"
#include "core/model/service.h"
#include "core/model/stack_release.h"
#include "core/model/task.h"
#include "core/wire/readings.h"
#include "services/shared/json/shape.h"
#include "services/shared/schema/alerts.h"
#include "services/shared/schema/backup.h"
#include "services/shared/schema/bundle.h"
#include "services/shared/schema/reboot.h"
#include "services/shared/schema/schema.h"
#include "services/shared/schema/upgrade.h"
#include "services/shared/schema/volume_copy.h"

namespace es::schema {

// What the node that was asked knows about itself.
struct SelfOverview {
  NodeId id;
  std::string name;
  SwarmState state = SwarmState::kInactive;
  bool is_manager = false;
  bool has_leader = false;
  std::string error;              // why the node is out of service; empty if it is not
  Reason reason = Reason::kNone;  // of the error
  WallTime time;                  // by the node's clock
  std::string floating_address_error;
  std::vector<std::string> managers;  // their IP addresses
  std::string floating_address = {};  // with its prefix length; empty if the cluster has none

  static constexpr auto kFields = field_list(
      field(1, "ID", &SelfOverview::id), field(2, "Name", &SelfOverview::name),
      field(3, "State", &SelfOverview::state), field(4, "Manager", &SelfOverview::is_manager),
      field(5, "HasLeader", &SelfOverview::has_leader), field(6, "Error", &SelfOverview::error),
      field(7, "Reason", &SelfOverview::reason), field(8, "Time", &SelfOverview::time),
      field(9, "FloatingAddrError", &SelfOverview::floating_address_error),
      field(10, "Managers", &SelfOverview::managers),
      field(11, "FloatingAddr", &SelfOverview::floating_address));
};

struct TaskOverview {
  TaskId id;
  std::string service;
  uint64_t slot = 0;  // 0 for a task of a global service
  TaskState state = TaskState::kNew;

  static constexpr auto kFields =
      field_list(field(1, "ID", &TaskOverview::id), field(2, "Service", &TaskOverview::service),
                 field(3, "Slot", &TaskOverview::slot), field(4, "State", &TaskOverview::state));
};

struct Reservations {
  int64_t cpu_nano = 0;
  int64_t memory_bytes = 0;
  std::map<std::string, int64_t> generic;  // by kind

  static constexpr auto kFields = field_list(field(1, "NanoCPUs", &Reservations::cpu_nano),
                                             field(2, "MemoryBytes", &Reservations::memory_bytes),
                                             field(3, "Generic", &Reservations::generic));
};

enum class Role : uint8_t { kNone, kWorker, kManager, kLeader };
constexpr auto enum_names(Role) {
  using enum Role;
  return std::array{EnumName{kNone, ""}, EnumName{kWorker, "worker"}, EnumName{kManager, "manager"},
                    EnumName{kLeader, "leader"}};
}

// The names of NodeState, and of SwarmState for a node outside a cluster.
enum class NodeCondition : uint8_t {
  kUnknown,
  kDown,
  kReady,
  kDisconnected,
  kInactive,
  kPending,
  kError,
  kLocked
};
constexpr auto enum_names(NodeCondition) {
  using enum NodeCondition;
  return std::array{EnumName{kUnknown, "unknown"},   EnumName{kDown, "down"},
                    EnumName{kReady, "ready"},       EnumName{kDisconnected, "disconnected"},
                    EnumName{kInactive, "inactive"}, EnumName{kPending, "pending"},
                    EnumName{kError, "error"},       EnumName{kLocked, "locked"}};
}

struct NodeOverview {
  NodeId id;
  std::string name;
  std::string wanted_name;  // its host name, if another node has that; its name then has a suffix
  std::string version;      // of edgeswarm
  std::string system;       // the version of the card image's system; empty if it cannot be updated
  BoardDescription board;
  std::vector<std::string> refused_ports;  // published, but used by another program
  bool has_memory_controller = true;
  bool has_task_networks = true;     // the kernel can give tasks their own network
  bool has_overlay_networks = true;  // the kernel can connect tasks across nodes
  bool encrypts = false;             // it takes part in the default encryption of networks
  bool has_lost_wireguard = false;   // its kernel had WireGuard, and lacks it now
  bool has_cluster_secrets = false;  // it is a manager, or has not erased what it had as one
  bool is_rebooting = false;         // it has a new system on trial
  bool is_shut_down = false;         // it has announced a shutdown, and has not returned
  bool is_succeeded = false;         // a spare has taken its name
  bool is_spare = false;             // it takes the name that it wants once its namesake is down
  bool lacks_key_list = false;       // it could not take the cluster's list of signing keys
  std::string system_error;          // why its last system from `bundle apply` has failed
  std::string address;
  Labels labels;
  Role role = Role::kNone;
  NodeCondition state = NodeCondition::kUnknown;
  std::optional<NodeAvailability> availability;  // only managers know it
  bool is_reachable = true;                      // false for a manager that is not in the quorum
  std::string message;                      // a problem with the node's connection to the leader
  std::string data_path;                    // a problem with the traffic of its tasks
  std::optional<Reservations> allocatable;  // only managers know it
  std::optional<Reservations> reserved;     // only managers know it
  std::vector<TaskOverview> tasks;          // empty without ?tasks=1
  int64_t running = 0;                      // the number of its running tasks
  // In the output of `status`; null if the node has not answered. GET /readings returns these by the
  // IDs of the nodes.
  std::optional<wire::NodeReadings> readings;
  std::optional<double> cpu_used;  // only in the dashboard: from 0 to 1

  static constexpr auto kFields = field_list(
      field(1, "ID", &NodeOverview::id), field(2, "Name", &NodeOverview::name),
      field(3, "Version", &NodeOverview::version), field(4, "Board", &NodeOverview::board),
      field(5, "RefusedPorts", &NodeOverview::refused_ports),
      field(6, "MemoryController", &NodeOverview::has_memory_controller),
      field(7, "TaskNetworks", &NodeOverview::has_task_networks),
      field(8, "OverlayNetworks", &NodeOverview::has_overlay_networks),
      field(9, "Addr", &NodeOverview::address), field(10, "Labels", &NodeOverview::labels),
      field(11, "Role", &NodeOverview::role), field(12, "State", &NodeOverview::state),
      field(13, "Availability", &NodeOverview::availability),
      field(14, "Reachable", &NodeOverview::is_reachable),
      field(15, "Message", &NodeOverview::message), field(16, "DataPath", &NodeOverview::data_path),
      field(17, "Allocatable", &NodeOverview::allocatable),
      field(18, "Reserved", &NodeOverview::reserved), field(19, "Tasks", &NodeOverview::tasks),
      field(20, "Running", &NodeOverview::running), field(21, "Readings", &NodeOverview::readings),
      field(22, "CPUUsed", &NodeOverview::cpu_used), field(23, "System", &NodeOverview::system),
      field(24, "Rebooting", &NodeOverview::is_rebooting),
      field(25, "SystemError", &NodeOverview::system_error),
      field(26, "ShutDown", &NodeOverview::is_shut_down),
      field(29, "LacksKeyList", &NodeOverview::lacks_key_list),
      field(35, "WantedName", &NodeOverview::wanted_name),
      field(70, "Spare", &NodeOverview::is_spare), field(36, "Encrypts", &NodeOverview::encrypts),
      field(37, "LostWireGuard", &NodeOverview::has_lost_wireguard),
      field(38, "HasClusterSecrets", &NodeOverview::has_cluster_secrets),
      field(39, "Succeeded", &NodeOverview::is_succeeded));
};

// Some slots of a service, each counted by its newest task.
struct SlotCount {
  int64_t count = 0;
  std::string reason;  // of the first of these slots
  std::string advice;  // the command that the scheduler recommends; empty if none

  static constexpr auto kFields =
      field_list(field(1, "Count", &SlotCount::count), field(2, "Reason", &SlotCount::reason),
                 field(3, "Advice", &SlotCount::advice));
};

struct UpdateOverview {
  UpdateState state = UpdateState::kUpdating;
  std::string message;
  std::optional<int64_t> updated;  // the number of new tasks that run, until the update ends
  // For how long no task has changed, beyond the waits that the update's settings ask for.
  int64_t idle_s = 0;

  static constexpr auto kFields = field_list(field(1, "State", &UpdateOverview::state),
                                             field(2, "Message", &UpdateOverview::message),
                                             field(3, "Updated", &UpdateOverview::updated),
                                             field(4, "IdleSeconds", &UpdateOverview::idle_s));
};

// By the clock of the manager that was asked.
struct JobOverview {
  bool has_clock = true;  // false: the clock is not set, so no run is due
  bool is_running = false;
  int64_t overdue_s = 0;  // for how long the next run has been due without starting

  static constexpr auto kFields = field_list(field(1, "HasClock", &JobOverview::has_clock),
                                             field(2, "Running", &JobOverview::is_running),
                                             field(3, "OverdueSeconds", &JobOverview::overdue_s));
};

enum class Mode : uint8_t { kUnknown, kReplicated, kGlobal, kReplicatedJob, kGlobalJob };
constexpr auto enum_names(Mode) {
  using enum Mode;
  return std::array{EnumName{kUnknown, ""}, EnumName{kReplicated, "replicated"},
                    EnumName{kGlobal, "global"}, EnumName{kReplicatedJob, "replicated job"},
                    EnumName{kGlobalJob, "global job"}};
}

// A published port.
struct PortOverview {
  uint32_t port = 0;
  PortProtocol protocol = PortProtocol::kTcp;
  PublishMode mode = PublishMode::kIngress;

  static constexpr auto kFields = field_list(field(1, "Port", &PortOverview::port),
                                             field(2, "Protocol", &PortOverview::protocol),
                                             field(3, "Mode", &PortOverview::mode));
};

struct ServiceOverview {
  ServiceId id;
  std::string name;
  Mode mode = Mode::kUnknown;  // only managers know it
  std::string image;
  int64_t running = 0;
  int64_t desired = 0;
  int64_t completed = 0;             // of a job
  std::optional<SlotCount> pending;  // no node can run the task
  std::optional<SlotCount> crash_looping;
  std::optional<SlotCount> failed;    // no restart follows
  std::optional<SlotCount> stranded;  // the task's node is down
  std::optional<SlotCount> starting;
  std::optional<SlotCount> exited;       // with status 0
  std::optional<UpdateOverview> update;  // the last update, if there was one
  std::optional<SlotCount> unhealthy;    // the task runs, but fails its health check
  std::optional<JobOverview> job;        // of a job with a schedule
  // "/dev/serial/by-id/… is on pi-1, pi-2": a name that should be unique is on several ready nodes
  std::optional<std::string> duplicate_device;
  // "DEVICE on NODE" for a task that runs although its device has gone.
  std::optional<std::string> missing_device;
  std::vector<PortOverview> ports = {};
  int64_t reserved_memory_bytes = 0;  // by each task
  int64_t reserved_cpu_nano = 0;      // likewise
  bool is_suspended = false;          // it is stopped, or a step that a rollback has passed
  // A node that is not ready, and on which a slot or a dependency of the service has last run.
  std::optional<NodeId> lost_node = {};
  int64_t held = 0;        // tasks that run another version than the restored backup has
  std::string stack = {};  // only with those: the stack of the service, if it has one
  // "PATH on NODE, …": what others write in its mounts, on other nodes than its own.
  std::optional<std::string> unseen_data = {};

  bool is_job() const { return mode == Mode::kReplicatedJob || mode == Mode::kGlobalJob; }

  static constexpr auto kFields = field_list(
      field(1, "ID", &ServiceOverview::id), field(2, "Name", &ServiceOverview::name),
      field(3, "Mode", &ServiceOverview::mode), field(4, "Image", &ServiceOverview::image),
      field(5, "Running", &ServiceOverview::running),
      field(6, "Desired", &ServiceOverview::desired),
      field(7, "Completed", &ServiceOverview::completed),
      field(8, "Pending", &ServiceOverview::pending),
      field(9, "CrashLooping", &ServiceOverview::crash_looping),
      field(10, "Failed", &ServiceOverview::failed),
      field(11, "Stranded", &ServiceOverview::stranded),
      field(12, "Starting", &ServiceOverview::starting),
      field(13, "Exited", &ServiceOverview::exited), field(14, "Update", &ServiceOverview::update),
      field(15, "Unhealthy", &ServiceOverview::unhealthy), field(16, "Job", &ServiceOverview::job),
      field(17, "DuplicateDevice", &ServiceOverview::duplicate_device),
      field(18, "MissingDevice", &ServiceOverview::missing_device),
      field(19, "Ports", &ServiceOverview::ports),
      field(20, "ReservedMemoryBytes", &ServiceOverview::reserved_memory_bytes),
      field(70, "ReservedNanoCPUs", &ServiceOverview::reserved_cpu_nano),
      field(21, "Suspended", &ServiceOverview::is_suspended),
      field(22, "LostNodeID", &ServiceOverview::lost_node),
      field(23, "Held", &ServiceOverview::held), field(24, "Stack", &ServiceOverview::stack),
      field(25, "UnseenData", &ServiceOverview::unseen_data));
};

// A stack with its newest release.
struct StackOverview {
  std::string name;
  uint64_t release = 0;
  ReleasePhase phase = ReleasePhase::kSucceeded;
  WallTime created_at;
  ReleaseOrigin origin;
  bool is_stopped = false;
  std::string cause = {};  // why the release has failed, was replaced, or waits
  // The services that still have the version of a failed release, while the others have gone back.
  std::vector<std::string> kept = {};
  TrialState trial = TrialState::kNone;
  bool is_first = false;  // the stack has no release to go back to
  // The services that the release has kept stopped for a minute.
  std::vector<std::string> long_stopped = {};
  std::vector<std::string> slow_steps = {};  // steps that have run for ten minutes
  std::optional<TaskId> failed_task = {};    // whose output explains the failure
  // If the cluster has gone forward again by itself: both failures, as a sentence.
  std::optional<std::string> forward_cause = {};

  static constexpr auto kFields = field_list(
      field(1, "Name", &StackOverview::name), field(2, "Release", &StackOverview::release),
      field(3, "Phase", &StackOverview::phase), field(4, "CreatedAt", &StackOverview::created_at),
      field(5, "Origin", &StackOverview::origin), field(6, "Stopped", &StackOverview::is_stopped),
      field(7, "Cause", &StackOverview::cause), field(8, "Kept", &StackOverview::kept),
      field(9, "Trial", &StackOverview::trial), field(10, "First", &StackOverview::is_first),
      field(11, "LongStopped", &StackOverview::long_stopped),
      field(12, "SlowSteps", &StackOverview::slow_steps),
      field(13, "FailedTask", &StackOverview::failed_task),
      field(14, "ForwardCause", &StackOverview::forward_cause));
};

// A network that has addresses of a LAN.
struct NetworkOverlap {
  std::string network;  // its name
  std::string subnet;
  std::string lan;                 // the range of the first such LAN
  std::vector<std::string> nodes;  // the names of those in that LAN

  static constexpr auto kFields = field_list(
      field(1, "Network", &NetworkOverlap::network), field(2, "Subnet", &NetworkOverlap::subnet),
      field(3, "LAN", &NetworkOverlap::lan), field(4, "Nodes", &NetworkOverlap::nodes));
};

enum class Severity : uint8_t { kError, kWarning };
constexpr auto enum_names(Severity) {
  using enum Severity;
  return std::array{EnumName{kError, "error"}, EnumName{kWarning, "warning"}};
}

struct Problem {
  // An error means that something does not work; a warning, that it is at risk or on its way.
  Severity severity = Severity::kError;
  std::string kind;  // a fixed word for scripts: "node-down"
  // "cluster", "node", "network", "stack", "service", "volume", "bundle" or "alert"
  std::string object;
  std::string name;                 // of the object
  std::string cause;                // a sentence without a full stop
  std::string command;              // the advice: a command that shows more, or repairs the problem
  std::optional<NodeId> node = {};  // the ID of the object, if that is a node; names may repeat
  // The name of a lost node, if this is a consequence of that node's problem.
  std::optional<std::string> caused_by = {};

  static constexpr auto kFields =
      field_list(field(1, "Severity", &Problem::severity), field(2, "Kind", &Problem::kind),
                 field(3, "Object", &Problem::object), field(4, "Name", &Problem::name),
                 field(5, "Cause", &Problem::cause), field(6, "Command", &Problem::command),
                 field(7, "NodeID", &Problem::node), field(8, "CausedBy", &Problem::caused_by));
};

enum class Scope : uint8_t { kNode, kCluster };
constexpr auto enum_names(Scope) {
  using enum Scope;
  return std::array{EnumName{kNode, "node"}, EnumName{kCluster, "cluster"}};
}

// GET /overview on a manager, GET /overview/local on any node, and the output of `status --format
// json`, which combines both with the readings.
struct Overview {
  Scope scope = Scope::kNode;  // `node`: it has only the node that was asked, and its tasks
  SelfOverview self;
  std::string fault_tolerance;         // why the loss of one manager would cost the quorum
  std::string fault_tolerance_advice;  // a command; empty if none helps
  int64_t managers_kept = 0;           // the number of managers that the cluster maintains
  bool is_restoring = false;
  std::optional<UpgradeOverview> upgrade;    // only managers know it
  std::optional<int64_t> stale_s;            // in `status` without a quorum: the age of the data
  std::optional<std::string> cluster_error;  // in `status`: why a manager has no data
  std::optional<Reason> cluster_reason;      // of that error
  std::vector<NodeOverview> nodes;
  std::vector<ServiceOverview> services;
  std::vector<VolumeOverview> volumes;  // those that move or are mirrored; all with ?tasks=1
  std::vector<AlertOverview> alerts;    // only managers know them
  std::vector<BundleReport> bundles;    // only managers know them
  std::optional<bool> is_healthy;       // in `status`: there is no problem
  std::optional<std::vector<Problem>> problems;  // in `status`: errors first
  std::optional<BackupOverview> backup;          // absent if no backups are scheduled
  std::vector<StackOverview> stacks;             // those that have a release
  std::optional<RebootOverview> reboot;          // only managers know it
  std::vector<NetworkOverlap> overlaps;
  std::vector<ChannelOverview> channels;  // only managers know them

  static constexpr auto kFields = field_list(
      field(1, "Scope", &Overview::scope), field(2, "Self", &Overview::self),
      field(3, "FaultTolerance", &Overview::fault_tolerance),
      field(4, "FaultToleranceAdvice", &Overview::fault_tolerance_advice),
      field(5, "ManagersKept", &Overview::managers_kept),
      field(6, "Restoring", &Overview::is_restoring), field(7, "Upgrade", &Overview::upgrade),
      field(8, "StaleSeconds", &Overview::stale_s),
      field(9, "ClusterError", &Overview::cluster_error),
      field(10, "ClusterReason", &Overview::cluster_reason), field(11, "Nodes", &Overview::nodes),
      field(12, "Services", &Overview::services), field(13, "Volumes", &Overview::volumes),
      field(14, "Healthy", &Overview::is_healthy), field(15, "Problems", &Overview::problems),
      field(16, "Alerts", &Overview::alerts), field(17, "Backup", &Overview::backup),
      field(18, "Bundles", &Overview::bundles), field(19, "Stacks", &Overview::stacks),
      field(20, "Reboot", &Overview::reboot), field(21, "NetworkOverlaps", &Overview::overlaps),
      field(30, "Channels", &Overview::channels));
};

}  // namespace es::schema

template <>
inline constexpr auto es::json::kAlways<es::schema::NodeOverview> = std::array{"Readings"};
