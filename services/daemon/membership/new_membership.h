#pragma once
// Checks the options of `init` and `join`, and makes what a new membership needs, in memory only.

#include <string>
#include <vector>

#include "core/ports/store.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/membership/joiner.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// What must be saved before the member starts.
struct NewMembership {
  crypto::NodeIdentity identity;
  ports::Batch first_batch;
  std::string unlock_key;  // empty: no lock
};

// Creates a cluster with this node as its only manager: that of the site, if edgeswarm.conf still has
// its secret. Errors: kInvalid; those of reading that file.
Result<NewMembership> create_cluster(const api::InitOptions& options,
                                     const config::Settings& settings,
                                     const NodeDescription& description);

struct RestoredCluster {
  NewMembership membership;
  std::vector<SocketAddress> addresses;  // of the nodes in the backup
};
// Makes this node the only manager of the cluster in options.restored_state. Errors: kInvalid,
// kCorrupt, kUnsupported, kLimit; kPrecondition for an older client; kIo if a port is taken.
Result<RestoredCluster> restore_cluster(const api::InitOptions& options,
                                        const config::Settings& settings,
                                        const NodeDescription& description);

// The arguments of a Joiner.
struct JoinPlan {
  identity::JoinToken token;
  std::vector<SocketAddress> managers;
  wire::JoinRequest request;
  SocketAddress requested_listen;  // for the membership
};
// Errors: kInvalid; kIo if a port is taken.
Result<JoinPlan> plan_join(const api::JoinOptions& options, const config::Settings& settings,
                           const NodeDescription& description);

// Returns the node's address in a forced new cluster; empty: unchanged. `tables`: null on a worker.
// Errors: kPrecondition without the cluster's state, kInvalid.
Result<SocketAddress> check_forced_cluster(const api::InitOptions& options,
                                           const config::Settings& settings,
                                           const state::Tables* tables,
                                           const wire::Membership& self);

// Returns the address that the operator gave to `init` or `join`, or else that of the settings.
inline SocketAddress listen_address(const config::Settings& settings,
                                    const SocketAddress& requested) {
  return requested.empty() ? settings.listen : requested;
}
// `requested`: an address, an interface, or empty, which gives an empty result. Errors: kInvalid.
Result<std::string> data_ip_of(const std::string& requested);

}  // namespace es::daemon
