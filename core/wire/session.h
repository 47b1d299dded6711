#pragma once
// Messages between an agent and the dispatcher on the leader. A session belongs to one leader's
// term. A new leader opens new sessions; the session number identifies late messages from old ones.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/address.h"
#include "core/model/host_path.h"
#include "core/model/node.h"
#include "core/model/task.h"
#include "core/model/volume_copy.h"
#include "core/wire/network.h"

namespace es::wire {

// Agent to manager: opens a session. Also sent when the description changes.
struct Register {
  NodeDescription description;
  SocketAddress address;
  uint64_t incarnation = 0;  // drawn at random at each start of the daemon
  uint64_t starts = 0;       // including this one; see gossip::Options::start
  uint32_t feature_level = 0;
  bool is_shutting_down = false;  // the node counts as down until it registers without this
  uint64_t lost_raft_id = 0;      // asks for a new one; see Membership::lost_raft_id

  static constexpr auto kFields = field_list(
      field(1, "Description", &Register::description), field(2, "Address", &Register::address),
      field(3, "Incarnation", &Register::incarnation), field(4, "Starts", &Register::starts),
      field(5, "FeatureLevel", &Register::feature_level),
      field(6, "ShuttingDown", &Register::is_shutting_down),
      field(7, "LostRaftID", &Register::lost_raft_id));
};

// Bounds what each node is told about each manager. A board has two or three.
constexpr size_t kMaxManagerIps = 8;

struct ManagerAddress {
  NodeId node;
  uint64_t raft_id = 0;
  SocketAddress address;
  // The IPv4 addresses of its interfaces, the advertised one first. Empty if it has only that one,
  // or advertises the address of another machine, and outside the leader's list of managers.
  std::vector<std::string> ips = {};

  static constexpr auto kFields = field_list(
      field(1, "Node", &ManagerAddress::node), field(2, "RaftID", &ManagerAddress::raft_id),
      field(3, "Address", &ManagerAddress::address), field(4, "IPs", &ManagerAddress::ips));
  bool operator==(const ManagerAddress&) const = default;
};

// A node's state depends on two signals, gossip and its session. This is the missing one
// (core/node/leader/node_liveness.h).
enum class NodeStatusReason : uint8_t {
  kNone = 0,
  kGossipSilent = 1,
  kSessionSilent = 2,
  kConnectionStalled = 3,  // the session is silent, and connections make no progress
};

// The status of a node, according to the leader.
struct NodeStatus {
  NodeId node;
  NodeState state = NodeState::kUnknown;
  NodeStatusReason reason = NodeStatusReason::kNone;

  static constexpr auto kFields =
      field_list(field(1, "Node", &NodeStatus::node), field(2, "State", &NodeStatus::state),
                 field(3, "Doubt", &NodeStatus::reason));
  bool operator==(const NodeStatus&) const = default;
};

// Leader to agent: the session is open; also sent again when a field changes.
struct SessionInfo {
  uint64_t session = 0;
  std::vector<ManagerAddress> managers;
  std::vector<std::string> gossip_keys;
  // The role that the node must have. If its certificate has another one, the node renews it.
  NodeRole role = NodeRole::kWorker;
  uint64_t raft_id = 0;  // of this node, if it is or becomes a manager
  WallTime time_floor;
  std::vector<NodeStatus> node_statuses;  // only for managers, whose API shows them
  // The incarnation of the receiver, in case two boards have the same identity; 0: unknown.
  uint64_t incarnation = 0;
  // All nodes whose certificates are no longer valid (core/model/removed_nodes.h)
  std::vector<NodeId> removed_nodes;
  // Identifies the current trust bundle. A node that has another one renews its certificate; 0: the
  // CA has never changed.
  uint64_t trust_bundle_hash = 0;
  // Nodes of which the leader has heard nothing, neither by gossip nor on a session. Their tasks
  // may still count as running, because they have time to boot, but should get no traffic.
  std::vector<NodeId> absent_nodes = {};
  std::string floating_address = {};  // the cluster's label
  uint32_t feature_level = 0;         // the cluster's
  SignedKeyList key_list = {};        // the cluster's
  uint32_t hash = 0;                  // of all this, except the time floor

