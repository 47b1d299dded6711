#include "core/node/fencing/clone_detector.h"

#include <algorithm>

namespace es::node {

void CloneDetector::set_known(NodeId node, Incarnations incarnations, bool is_follower) {
  const auto [at, is_new] = identities_.try_emplace(node);
  const bool is_blank = is_new || at->second.known == Incarnations{};
  if (is_blank || (is_follower && !conflicts_.contains(node))) at->second.known = incarnations;
}

void CloneDetector::accept(Identity& identity, Instant now, const wire::Register& registration) {
  Incarnations& known = identity.known;
  if (registration.incarnation != known.accepted) {
    known.previous = registration.incarnation == known.previous ? 0 : known.accepted;
    known.accepted = registration.incarnation;
  }
  identity.accepted = registration;
  identity.last_contact = now;
  identity.raft_sender = registration.incarnation;
}

void CloneDetector::fence(Identity& identity, uint64_t incarnation) {
  if (identity.fenced.size() == kMaxFenced) identity.fenced.erase(identity.fenced.begin());
  identity.fenced.push_back(incarnation);
}

CloneDetector::Verdict CloneDetector::on_register(Instant now, NodeId node,
                                                  const wire::Register& registration, Prng& prng) {
  const uint64_t incarnation = registration.incarnation;
  if (incarnation == 0)
    return incarnations_of(node).accepted == 0 ? Verdict::kAdmit : Verdict::kFence;
  if (is_fenced(node, incarnation)) return Verdict::kFence;
  Identity& identity = identities_[node];
  const Incarnations& known = identity.known;
  const auto conflict = conflicts_.find(node);
  if (incarnation == known.accepted) {
    accept(identity, now, registration);
    // It may have been disconnected when it was last challenged.
    if (conflict != conflicts_.end()) conflict->second.next_challenge = now;
    return Verdict::kAdmit;
  }
  if (conflict != conflicts_.end()) {
    // Keep the newest of several claimants: the previous one may be gone.
    if (!conflict->second.is_previous || conflict->second.claimant.incarnation == incarnation)
      conflict->second.claimant = registration;
    return Verdict::kWait;
  }
  const bool is_previous = incarnation == known.previous;
  const bool is_active =
      identity.last_contact && now - *identity.last_contact < kAcceptedIdleTimeout;
  if (!is_previous && (known.accepted == 0 || !is_active)) {
    accept(identity, now, registration);
    return Verdict::kAdmit;
  }
  conflicts_.emplace(node,
                     Conflict{registration, is_previous, prng.next(), now + kConflictTimeout, now});
  return Verdict::kWait;
}

bool CloneDetector::authorize_raft(NodeId node, uint64_t incarnation) {
  if (incarnation == 0) return incarnations_of(node).accepted == 0;
  Identity& identity = identities_[node];
  if (is_fenced(node, incarnation)) return false;
  if (conflicts_.contains(node)) return incarnation == identity.known.accepted;
  if (identity.raft_sender == 0) identity.raft_sender = incarnation;
  return incarnation == identity.raft_sender;
}

void CloneDetector::record_contact(Instant now, NodeId node) {
  const auto at = identities_.find(node);
  if (at != identities_.end() && at->second.known.accepted != 0) at->second.last_contact = now;
}

void CloneDetector::peer_lost(NodeId node) {
  const auto at = identities_.find(node);
  if (at == identities_.end()) return;
  at->second.last_contact.reset();
  at->second.raft_sender = 0;
}

void CloneDetector::forget(NodeId node) {
  identities_.erase(node);
  conflicts_.erase(node);
}

std::optional<CloneDetector::Fenced> CloneDetector::on_reply(Instant now, NodeId node,
                                                             uint64_t nonce, uint64_t incarnation) {
  const auto at = conflicts_.find(node);
  if (at == conflicts_.end() || at->second.nonce != nonce) return std::nullopt;
  Identity& identity = identities_[node];
  const Conflict& conflict = at->second;
  const uint64_t older =
      conflict.is_previous ? conflict.claimant.incarnation : identity.known.accepted;
  // A reply from the newer board itself proves nothing.
  if (incarnation != older) return std::nullopt;
  Fenced clone{node, conflict.claimant, std::nullopt};
  if (conflict.is_previous) {
    clone.registration = identity.accepted;
    clone.registration.incarnation = identity.known.accepted;
    clone.readmitted = conflict.claimant;
    accept(identity, now, conflict.claimant);
  }
  conflicts_.erase(at);
  identity.last_contact = now;
  fence(identity, clone.registration.incarnation);
  return clone;
}

std::vector<CloneDetector::Admitted> CloneDetector::take_admitted(Instant now) {
  std::vector<Admitted> admitted;
  for (auto at = conflicts_.begin(); at != conflicts_.end();) {
    if (now < at->second.deadline) {
      ++at;
      continue;
    }
    const auto [node, conflict] = *at;
    at = conflicts_.erase(at);
    if (conflict.is_previous) continue;  // a late message from a process that is gone
    accept(identities_[node], now, conflict.claimant);
    admitted.push_back({node, conflict.claimant});
  }
  return admitted;
}

std::vector<CloneDetector::Challenge> CloneDetector::take_challenges(Instant now) {
  std::vector<Challenge> challenges;
  for (auto& [node, conflict] : conflicts_) {
    if (now < conflict.next_challenge) continue;
    conflict.next_challenge = now + kChallengeInterval;
    challenges.push_back({node, conflict.nonce});
  }
  return challenges;
}

Instant CloneDetector::next_deadline() const {
  Instant next = kNever;
  for (const auto& [node, conflict] : conflicts_)
    next = earlier(next, earlier(conflict.deadline, conflict.next_challenge));
  return next;
}

bool CloneDetector::is_fenced(NodeId node, uint64_t incarnation) const {
  const auto at = identities_.find(node);
  if (at == identities_.end()) return false;
  const auto& fenced = at->second.fenced;
  return std::find(fenced.begin(), fenced.end(), incarnation) != fenced.end();
}

CloneDetector::Incarnations CloneDetector::incarnations_of(NodeId node) const {
  const auto at = identities_.find(node);
  return at == identities_.end() ? Incarnations{} : at->second.known;
}

uint64_t CloneDetector::start_count(NodeId node) const {
  const auto at = identities_.find(node);
  return at == identities_.end() ? 0 : at->second.accepted.starts;
}

}  // namespace es::node
