#pragma once
// Effect: an action that a node requests. Effects are executed in order. If an action takes time,
// its result comes back as an event.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/agent/effects.h"
#include "core/base/id.h"
#include "core/base/log.h"
#include "core/base/result.h"
#include "core/identity/certificate_policy.h"
#include "core/model/arp.h"
#include "core/model/peer_identity.h"
#include "core/node/message.h"
#include "core/orchestrator/commands/command.h"
#include "core/ports/lan.h"
#include "core/ports/store.h"
#include "core/state/event.h"

namespace es::node {

// May fail silently; a lost connection comes back as PeerLost.
struct SendMessage {
  NodeId to;
  SocketAddress address;  // empty: the last known address
  Message message;
  bool on_all_connections = false;  // over all connections with the node, not only the best one
  NodeId relay = {};                // the follower that passes it on; empty: it goes directly
};
// Replies on the connection of an UnauthenticatedMessage.
struct ReplyToJoiner {
  uint64_t connection = 0;
  Message message;
};
struct SendDatagram {
  SocketAddress to;
  std::string bytes;  // not sealed yet
};
struct SendSync {
  SocketAddress to;
  std::string bytes;
};
// Result: Persisted.
struct Persist {
  uint64_t id = 0;
  ports::Batch batch;
};
// Check whether a failed disk works again. Result: StoreReopened.
struct ReopenStore {};
// Ask the device whether it makes progress. Result: DiskChecked.
struct CheckDisk {};
// See ports::Transport::set_extra_timeout().
struct ExtendTimeouts {
  NodeId node;
  Duration by;
};
// The result of a ClientCommand.
struct CompleteCommand {
  uint64_t request = 0;
  Result<orchestrator::CommandResult> outcome;
};
// The result of a ClientRead.
struct CompleteRead {
  uint64_t request = 0;
  Status status;
};
// Result: CertificateSigned.
struct SignCertificate {
  uint64_t request = 0;
  std::string signing_request;
  PeerIdentity subject;
  identity::CertificateDates dates;
  RootCa root_ca;
};
// Result: SigningRequestMade.
struct MakeSigningRequest {};
// Present this certificate from now on. It must be readable, and match this node, the key of the
// last signing request, and `role`. Result: CertificateInstalled.
struct InstallCertificate {
  NodeRole role = NodeRole::kWorker;
  std::string certificate;
  std::vector<std::string> ca_certificates;  // as in CertificateReply
};
// Close all connections with the node, and accept none from it.
struct Disconnect {
  NodeId node;
};
// The first key seals, all keys open.
struct UseGossipKeys {
  std::vector<std::string> keys;
};
// The membership has ended. Delete its data.
struct ForgetCluster {
  std::string reason;
};
// A record for the operator's log. The sink filters by level, and limits the rate.
struct Log {
  LogRecord record;
};

// Ask the LAN where the cluster's managers are. Verified managers come back in ManagersFound.
struct DiscoverManagers {};
// Draw unpredictable bytes for a key. Result: SecretDrawn.
struct DrawSecret {
  size_t bytes = 0;
};

// See ports::Runtime::probe_paths(). Result: PathsProbed.
struct ProbePaths {
  std::vector<NodeId> nodes;
  bool all_have_tunnels = false;
};

// See ports::Lan for these five. Results: LanChanged and ArpReceived.
struct WatchArp {
  uint32_t floating_ip = 0;
};
struct BroadcastArp {
  ArpPacket packet;
};
struct AskNeighbours {
  ports::Neighbours whom = ports::Neighbours::kGateway;
};
struct AssignAddress {
  Duration lifetime;
};
struct SendFromAddress {
  ServiceId service;
};

// See ports::Runtime::fence_volumes(). No result.
struct FenceVolumes {
  ports::VolumeDeadlines deadlines;
};

// Reboot the board in order. It may come again meanwhile. A failure goes into the node's BootReport.
struct RebootBoard {
  uint64_t reboot = 0;  // RollingReboot::id
};

// Close all connections and accept no new ones.
struct CloseTransport {};

using Effect =
    std::variant<SendMessage, ReplyToJoiner, SendDatagram, SendSync, Persist, CompleteCommand,
                 CompleteRead, SignCertificate, MakeSigningRequest, InstallCertificate, Disconnect,
                 UseGossipKeys, ForgetCluster, Log, agent::UpdateNetwork, agent::MarkNode,
                 agent::MountImage, agent::CancelImagePull, agent::UnmountImage,
                 agent::StartContainer, agent::StopContainer, agent::RemoveContainer,
                 agent::ProbeContainer, agent::AnnounceHealth, ReopenStore, DiscoverManagers,
                 DrawSecret, CloseTransport, agent::SetVolumeAside, ProbePaths, agent::RetainImages,
                 agent::CopyImage, WatchArp, BroadcastArp, AskNeighbours, AssignAddress,
                 agent::WatchDevices, agent::KillContainer, agent::MirrorRequest, CheckDisk,
                 ExtendTimeouts, agent::ScanPaths, FenceVolumes, RebootBoard, SendFromAddress>;

// The results of one step. Its members are defined in effect.cpp, so that the code for this large
// variant is compiled once, and not in every file that includes this header.
struct Effects {
  std::vector<Effect> list;
  // Changes of this manager's tables, for watchers
  std::vector<state::Event> changes;
  // The node statuses changed, or the leader, or its key list, or this node is no longer a manager
  bool node_statuses_changed = false;
  Instant wake_at = kNever;  // call step(Tick) then, if no event comes earlier

  Effects();
  ~Effects();
  Effects(const Effects&) = delete;
  Effects& operator=(const Effects&) = delete;

  void add(Effect effect);
};

}  // namespace es::node