  static constexpr auto kFields = field_list(
      field(1, "Session", &SessionInfo::session), field(2, "Managers", &SessionInfo::managers),
      field(3, "GossipKeys", &SessionInfo::gossip_keys), field(4, "Role", &SessionInfo::role),
      field(5, "RaftID", &SessionInfo::raft_id), field(6, "TimeFloor", &SessionInfo::time_floor),
      field(7, "RemovedNodes", &SessionInfo::removed_nodes),
      field(21, "Beliefs", &SessionInfo::node_statuses),
      field(22, "Incarnation", &SessionInfo::incarnation),
      field(23, "TrustMark", &SessionInfo::trust_bundle_hash),
      field(24, "AbsentNodes", &SessionInfo::absent_nodes),
      field(25, "FloatingAddr", &SessionInfo::floating_address),
      field(26, "FeatureLevel", &SessionInfo::feature_level), field(27, "Hash", &SessionInfo::hash),
      field(28, "KeyList", &SessionInfo::key_list));
};

// A volume that the node must rename to `new_name` as soon as no container uses it.
struct AbandonedVolume {
  std::string name;
  std::string new_name;
  VolumeMirrorId demoted_to = {};  // if it was handed over, it becomes this mirror instead
  SetAside set_aside = {};         // for its record
  // Set for a PendingDemotion: the node only compares the volume with it, and waits for the leader.
  std::string digest = {};

  static constexpr auto kFields = field_list(field(1, "Name", &AbandonedVolume::name),
                                             field(2, "NewName", &AbandonedVolume::new_name),
                                             field(3, "DemotedTo", &AbandonedVolume::demoted_to),
                                             field(4, "Digest", &AbandonedVolume::digest),
                                             field(10, "SetAside", &AbandonedVolume::set_aside));
  bool operator==(const AbandonedVolume&) const = default;
};

// A mirror that the node must keep up to date from one of its volumes.
struct OutgoingMirror {
  VolumeMirrorId id;
  NodeId to;
  std::string name;
  WallTime created_at;  // no other volume with this name may overwrite the mirror
  MirrorSettings settings = {};
  std::optional<VolumeMove> move = {};  // if it is the target of a move
  std::string group = {};               // as in VolumeCopy

  static constexpr auto kFields = field_list(
      field(1, "ID", &OutgoingMirror::id), field(2, "To", &OutgoingMirror::to),
      field(3, "Name", &OutgoingMirror::name), field(4, "CreatedAt", &OutgoingMirror::created_at),
      field(5, "Settings", &OutgoingMirror::settings), field(6, "Move", &OutgoingMirror::move),
      field(7, "Group", &OutgoingMirror::group));
  bool operator==(const OutgoingMirror&) const = default;
};

// A mirror on the node's disk. It either follows `from`, is discarded, or is promoted.
struct IncomingMirror {
  VolumeMirrorId id;
  NodeId from;
  std::string name;
  bool is_discarded = false;
  std::optional<WallTime> promoted_at = {};  // the time of creation of the new volume
  uint64_t armed_epoch = 0;      // of a failover to it that is armed, or was at the promotion
  MirrorSettings settings = {};  // only with `armed_epoch`

  static constexpr auto kFields = field_list(
      field(1, "ID", &IncomingMirror::id), field(2, "From", &IncomingMirror::from),
      field(3, "Name", &IncomingMirror::name), field(4, "Discarded", &IncomingMirror::is_discarded),
      field(5, "PromotedAt", &IncomingMirror::promoted_at),
      field(6, "ArmedEpoch", &IncomingMirror::armed_epoch),
      field(7, "Settings", &IncomingMirror::settings));
  bool operator==(const IncomingMirror&) const = default;
};

// To the owner of a volume whose failover has ever been armed; see VolumeFailover.
struct LeaseAssignment {
  std::string name;
  WallTime created_at;
  uint64_t epoch = 0;
  VolumeMirrorId mirror = {};  // empty: the failover is off
  NodeId node = {};            // of the mirror
  Duration max_age = {};
  bool is_armed = false;

