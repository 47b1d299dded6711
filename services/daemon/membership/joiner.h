#pragma once
// Joiner: joins a board to a cluster with only a join token. It tries the managers named on the
// command line, then those of the token, then managers that it discovers on the LAN. It trusts a
// manager only if the digest of the cluster's CA certificate matches.

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/done.h"
#include "core/identity/join_token.h"
#include "core/node/manager/request_forwarder.h"
#include "core/wire/join.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/transport/discovery.h"
#include "platform/linux/transport/join_call.h"

namespace es::daemon {

// How long to wait for one manager. Must exceed the timeout after which a manager replies without
// its leader: if the joiner tried another manager before that, the cluster could add this board
// twice.
constexpr Duration kJoinRequestTimeout = node::kRequestTimeout + seconds(5);

struct JoinResult {
  wire::Membership membership;
  crypto::NodeIdentity identity;
  std::string unlock_key = {};  // as in JoinReply
};

class Joiner {
 public:
  // `done` is called once, in a later turn of the loop. It may destroy this object. Its errors:
  // kTimeout (no manager was reached), kUnauthorized (refused, or the wrong CA), and those for an
  // invalid certificate.
  Joiner(loop::Loop& loop, const identity::JoinToken& token, std::vector<SocketAddress> managers,
         wire::JoinRequest request, Done<JoinResult> done);

 private:
  void try_next_manager();
  void start_discovery();
  void on_reply(const SocketAddress& manager, Result<std::string> bytes);
  // Records what has failed and why, and tries the next manager.
  void on_failure(const std::string& failure);
  Result<JoinResult> check_reply(const wire::JoinReply& reply) const;
  void fail_unreachable();
  void finish(Result<JoinResult> outcome);

  loop::Loop& loop_;
  crypto::Digest ca_digest_;
  crypto::PrivateKey key_;
  wire::JoinRequest request_;
  Done<JoinResult> done_;
  std::vector<SocketAddress> candidates_;
  std::set<SocketAddress> contacted_;
  std::vector<std::string> failures_;  // address and outcome, for the error message
  std::unique_ptr<transport::JoinCall> call_;
  std::unique_ptr<transport::DiscoveryFinder> finder_;
  bool has_started_discovery_ = false;
  loop::Timer next_timer_;
};

}  // namespace es::daemon
