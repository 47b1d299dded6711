#pragma once
// Messages for joining a cluster and for renewing certificates.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/address.h"
#include "core/model/node.h"
#include "core/wire/session.h"

namespace es::wire {

// The only message that an unauthenticated peer can send. Before the peer sends the secret, it
// checks the connection against the CA digest in the token.
struct JoinRequest {
  uint64_t request = 0;
  std::string secret;           // 16 bytes, from the token
  std::string signing_request;  // PKCS #10, DER
  NodeDescription description;
  // Address of the board's control port. Empty IP: the address that the manager sees.
  SocketAddress address;
  NodeAvailability availability = NodeAvailability::kActive;
  // Set by the manager that accepted the connection, for the leader's rate limit.
  std::string remote_ip;
  uint32_t feature_level = 0;
  // The board's incarnation in its first Register; 0: not known yet.
  uint64_t incarnation = 0;
  bool needs_own_name = false;  // if a member has its host name, it wants a refusal, not a suffix

  static constexpr auto kFields = field_list(
      field(1, "Request", &JoinRequest::request), field(2, "Secret", &JoinRequest::secret),
      field(3, "SigningRequest", &JoinRequest::signing_request),
      field(4, "Description", &JoinRequest::description),
      field(5, "Address", &JoinRequest::address),
      field(6, "Availability", &JoinRequest::availability),
      field(7, "RemoteIP", &JoinRequest::remote_ip),
      field(8, "FeatureLevel", &JoinRequest::feature_level),
      field(9, "Incarnation", &JoinRequest::incarnation),
      field(10, "NeedsOwnName", &JoinRequest::needs_own_name));
};

// As Membership::lost_raft_id: whichever Raft ID the leader's tables have for this node.
constexpr uint64_t kAnyRaftId = UINT64_MAX;

// Everything that a new member needs.
struct Membership {
  ClusterId cluster;
  NodeId node;
  NodeRole role = NodeRole::kWorker;
  uint64_t raft_id = 0;  // 0 for a worker
  SocketAddress address;
  std::vector<ManagerAddress> managers;
  std::vector<std::string> gossip_keys;
  WallTime time_floor;
  std::vector<NodeId> removed_nodes;  // as last sent by the leader
  // Nodes that left `managers`. Their certificates may still say "manager".
  std::vector<NodeId> former_managers;
  // Only on the node's own disk: the operator's settings. Empty: the daemon chooses the address
  // itself, and listens where its start options say.
  std::string advertise;
  SocketAddress listen;
  std::string data_path;
  // The Raft ID whose log and vote this node has lost; 0: none. It never uses this ID again, and
  // is a worker until the leader has given it a new one
  // (docs/internals/design/consensus.md#lost-acknowledgements).
  uint64_t lost_raft_id = 0;
  // Only on the node's own disk: its first address in this cluster, to which it returns after a
  // fallback. Empty: the address has never changed.
  std::string initial_ip;
  std::string floating_address = {};  // as last sent by the leader
  WallTime restored_at = {};          // see Cluster::restored_at
  uint32_t feature_level = 0;         // the cluster's, as last sent by the leader; 0: unknown
  // Only on the node's own disk: another board with this identity was first
  // (docs/internals/design/consensus.md#clones).
  bool is_fenced = false;

  static constexpr auto kFields = field_list(
      field(1, "Cluster", &Membership::cluster), field(2, "Node", &Membership::node),
      field(3, "Role", &Membership::role), field(4, "RaftID", &Membership::raft_id),
      field(5, "Address", &Membership::address), field(6, "Managers", &Membership::managers),
      field(7, "GossipKeys", &Membership::gossip_keys),
      field(8, "TimeFloor", &Membership::time_floor),
      field(9, "RemovedNodes", &Membership::removed_nodes),
      field(10, "FormerManagers", &Membership::former_managers),
      field(21, "Advertise", &Membership::advertise), field(22, "Listen", &Membership::listen),
      field(23, "DataPath", &Membership::data_path),
      field(24, "LostRaftID", &Membership::lost_raft_id),
      field(25, "InitialIP", &Membership::initial_ip),
      field(26, "FloatingAddr", &Membership::floating_address),
      field(30, "RestoredAt", &Membership::restored_at),
      field(31, "FeatureLevel", &Membership::feature_level),
      field(35, "Fenced", &Membership::is_fenced));
  bool operator==(const Membership&) const = default;
};

struct JoinReply {
  uint64_t request = 0;
  std::string error;  // one sentence; empty: success
  Membership membership;
  std::string certificate;                         // DER
  std::string ca_certificate;                      // DER
  bool ask_another = false;                        // another manager may accept the same request
  std::vector<std::string> other_ca_certificates;  // DER; during a CA rotation
  // With autolock, for a manager, so that its disk is locked from the start.
  std::string unlock_key;

  static constexpr auto kFields =
      field_list(field(1, "Request", &JoinReply::request), field(2, "Error", &JoinReply::error),
                 field(3, "Membership", &JoinReply::membership),
                 field(4, "Certificate", &JoinReply::certificate),
                 field(5, "CACertificate", &JoinReply::ca_certificate),
                 field(6, "AskAnother", &JoinReply::ask_another),
                 field(7, "OtherAuthorities", &JoinReply::other_ca_certificates),
                 field(8, "UnlockKey", &JoinReply::unlock_key));
};

// A member asks for a certificate with the role that the leader says it has.
struct CertificateRequest {
  std::string signing_request;  // PKCS #10, DER

  static constexpr auto kFields =
      field_list(field(1, "SigningRequest", &CertificateRequest::signing_request));
};

struct CertificateReply {
  NodeRole role = NodeRole::kWorker;
  std::string certificate;                        // DER
  std::vector<std::string> ca_certificates = {};  // the new trust bundle; empty: unchanged

  static constexpr auto kFields =
      field_list(field(1, "Role", &CertificateReply::role),
                 field(2, "Certificate", &CertificateReply::certificate),
                 field(3, "Authorities", &CertificateReply::ca_certificates));
};

}  // namespace es::wire
