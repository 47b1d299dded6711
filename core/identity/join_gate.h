#pragma once
// JoinGate: decides whether a board without a certificate can join, and in which role. The leader
// owns one for each term, so an election gives an attacker only a few more attempts.

#include <cstddef>
#include <map>
#include <string>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/model/node.h"
#include "core/wire/join.h"

namespace es::identity {

class JoinGate {
 public:
  // After this many wrong secrets from one address, each within kFailureTtl of the previous one,
  // the gate refuses the address for kFailureTtl. This allows a few typing errors; the size of the
  // secret prevents guessing.
  static constexpr int kMaxFailures = 5;
  static constexpr Duration kFailureTtl = minutes(1);
  static constexpr size_t kMaxAddresses = 1'024;  // above it, the oldest is dropped
  // Must stay below the limit for a whole JoinRequest (authorization.cpp).
  static constexpr size_t kMaxSigningRequestBytes = 4'096;

  // Returns the role for the secret. The error for a wrong secret is always the same. It does not
  // reveal whether the secret has a wrong size, or is similar to that of a worker or a manager.
  // Errors: kUnauthorized; kLimit while the address is refused, even with the right secret;
  // kInvalid for an invalid request with the right secret.
  Result<NodeRole> decide(Instant now, const wire::JoinRequest& request,
                          const JoinSecrets& secrets);

  size_t addresses() const { return attempts_.size(); }

 private:
  struct Attempts {
    int failures = 0;
    Instant until;  // then the wrong secrets no longer count
  };

  void record_failure(Instant now, const std::string& key);

  std::map<std::string, Attempts> attempts_;
};

}  // namespace es::identity
