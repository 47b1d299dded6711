#pragma once
// ClusterLink: the view of the cluster, and the transport, that image distribution needs.

#include <optional>

#include "core/driver/envelope.h"
#include "core/state/tables.h"

namespace es::daemon::distribution {

class ClusterLink {
 public:
  virtual ~ClusterLink() = default;

  virtual std::optional<NodeId> leader() const = 0;
  virtual const state::Tables* tables() const = 0;  // null on a worker
  virtual bool is_down(NodeId node) const = 0;
  // `to` may be this node; the message arrives in a later turn. `address`: empty for the leader,
  // and for a reply. Errors: those of Transport::send.
  virtual Status send(NodeId to, const driver::Envelope& envelope,
                      const SocketAddress& address) = 0;
};

}  // namespace es::daemon::distribution
