#pragma once
// Effect: an action that a node requests. Effects are carried out in order. If an action takes
// time, its result comes back as an event.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/agent/effects.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/identity/certificate_policy.h"
#include "core/model/peer_identity.h"
#include "core/node/message.h"
#include "core/orchestrator/commands/command.h"
#include "core/ports/store.h"
#include "core/state/event.h"

namespace es::node {

// May fail silently; a lost connection comes back as PeerLost.
struct SendMessage {
  NodeId to;
  SocketAddress address;  // empty: the last known address
  Message message;
  bool everywhere = false;  // over all connections with the node, not only the best one
};
struct AnswerStranger {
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
// Answered by Persisted.
struct Persist {
  uint64_t id = 0;
  ports::Batch batch;
};
// Check whether a failed disk works again. Answered by StoreReopened.
struct ReopenStore {};
struct AnswerCommand {
  uint64_t request = 0;
  Result<orchestrator::CommandAnswer> outcome;
};
struct AnswerRead {
  uint64_t request = 0;
  Status status;
};
// Answered by CertificateSigned.
struct SignCertificate {
  uint64_t request = 0;
  std::string signing_request;
  PeerIdentity subject;
  identity::CertificateDates dates;
  RootCa root_ca;
};
// Answered by SigningRequestMade.
struct MakeSigningRequest {};
// Present this certificate from now on. It must be readable, and match this node, the key of the
// last signing request, and `role`. Answered by CertificateInstalled.
struct InstallCertificate {
  NodeRole role = NodeRole::kWorker;
  std::string certificate;
  std::vector<std::string> authorities;  // as in CertificateReply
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
// A line for the operator.
struct Log {
  std::string text;
};

// Ask the LAN where the cluster's managers are. Verified managers come back in ManagersFound.
struct SeekManagers {};
// Draw unpredictable bytes for a key. Answered by SecretDrawn.
struct DrawSecret {
  size_t bytes = 0;
};

// Close all connections and accept no new ones.
struct CloseTransport {};

using Effect =
    std::variant<SendMessage, AnswerStranger, SendDatagram, SendSync, Persist, AnswerCommand,
                 AnswerRead, SignCertificate, MakeSigningRequest, InstallCertificate, Disconnect,
                 UseGossipKeys, ForgetCluster, Log, agent::UpdateNetwork, agent::MarkNode,
                 agent::MountImage, agent::GiveUpImage, agent::UnmountImage, agent::StartContainer,
                 agent::StopContainer, agent::RemoveContainer, agent::ProbeContainer,
                 agent::AnnounceHealth, ReopenStore, SeekManagers, DrawSecret, CloseTransport>;

// The results of one step. Its members are defined in effect.cpp, so that the code for this large
// variant is compiled once, and not in every file that includes this header.
struct Effects {
  std::vector<Effect> list;
  // Changes of this manager's tables, for watchers
  std::vector<state::Event> changes;
  // The beliefs about the nodes changed, or the leader, or this node is no longer a manager
  bool beliefs_changed = false;
  Instant wake_at = kNever;  // call step(Tick) then, if no event comes earlier

  Effects();
  ~Effects();
  Effects(const Effects&) = delete;
  Effects& operator=(const Effects&) = delete;

  void add(Effect effect);
};

}  // namespace es::node
