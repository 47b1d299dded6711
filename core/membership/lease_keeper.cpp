#include "core/membership/lease_keeper.h"

namespace es::membership {

namespace {

// A DHCP server that works answers within this time.
constexpr Duration kDhcpTimeout = seconds(10);
constexpr int kLeaseProbeCount = 3;
constexpr Duration kLeaseProbeInterval = milliseconds(400);
// A machine that gets the address later need not announce it, so the probes go on.
constexpr Duration kHolderProbeInterval = seconds(5);
constexpr Duration kDelayAfterConflict = seconds(30);
// With a finite DHCP timeout, NetworkManager pauses for 5 minutes. It would take an address that
// appears meanwhile for a manual one, and never ask again, not even after that address has gone.
constexpr Duration kMaxDhcpClientPause = minutes(6);

}  // namespace

LeaseKeeper::Action LeaseKeeper::step(Instant now, const LinkAddresses& link) {
  remember(link);
  const bool lacks_address = link.has_carrier && !link.lease && link.static_ip == 0;
  if (!last_ || !lacks_address) {
    const bool has_routes = state_ == State::kHolding || link.has_kept_address;
    enter(State::kIdle, kNever);
    pause_ends_at_ = now;
    return has_routes ? Action::kRemove : Action::kNone;
  }
  if (link.has_dhcp_client) pause_ends_at_ = now + kMaxDhcpClientPause;
  const bool is_client_paused = !link.has_dhcp_client && now < pause_ends_at_;
  switch (state_) {
    case State::kIdle:
      if (!link.has_kept_address) break;
      // The daemon has restarted, and the address has stayed.
      enter(State::kHolding, now + kHolderProbeInterval);
      return Action::kProbe;
    case State::kWaiting:
      if (now < deadline_) return Action::kNone;
      probe_count_ = 0;
      [[fallthrough]];
    case State::kProbing:
      if (now < deadline_) return Action::kNone;
      if (is_client_paused) break;
      if (probe_count_++ == kLeaseProbeCount) {
        enter(State::kHolding, now + kHolderProbeInterval);
        return Action::kAssign;
      }
      enter(State::kProbing, now + kLeaseProbeInterval);
      return Action::kProbe;
    case State::kHolding:
      if (!link.has_kept_address) break;  // another program has removed it
      if (now < deadline_) return Action::kNone;
      enter(State::kHolding, now + kHolderProbeInterval);
      return Action::kProbe;
    case State::kYielding:
      enter(State::kWaiting, now + kDelayAfterConflict);
      return link.has_kept_address ? Action::kRemove : Action::kNone;
  }
  enter(State::kWaiting, now + kDhcpTimeout);
  return Action::kNone;
}

// The other machine may have a lease, so the address is never defended (RFC 5227 §2.4 (a)).
void LeaseKeeper::on_other_holder(Instant now) {
  if (is_listening()) enter(State::kYielding, now);
}

// If both yielded, they would meet again at each attempt.
void LeaseKeeper::on_other_probe(Instant now, uint64_t other_mac, uint64_t own_mac) {
  if (state_ == State::kProbing && other_mac < own_mac) enter(State::kYielding, now);
}

void LeaseKeeper::remember(const LinkAddresses& link) {
  if (!link.lease) {
    if (last_ && link.static_ip != 0 && link.static_ip != last_->ip) last_.reset();
    return;
  }
  DhcpLease lease = *link.lease;
  // A network manager adds the route after the address, and removes it before.
  if (lease.gateway == 0 && last_ && last_->ip == lease.ip) lease.gateway = last_->gateway;
  last_ = lease;
}

void LeaseKeeper::enter(State state, Instant deadline) {
  state_ = state;
  deadline_ = deadline;
}

}  // namespace es::membership