  static constexpr auto kFields = field_list(
      field(1, "Name", &LeaseAssignment::name), field(2, "CreatedAt", &LeaseAssignment::created_at),
      field(3, "Epoch", &LeaseAssignment::epoch), field(4, "Mirror", &LeaseAssignment::mirror),
      field(5, "Node", &LeaseAssignment::node), field(6, "MaxAge", &LeaseAssignment::max_age),
      field(7, "Armed", &LeaseAssignment::is_armed));
  bool operator==(const LeaseAssignment&) const = default;
};

// What the leader knows of the record of one of the node's volumes; see completed_by().
struct KnownRecord {
  std::string name;
  WallTime created_at;
  CopyRecord record;

  static constexpr auto kFields = field_list(field(1, "Name", &KnownRecord::name),
                                             field(2, "CreatedAt", &KnownRecord::created_at),
                                             field(3, "Record", &KnownRecord::record));
  bool operator==(const KnownRecord&) const = default;
};

// All that a node must do with volumes. It is one value, because a move ends with changes in several
// of these lists. A mirror that is in none of them has lost its volume.
struct VolumeAssignments {
  std::vector<AbandonedVolume> volumes;
  std::vector<OutgoingMirror> outgoing = {};
  std::vector<IncomingMirror> incoming = {};
  std::vector<std::string> paths = {};        // to examine: the bind sources of all services
  std::vector<std::string> bound_paths = {};  // those that have held data on this node
  std::vector<LeaseAssignment> leases = {};
  Labels replacements = {};               // VolumeCopy::replacement, by the name of the volume
  Labels discarded = {};                  // the volumes to delete, each with its reason for the log
  std::vector<KnownRecord> records = {};  // of the volumes that lack one, or have mirror settings
  Labels named = {};  // for each volume of this node that a service names, that service
  // No other node could replace the task of these services, so it may outlive this node's daemon
  // although it writes to shared storage.
  std::vector<ServiceId> irreplaceable = {};

  static constexpr auto kFields =
      field_list(field(1, "Volumes", &VolumeAssignments::volumes),
                 field(2, "Outgoing", &VolumeAssignments::outgoing),
                 field(3, "Incoming", &VolumeAssignments::incoming),
                 field(4, "Paths", &VolumeAssignments::paths),
                 field(5, "BoundPaths", &VolumeAssignments::bound_paths),
                 field(6, "Leases", &VolumeAssignments::leases),
                 field(7, "Replacements", &VolumeAssignments::replacements),
                 field(20, "Discarded", &VolumeAssignments::discarded),
                 field(21, "Records", &VolumeAssignments::records),
                 field(22, "Named", &VolumeAssignments::named),
                 field(23, "Irreplaceable", &VolumeAssignments::irreplaceable));
  bool operator==(const VolumeAssignments&) const = default;
};

// The paths and CDI names of the devices that services use, sorted; at most kMaxDeviceNames.
struct DeviceNames {
  std::vector<std::string> names;

  static constexpr auto kFields = field_list(field(1, "Names", &DeviceNames::names));
  bool operator==(const DeviceNames&) const = default;
};

// Leader to agent: what the node must run, and whom its tasks can reach. The first set of a session
// is complete and replaces everything before it. It can consist of several messages; all except the
// last one have `more`. If something changes meanwhile, a later one of them says so: the last
// version of a task counts, and `removed` also removes tasks from this set. All messages after the
// set contain changes. Ended tasks come without their large parts.
struct Assignments {
  uint64_t session = 0;
  uint64_t sequence = 0;  // from 1 without a gap; after a gap, the agent registers again
  bool complete = false;
  bool more = false;  // the complete set continues in the next message
  std::vector<Task> put;
  std::vector<TaskId> removed;
  std::vector<NetworkState> network_state = {};
  std::vector<NetworkStateId> removed_network_state = {};
  // The secrets and configs of its tasks that have not ended. They come before the tasks, without
  // labels.
  std::vector<StoredFile> files = {};
  std::vector<FileId> removed_files = {};
  // Replaces the earlier list. Set in the first message of a session, and after a change.
  std::optional<VolumeAssignments> volumes = {};
  std::optional<ImageRetention> images = {};  // sent when it changes, like `volumes`
  std::optional<DeviceNames> devices = {};    // sent when it changes, like `volumes`

