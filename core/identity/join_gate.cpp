#include "core/identity/join_gate.h"

#include <algorithm>
#include <optional>

#include "core/identity/constant_time.h"
#include "core/identity/join_token.h"
#include "core/identity/node_validation.h"
#include "core/identity/packed_address.h"

namespace es::identity {

namespace {

// Attempts count per address, not per network. A board can choose from 2^64 IPv6 addresses, but its
// network is the whole LAN (RFC 4291 §2.5.4), and one unauthenticated peer must not lock out all
// others. More attempts do not help to guess 16 random bytes. A socket that listens to both
// families shows IPv4 peers as ::ffff:a.b.c.d.
std::string key_of(const std::string& remote_ip) {
  constexpr std::string_view kMapped = "::ffff:";
  std::string ip = remote_ip;
  if (ip.starts_with(kMapped) && is_numeric_ip(ip.substr(kMapped.size())))
    ip = ip.substr(kMapped.size());
  const auto packed = pack_address({ip, kControlPort});
  return packed.value_or(std::string());
}

bool matches(const std::string& guess, const std::string& secret) {
  return secret.size() == kSecretBytes && constant_time_equal(guess, secret);
}

// Always compares both secrets. If they are equal, it returns the lower role.
std::optional<NodeRole> role_of(const std::string& guess, const JoinSecrets& secrets) {
  const bool worker = matches(guess, secrets.worker);
  const bool manager = matches(guess, secrets.manager);
  if (worker) return NodeRole::kWorker;
  if (manager) return NodeRole::kManager;
  return std::nullopt;
}

Status check_request(const wire::JoinRequest& request) {
  if (request.signing_request.empty())
    return invalid("the join request has no certificate request");
  if (request.signing_request.size() > JoinGate::kMaxSigningRequestBytes)
    return invalid("the certificate request is larger than " +
                   std::to_string(JoinGate::kMaxSigningRequestBytes) + " bytes");
  ES_CHECK(check_description(request.description));
  if (request.availability > NodeAvailability::kDrain) return invalid("unknown availability");
  return request.address.ip.empty() ? Status() : check_address(request.address);
}

}  // namespace

Result<NodeRole> JoinGate::decide(Instant now, const wire::JoinRequest& request,
                                  const JoinSecrets& secrets) {
  const std::string key = key_of(request.remote_ip);
  const auto known = attempts_.find(key);
  if (known != attempts_.end() && known->second.failures >= kMaxFailures &&
      now < known->second.until) {
    return over_limit("too many wrong tokens from this address; try again in a minute");
  }
  const std::optional<NodeRole> role = role_of(request.secret, secrets);
  if (!role) {
    record_failure(now, key);
    return Error{Errc::kUnauthorized,
                 "the cluster rejected this token, which may have been replaced; run "
                 "`edgeswarm join-token` on a manager to get the current one"};
  }
  ES_CHECK(check_request(request));
  return *role;
}

void JoinGate::record_failure(Instant now, const std::string& key) {
  std::erase_if(attempts_, [&](const auto& entry) { return entry.second.until <= now; });
  if (attempts_.size() == kMaxAddresses && !attempts_.contains(key)) {
    attempts_.erase(std::min_element(
        attempts_.begin(), attempts_.end(),
        [](const auto& a, const auto& b) { return a.second.until < b.second.until; }));
  }
  Attempts& attempts = attempts_[key];
  ++attempts.failures;
  attempts.until = now + kFailureTtl;
}

}  // namespace es::identity
