#pragma once
// PeerIdentity: the content of a verified node certificate (subject O = cluster, CN = node, OU =
// role, as in Docker Swarm).

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/node.h"

namespace es {

struct PeerIdentity {
  ClusterId cluster;
  NodeId node;
  NodeRole role = NodeRole::kWorker;
  // Start of the certificate's validity; 0: unknown. Not part of the identity, which stays the same
  // when the certificate is renewed.
  WallTime valid_from{};

  static constexpr auto kFields = field_list(
      field(1, "Cluster", &PeerIdentity::cluster), field(2, "Node", &PeerIdentity::node),
      field(3, "Role", &PeerIdentity::role), field(4, "ValidFrom", &PeerIdentity::valid_from));
  bool operator==(const PeerIdentity& other) const {
    return cluster == other.cluster && node == other.node && role == other.role;
  }
};

}  // namespace es