  static constexpr auto kFields = field_list(
      field(1, "Session", &Assignments::session), field(2, "Sequence", &Assignments::sequence),
      field(3, "Complete", &Assignments::complete), field(4, "Put", &Assignments::put),
      field(5, "Removed", &Assignments::removed), field(6, "More", &Assignments::more),
      field(7, "Facts", &Assignments::network_state),
      field(8, "RemovedFacts", &Assignments::removed_network_state),
      field(9, "Files", &Assignments::files),
      field(10, "RemovedFiles", &Assignments::removed_files),
      field(11, "Volumes", &Assignments::volumes), field(12, "Images", &Assignments::images),
      field(15, "Devices", &Assignments::devices));
};

// Agent to leader: all assignments of the session up to this one have arrived; 0: the agent knows
// of the session and is ready for the first. The leader limits how much it sends without an
// acknowledgement.
struct AssignmentsAck {
  uint64_t session = 0;
  uint64_t sequence = 0;

  static constexpr auto kFields = field_list(field(1, "Session", &AssignmentsAck::session),
                                             field(2, "Sequence", &AssignmentsAck::sequence));
  bool operator==(const AssignmentsAck&) const = default;
};

// Each change in a network goes to all its nodes. To save one message per node and change, they
// delay the acknowledgement of network state until their next SessionCheck, up to this size in
// total. Must be far below the dispatcher's window, or the session would stall.
constexpr size_t kMaxDelayedAckBytes = 4 << 10;

struct TaskObservation {
  TaskId task;
  TaskStatus status;

  static constexpr auto kFields = field_list(field(1, "Task", &TaskObservation::task),
                                             field(2, "Status", &TaskObservation::status));
  bool operator==(const TaskObservation&) const = default;
};

// From the owner of a volume: its move has caught up, or with `error`, has failed for good.
struct MoveReport {
  VolumeMoveId move;
  std::string name;
  std::string error = {};  // at most kMaxPassErrorBytes

  static constexpr auto kFields =
      field_list(field(1, "Move", &MoveReport::move), field(2, "Name", &MoveReport::name),
                 field(3, "Error", &MoveReport::error));
  bool operator==(const MoveReport&) const = default;
};

struct FindingsReport {
  VolumeMirrorId mirror;
  PassFindings findings;

  static constexpr auto kFields = field_list(field(1, "Mirror", &FindingsReport::mirror),
                                             field(2, "Findings", &FindingsReport::findings));
  bool operator==(const FindingsReport&) const = default;
};

// From the owner of a volume: it makes no pass to this mirror, because the volume's tasks have not run
// well since a power cut (core/node/fencing/mirror_hold.h).
struct HoldReport {
  VolumeMirrorId mirror;
  bool is_expired = false;  // The mirror must be set aside, so that a new one can be made.

  static constexpr auto kFields = field_list(field(1, "Mirror", &HoldReport::mirror),
                                             field(2, "Expired", &HoldReport::is_expired));
  bool operator==(const HoldReport&) const = default;
};

// Each list has at most kMaxVolumesPerNode entries.
struct VolumeInventory {
  std::vector<VolumeSummary> volumes;  // all named ones, by name
  std::vector<MirrorSummary> mirrors = {};
  std::vector<MoveReport> moves = {};
  bool has_mirrors = false;  // `mirrors` has all of them; otherwise, they are not known yet
  HostPaths paths = {};
  std::vector<VolumeMirrorId> failing_mirrors = {};  // of this node's volumes
  std::vector<FindingsReport> findings = {};         // the same, once a pass has succeeded
  std::vector<LeaseReport> leases = {};
  std::vector<HoldReport> holds = {};
  // These tasks write to shared storage, and would outlive the daemon; see node::IsolationFence.
  std::vector<TaskId> unfenced_writers = {};
  bool is_disk_low = false;  // The disk of the volumes has no room for a further mirror.

