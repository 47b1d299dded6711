#pragma once
// Event: everything that can happen to a node. The envelope contains the time, which is the only
// way in which core learns it.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/agent/effects.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/peer_identity.h"
#include "core/node/message.h"
#include "core/orchestrator/commands/command.h"
#include "core/ports/lan.h"
#include "core/ports/runtime.h"
#include "core/ports/store.h"

namespace es::node {

// A member sent a message. Its certificate was verified.
struct PeerMessage {
  PeerIdentity from;
  SocketAddress address;  // the sender's address
  Message message;
  NodeId relay = {};  // the follower that passed it on, and verified the certificate; empty: none
};
// A member sent a message that it may not send (LocalNode::authorize). The message was not read.
struct PeerRefused {
  PeerIdentity from;
};
// A peer without a certificate sent a message. Only a JoinRequest is accepted.
struct UnauthenticatedMessage {
  uint64_t connection = 0;  // for ReplyToJoiner
  std::string remote_ip;
  Message message;
};
// The connection to a peer broke. Messages may be lost in both directions.
struct PeerLost {
  NodeId node;
  bool is_stalled = false;  // it accepts connections, but they make no progress
};

// The bulk channel to a peer broke. Messages on it may be lost, but the peer may still be
// reachable.
struct BulkLost {
  NodeId node;
};

// Assignments for this node could not be sent.
struct AssignmentsUnsent {
  NodeId node;
};

// A command for the leader was not sent, so no other node has it. `request`: see CommandRequest.
struct CommandUnsent {
  uint64_t request = 0;
};

struct GossipDatagram {
  SocketAddress from;
  std::string bytes;  // already opened
};
struct GossipSync {
  std::string bytes;
};

// A Persist effect is done. Completions come in order. After kLimit, the node writes the same data
// again; any other error is final until StoreReopened.
struct Persisted {
  uint64_t id = 0;
  Status status;
};

// The result of CheckDisk; see ports::Store::completed_writes().
struct DiskChecked {
  uint64_t completed_writes = 0;
};

// The disk works again and contains this data, or it still fails.
struct StoreReopened {
  Result<ports::Loaded> loaded;
};

// What a task that is being prepared is doing, or what it waits for; for the user.
struct TaskPreparing {
  TaskId task;
  std::string text;
};
struct TaskPrepared {
  TaskId task;
  Result<agent::Prepared> outcome;
};
struct ContainerProbed {
  TaskId task;
  Probe probe;
};
struct ContainerChanged {
  TaskId task;
  ports::ContainerEvent event;
};

// The daemon is about to exit, and its tasks must outlive it. It waits until no failover is armed.
struct DaemonStopping {};
// The operator lets the tasks of the volume run without a lease (`volume unfence`).
struct LeaseWaived {
  std::string volume;
};

// A client is about to stop the task's container, and wants a new task (`docker restart`).
struct RestartRequested {
  TaskId task;
};

// The board lacks memory, disk space or a disk, so this task ends at once. `reason` is for people.
struct EvictionRequested {
  TaskId task;
  std::string reason;
  bool is_for_memory = false;
};

// A client of the local API.
struct ClientCommand {
  uint64_t request = 0;
  orchestrator::Command command;
};
// A client wants to read. The read completes when the local tables contain all writes that were
// acknowledged before.
struct ClientRead {
  uint64_t request = 0;
};

struct CertificateSigned {
  uint64_t request = 0;
  Result<std::string> certificate;  // DER
};
// The result of MakeSigningRequest.
struct SigningRequestMade {
  std::string signing_request;  // DER
};
// The result of InstallCertificate. After an error, the node keeps its old certificate.
struct CertificateInstalled {
  Status status;
};
// Most of the lifetime of the node's certificate has passed.
struct CertificateRenewalDue {};

struct DescriptionChanged {
  NodeDescription description;
};
struct LeaveRequested {};
// Members with a manager's certificate replied at these addresses.
struct ManagersFound {
  std::vector<wire::ManagerAddress> managers;
};
// Other nodes now reach this node's control port at this address.
struct AddressChanged {
  SocketAddress address;
};
// The result of DrawSecret.
struct SecretDrawn {
  std::string secret;
};
// All named volumes of this node, by name. Sent after the start, and after each change.
struct VolumesChanged {
  std::vector<VolumeSummary> volumes;
};

// See ports::Mirrors::Listener for these three.
struct MirrorsChanged {
  std::vector<MirrorSummary> mirrors;
};
struct PassFound {
  wire::FindingsReport report;
};
struct PassChanged {
  VolumeMirrorId mirror;
  std::optional<Status> result;  // not set: it has caught up
};

// All images of this node, the oldest first. Sent after the start, and after each change.
struct ImagesChanged {
  std::vector<StoredImage> images;
};
// The devices of this node. Sent after the start, after each WatchDevices, and after each change.
struct DevicesScanned {
  DeviceScan scan;
};
// The result of ScanPaths.
struct PathsScanned {
  HostPaths paths;
};
// The result of CopyImage. If the image has arrived, ImagesChanged has said so before.
struct ImageCopied {
  Status status;
};

// The interface by which other nodes reach this one has lost its carrier or its address, or has
// both again. A node has a link until it is told otherwise.
struct LinkChanged {
  bool has_link = true;
};

// The board is about to reboot or power off; see LocalNode::is_shut_down(). With `is_requested`
// false, it stays on after all, and the tasks start again.
struct ShutdownChanged {
  bool is_requested = true;
};

// Another program has changed a route, an address or a firewall rule of this machine.
struct HostNetworkChanged {};
// Since the last such event, tasks or clients have sent packets to tasks on other nodes.
struct TunnelUsed {};
// The room on the disk of the volumes has become low, or is enough again.
struct DiskRoomChanged {
  bool is_low = false;
};
// A client wants all data paths probed; see PathMonitor::begin_check().
struct PathCheckRequested {};
// The result of ProbePaths.
struct PathsProbed {
  ProbedPaths paths;
};

// See ports::Lan::Listener for these two.
struct LanChanged {
  ports::LanLink link;
};
struct ArpReceived {
  ArpPacket packet;
  bool is_from_gateway = false;
};

// Time has passed.
struct Tick {};

using EventBody =
    std::variant<PeerMessage, UnauthenticatedMessage, PeerLost, GossipDatagram, GossipSync,
                 TaskPreparing, Persisted, TaskPrepared, ContainerChanged, ClientCommand,
                 ClientRead, CertificateSigned, SigningRequestMade, CertificateRenewalDue,
                 DescriptionChanged, LeaveRequested, Tick, StoreReopened, ManagersFound,
                 AddressChanged, SecretDrawn, CertificateInstalled, PeerRefused, BulkLost,
                 AssignmentsUnsent, CommandUnsent, ContainerProbed, VolumesChanged, LinkChanged,
                 ShutdownChanged, HostNetworkChanged, PathCheckRequested, PathsProbed,
                 RestartRequested, ImagesChanged, ImageCopied, LanChanged, ArpReceived,
                 DevicesScanned, MirrorsChanged, PassChanged, EvictionRequested, DiskChecked,
                 PathsScanned, TunnelUsed, PassFound, DaemonStopping, LeaseWaived, DiskRoomChanged>;

struct Event {
  Instant now;
  WallTime wall;
  EventBody body;
};

}  // namespace es::node
