#pragma once
// Messages with which a follower relays between the leader and a worker that cannot reach it
// (docs/internals/design/networks.md#connections). Each payload is an encoded driver::Envelope.

#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/peer_identity.h"

namespace es::wire {

// Worker or leader to follower: pass this on. It names no sender, because the follower takes the
// sender from the certificate.
struct RelayRequest {
  NodeId to;
  std::string payload;
  bool on_all_connections = false;  // as in node::SendMessage; only from the leader

  static constexpr auto kFields =
      field_list(field(1, "To", &RelayRequest::to), field(2, "Payload", &RelayRequest::payload),
                 field(3, "OnAllConnections", &RelayRequest::on_all_connections));
};

// Follower to leader or worker: a member with this certificate sent the payload.
struct Relayed {
  PeerIdentity from;
  std::string payload;

  static constexpr auto kFields =
      field_list(field(1, "From", &Relayed::from), field(2, "Payload", &Relayed::payload));
};

}  // namespace es::wire