  static constexpr auto kFields = field_list(
      field(1, "Volumes", &VolumeInventory::volumes),
      field(2, "Mirrors", &VolumeInventory::mirrors), field(3, "Moves", &VolumeInventory::moves),
      field(4, "HasMirrors", &VolumeInventory::has_mirrors),
      field(5, "Paths", &VolumeInventory::paths),
      field(6, "FailingMirrors", &VolumeInventory::failing_mirrors),
      field(7, "Findings", &VolumeInventory::findings),
      field(8, "Leases", &VolumeInventory::leases), field(9, "Holds", &VolumeInventory::holds),
      field(10, "UnfencedWriters", &VolumeInventory::unfenced_writers),
      field(11, "DiskLow", &VolumeInventory::is_disk_low));
  bool operator==(const VolumeInventory&) const = default;
};

// The loaded images of a node, and the copies that it keeps; at most kMaxStoredImages.
struct ImageInventory {
  std::vector<StoredImage> images;

  static constexpr auto kFields = field_list(field(1, "Images", &ImageInventory::images));
  bool operator==(const ImageInventory&) const = default;
};

// Agent to leader: the states of tasks. The agent repeats the report until it is acknowledged.
struct StatusReport {
  uint64_t session = 0;
  uint64_t sequence = 0;
  std::vector<TaskObservation> observations;
  std::optional<VolumeInventory> inventory = {};  // once in each session, and after a change
  std::optional<ImageInventory> images = {};      // the same, if a leader has sent a retention
  std::optional<DeviceInventory> devices = {};    // the same, if it has sent DeviceNames

  static constexpr auto kFields = field_list(
      field(1, "Session", &StatusReport::session), field(2, "Sequence", &StatusReport::sequence),
      field(3, "Observations", &StatusReport::observations),
      field(4, "Inventory", &StatusReport::inventory), field(5, "Images", &StatusReport::images),
      field(6, "Devices", &StatusReport::devices));
};

// Leader to agent: the report with this sequence is committed.
struct StatusAck {
  uint64_t session = 0;
  uint64_t sequence = 0;

  static constexpr auto kFields = field_list(field(1, "Session", &StatusAck::session),
                                             field(2, "Sequence", &StatusAck::sequence));
};

// Agent to leader, from time to time: asks whether messages were lost. The transport delivers at
// most once, and only this reveals that the last message was lost.
struct SessionCheck {
  uint64_t session = 0;
  uint64_t report_sequence = 0;      // of the last report sent
  uint64_t assignment_sequence = 0;  // repeats the last AssignmentsAck, which may be lost
  uint32_t info_hash = 0;            // of the last SessionInfo that has arrived
  bool has_disk_error = false;  // its store accepts no writes, so it cannot be part of a quorum

  static constexpr auto kFields =
      field_list(field(1, "Session", &SessionCheck::session),
                 field(2, "ReportSequence", &SessionCheck::report_sequence),
                 field(3, "AssignmentSequence", &SessionCheck::assignment_sequence),
                 field(4, "InfoHash", &SessionCheck::info_hash),
                 field(5, "DiskError", &SessionCheck::has_disk_error));
};

// Leader to agent: which assignments the agent must have by now, and whether its reports have
// arrived. Assignments use another connection, so unacknowledged ones may still be on their way.
struct SessionState {
  uint64_t session = 0;
  // If the agent does not have all assignments up to here, some were lost.
  uint64_t assignment_sequence = 0;
  bool reports_missing = false;  // not all reports up to report_sequence arrived
  // A probe: gossip reports the node dead, so it must send a SessionCheck at once.
  bool check_requested = false;
  // When the next check should come at the latest, so that those of all nodes wake the leader once; 0: any time.
  Duration check_delay = {};

  static constexpr auto kFields =
      field_list(field(1, "Session", &SessionState::session),
                 field(2, "AssignmentSequence", &SessionState::assignment_sequence),
                 field(3, "ReportsMissing", &SessionState::reports_missing),
                 field(4, "CheckRequested", &SessionState::check_requested),
                 field(5, "CheckDelay", &SessionState::check_delay));
};

}  // namespace es::wire
