#pragma once
// Joiner: joins a board to a cluster with only a join token. It tries the managers named on the
// command line, then those of the token, then managers that answer on the LAN. It trusts a manager
// only if the digest of the cluster's authority matches.

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/identity/join_token.h"
#include "core/node/desk.h"
#include "core/wire/join.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/transport/discovery.h"
#include "platform/linux/transport/newcomer_call.h"

namespace es::daemon {

// How long to wait for one manager. A manager always answers, if only to report that its leader did
// not. If the joiner asked another one before that, the cluster could add this board twice.
constexpr Duration kCallPatience = node::kAnswerPatience + seconds(5);

struct Joined {
  wire::Membership membership;
  crypto::NodeIdentity identity;
  std::string unlock_key = {};  // as in JoinReply
};

class Joiner {
 public:
  using Done = std::function<void(Result<Joined>)>;

  // `done` is called once, in a later turn of the loop. It may destroy this object.
  Joiner(loop::Loop& loop, identity::JoinToken token, std::vector<SocketAddress> managers,
         wire::JoinRequest request, Done done);

 private:
  void ask_next();
  void search();
  void answered(const SocketAddress& manager, Result<std::string> answer);
  // Records why this manager could not answer, and asks the next one.
  void failed(const SocketAddress& manager, const std::string& reason);
  void welcome(const wire::JoinReply& reply);
  void give_up();
  void finish(Result<Joined> outcome);

  loop::Loop& loop_;
  identity::JoinToken token_;
  crypto::Digest authority_;
  crypto::PrivateKey key_;
  wire::JoinRequest request_;
  Done done_;
  std::vector<SocketAddress> to_ask_;
  std::set<SocketAddress> asked_;
  std::vector<std::string> tried_;  // address and outcome, for the error message
  std::unique_ptr<transport::NewcomerCall> call_;
  std::unique_ptr<transport::DiscoveryFinder> finder_;
  bool searched_ = false;
  loop::Timer next_;
};

}  // namespace es::daemon
