#include "core/node/membership/address_election.h"

#include <algorithm>
#include <utility>

namespace es::node {

namespace {

// How long a holder may be degraded. Nodes notice a common fault, or its end, at different times.
constexpr Duration kPreemptDelay = milliseconds(2'500);
// Announcements on request keep this distance. Below the time that a takeover probes.
constexpr Duration kMinAnnounceInterval = milliseconds(100);
constexpr Duration kTakeoverProbeInterval = milliseconds(60);
// How long a holder that shuts down waits for a successor.
constexpr Duration kSuccessorTimeout = seconds(1);
// From the start of a handover to the successor's announcement, which breaks the connections that
// are still open through the previous holder.
constexpr Duration kHandoverTime = milliseconds(500);
// How long the previous holder stays on. Covers the successor's second announcement.
constexpr Duration kAddressDrainTime = seconds(1);
constexpr Duration kSecondAnnounceDelay = milliseconds(400);
// The kernel of a dead daemon answers for kAddressLifetime, and rounds its timer up. Whoever
// answers for longer without an announcement is not a node.
constexpr Duration kMaxUnannouncedTime = kAddressLifetime + seconds(1);
constexpr Duration kForeignProbeInterval = seconds(3);
// How long the holder reports that another host has used the address.
constexpr Duration kConflictReportTime = minutes(1);
// After a stall or a split, the holder needs this time to find its peers again. It is degraded
// meanwhile, but must keep the address.
constexpr Duration kHolderRecoveryTime = seconds(10);
// The frames that a stalled link has kept arrive within this time. Only the last one is current.
constexpr Duration kDelayedFramesTime = milliseconds(100);
// A holder that is cut off must miss the gateway before the others miss it (kHolderTimeout).
constexpr Duration kGatewayTimeout = milliseconds(1'500);
// If no other node misses the holder, it must be silent for this long. The machine that this node
// hears may be on the near side of a stalled link, like a repeater that answers for the gateway.
constexpr Duration kUnconfirmedHolderTimeout = seconds(6);
constexpr Duration kSilentLanProbeInterval = seconds(1);
// A scan covers at most a /24, in this many probe intervals. It ends 6 s after the holder's death.
constexpr uint32_t kScanPrefixBits = 24;
constexpr int kScanRounds = 4;

}  // namespace

void AddressElection::configure(Step& step, ClusterId cluster, const std::string& setting) {
  if (setting == setting_) return;
  const FloatingAddress address = parse_floating_address(setting).value_or(FloatingAddress());
  setting_ = setting;
  if (address.ip == address_.ip) return;
  if (is_assigned()) release(step, "it is no longer configured on this node");
  address_ = address;
  cluster_ = cluster;
  lan_changed(step, {});
  step.out.add(WatchArp{address_.ip});
}

void AddressElection::lan_changed(Step& step, const ports::LanLink& link) {
  if (is_assigned()) release(step, "its interface has changed");
  if (!link.error.empty() && link.error != link_.error)
    step.log("network").warn("cannot hold the floating address", {{"error", link.error}});
  link_ = link;
  followed_ = {};
  update_source(step);
  holder_ = foreign_ = {};
  outranks_holder_since_ = answered_since_ = gateway_heard_at_ = kNever;
  standing_.link_changed();
  wait(step.now, {});
}

HolderRank AddressElection::probe_rank() const {
  // A node that can send, but not receive, must not keep the others waiting for ever.
  return {.standing = is_lan_silent() ? HolderStanding() : standing_.get(),
          .ip = link_.own_ip,
          .is_wireless = link_.is_wireless,
          .is_accepting = state_ == State::kAccepting};
}

bool AddressElection::is_lan_silent() const {
  return state_ == State::kListening && probes_sent_ > kArpProbeCount;
}

void AddressElection::send_probe(Step& step) const {
  step.out.add(BroadcastArp{ranked_probe(cluster_, address_.ip, probe_rank())});
}

void AddressElection::receive(Step& step, const ArpPacket& packet, bool is_from_gateway) {
  if (link_.own_ip == 0) return;
  release_if_expired(step);
  if (is_from_gateway) {
    // A holder that was cut off may have a successor. Its term begins anew once they could meet.
    const bool was_cut_off =
        gateway_heard_at_ == kNever || step.now > gateway_heard_at_ + kHolderTimeout;
    if (was_cut_off) held_since_ = step.now + kHealthyHoldDown;
    gateway_heard_at_ = step.now;
  }
  if (state_ == State::kListening) on_neighbour_heard(step.now);
  const std::optional<HolderRank> other = rank_in(packet, cluster_, address_.ip);
  if (packet.sender_ip == address_.ip && other)
    on_announcement(step, packet.sender_mac, *other);
  else if (packet.sender_ip == address_.ip)
    on_unranked_claim(step, packet.sender_mac);
  else if (packet.is_request && packet.sender_ip == 0 && packet.target_ip == address_.ip)
    on_probe(step, other);
}

// The link may have returned only now, so the probes of earlier intervals do not count.
void AddressElection::on_neighbour_heard(Instant now) {
  if (probes_sent_ > 1) return begin_probing(now, State::kProbing);
  state_ = State::kProbing;
}

// RFC 5227 §2.1.1 makes both of two hosts that probe at once give up. Among nodes, one goes on.
void AddressElection::on_probe(Step& step, const std::optional<HolderRank>& other) {
  const bool both_miss_holder =
      other && !is_assigned() && !holder_.is_within(step.now, kAddressAnnounceInterval * 2);
  if (both_miss_holder) holder_ = {};
  if (is_probing() && (!other || other->is_accepting || other->beats(probe_rank())))
    wait(step.now, kArpProbeInterval * (kArpProbeCount + 1));
  if (!other || !is_assigned()) return;
  const bool is_better =
      is_holder() ? other->standing > standing_.get() : other->beats(probe_rank());
  if (other->is_accepting && is_better) return drain(step);
  if (state_ == State::kHolding && other->standing <= standing_.get()) announce_soon();
}

void AddressElection::on_announcement(Step& step, uint64_t mac, const HolderRank& other) {
  if (holder_.mac != mac || !holder_.is_within(step.now, kHolderTimeout))
    holder_heard_since_ = step.now;
  holder_ = {mac, other.ip, step.now};
  if (other.standing.has_task) claimed_elsewhere_at_ = step.now;
  answered_since_ = kNever;
  if (!is_assigned() || foreign_.mac == mac) foreign_ = {};
  if (is_holder()) return on_second_holder(step.now, other);
  if (state_ == State::kDraining) return;
  const bool outranks = standing_.get() > other.standing;
  // The previous holder has missed the start of the handover, or has recovered.
  if (state_ == State::kAccepting) return outranks ? send_probe(step) : drain(step);
  outranks_holder_since_ = outranks ? earlier(outranks_holder_since_, step.now) : kNever;
  if (!outranks) return wait(step.now, kHolderTimeout);
  const Instant preempt_at =
      std::max(outranks_holder_since_ + kPreemptDelay, holder_heard_since_ + kHolderRecoveryTime);
  const bool is_needed =
      other.standing.priority == HolderPriority::kLeaving || step.now >= preempt_at;
  if (!is_needed) return wait(step.now, kHolderTimeout);
  if (state_ != State::kTakingOver) begin_probing(step.now, State::kTakingOver);
}

// Both holders compare their last announcements, so that exactly one of them yields.
void AddressElection::on_second_holder(Instant now, const HolderRank& other) {
  if (!other.beats(announced_)) {
    state_ = State::kHolding;
    return announce_soon();  // the caches of clients now point to the other node
  }
  if (state_ == State::kHolding) deadline_ = now + kDelayedFramesTime;
  state_ = State::kOutranked;
}

// The packet is from a foreign host, or from the kernel of a node.
void AddressElection::on_unranked_claim(Step& step, uint64_t mac) {
  if (state_ == State::kProbing) {
    answered_since_ = earlier(answered_since_, step.now);
    if (step.now < answered_since_ + kMaxUnannouncedTime) return wait(step.now, kArpProbeInterval);
    wait(step.now, kForeignProbeInterval);
  } else if (state_ != State::kHolding ||
             (mac == holder_.mac && holder_.is_within(step.now, kMaxUnannouncedTime))) {
    return;
  }
  // RFC 5227 §2.4 (c): the holder keeps the address. Its next announcement is the defence, so two
  // hosts that both defend cannot flood the LAN.
  if (!foreign_.is_within(step.now, kConflictReportTime)) {
    step.log("network").warn("another host uses the floating address",
                             {{"address", setting_}, {"mac", mac_text(mac)}});
  }
  foreign_ = {mac, 0, step.now};
}

void AddressElection::set_standing(Instant now, HolderStanding standing) {
  if (!standing_.update(now, standing)) return;
  if (state_ == State::kHolding) announce_soon();
  if (is_probing() && standing_.is_leaving()) wait(now, kHolderTimeout);
}

// A node that shuts down goes on until its tasks have stopped. One datagram from its own address would turn
// a client to a board that is about to be off.
void AddressElection::update_source(Step& step) {
  const bool goes_on = standing_.is_leaving() && !translated_.empty();
  const ServiceId wanted = is_holder() || goes_on ? followed_ : ServiceId();
  if (std::exchange(translated_, wanted) != wanted) step.out.add(SendFromAddress{wanted});
}

void AddressElection::advance(Step& step, HolderPriority priority,
                              const FollowedService& followed) {
  if (link_.own_ip == 0) return;
  release_if_expired(step);
  set_standing(step.now, {priority, followed.claims});
  followed_ = followed.id;
  update_source(step);
  if (step.now < deadline_) return;
  const bool is_leaving = standing_.is_leaving();
  switch (state_) {
    case State::kBackup:
      if (is_leaving) return wait(step.now, kHolderTimeout);
      begin_probing(step.now, State::kListening);
      return listen(step);
    case State::kListening:
      return listen(step);
    case State::kProbing:
    case State::kTakingOver:
      return probe(step);
    case State::kAccepting:
      return hold(step);
    case State::kHolding:
      if (!is_leaving) return announce(step, kAddressAnnounceInterval);
      if (step.now < standing_.leaving_since() + kSuccessorTimeout)
        return announce(step, kArpProbeInterval);
      return release(step, "this node shuts down");
    case State::kOutranked:
      return drain(step);
    case State::kDraining:
      return wait(step.now, kHolderTimeout - kAddressDrainTime);
  }
}

// The skew keeps the nodes from probing all at once.
void AddressElection::wait(Instant now, Duration delay) {
  state_ = State::kBackup;
  deadline_ = now + delay + milliseconds(link_.own_ip % 16 * 10);
}

void AddressElection::begin_probing(Instant now, State state) {
  state_ = state;
  probes_sent_ = 0;
  deadline_ = now;
}

// The gateway nearly always answers, so the first request spares the other neighbours.
void AddressElection::listen(Step& step) {
  step.out.add(
      AskNeighbours{probes_sent_ == 0 ? ports::Neighbours::kGateway : ports::Neighbours::kAll});
  const int scan_round = probes_sent_ - kArpProbeCount;
  if (scan_round < kScanRounds) ++probes_sent_;
  send_probe(step);
  if (scan_round >= 0 && scan_round < kScanRounds) scan_subnet(step, scan_round);
  deadline_ = step.now + (is_lan_silent() ? kSilentLanProbeInterval : kArpProbeInterval);
}

// Without a router, the only other machine may be a client that this node has never met. That sends
// to the dead holder for half a minute before it asks for the address again.
void AddressElection::scan_subnet(Step& step, int round) const {
  const Subnet range =
      Subnet::around(address_.ip, std::max(address_.subnet.prefix_bits, kScanPrefixBits));
  for (uint32_t ip = range.address + 1 + static_cast<uint32_t>(round); ip < range.last();
       ip += kScanRounds) {
    if (ip != address_.ip && ip != link_.own_ip)
      step.out.add(BroadcastArp{{.sender_ip = link_.own_ip, .target_ip = ip}});
  }
}

void AddressElection::probe(Step& step) {
  // Replies of the holder's kernel have shown that the link works, and that its daemon is dead.
  const bool may_be_stalled = state_ == State::kProbing && answered_since_ == kNever &&
                              holder_.is_within(step.now, kUnconfirmedHolderTimeout);
  if (probes_sent_++ < kArpProbeCount || may_be_stalled) {
    deadline_ = step.now + (state_ == State::kProbing ? kArpProbeInterval : kTakeoverProbeInterval);
    step.out.add(AskNeighbours{ports::Neighbours::kGateway});  // for the first announcement
    return send_probe(step);
  }
  if (state_ == State::kProbing) return hold(step);
  // The flag goes in a probe, because an announcement would divert the clients at once.
  state_ = State::kAccepting;
  step.out.add(AssignAddress{kAddressLifetime});
  send_probe(step);
  renewed_at_ = step.now;
  deadline_ = step.now + kHandoverTime;
}

void AddressElection::hold(Step& step) {
  state_ = State::kHolding;
  held_since_ = step.now;
  foreign_ = {};
  outranks_holder_since_ = answered_since_ = kNever;
  step.log("network").info("this node holds the floating address", {{"address", setting_}});
  announce(step, kSecondAnnounceDelay);
}

void AddressElection::announce(Step& step, Duration next) {
  step.out.add(AssignAddress{kAddressLifetime});
  update_source(step);  // before the announcement brings the clients
  announced_ = {.standing = standing_.get(), .ip = link_.own_ip};
  announced_.hears_gateway = step.now >= held_since_ && gateway_heard_at_ != kNever &&
                             step.now < gateway_heard_at_ + kGatewayTimeout;
  announced_.seniority = seniority_after(step.now - held_since_);
  step.out.add(BroadcastArp{ranked_announcement(cluster_, address_.ip, announced_)});
  step.out.add(AskNeighbours{ports::Neighbours::kGateway});
  renewed_at_ = step.now;
  deadline_ = step.now + next;
}

void AddressElection::announce_soon() {
  deadline_ = earlier(deadline_, renewed_at_ + kMinAnnounceInterval);
}

void AddressElection::release(Step& step, const char* reason) {
  step.out.add(AssignAddress{});
  step.log("network").info("this node gives up the floating address",
                           {{"address", ipv4_text(address_.ip)}, {"reason", reason}});
  wait(step.now, kHolderTimeout);
  update_source(step);
}

void AddressElection::drain(Step& step) {
  release(step, "another node has it");
  state_ = State::kDraining;
  deadline_ = step.now + kAddressDrainTime;
}

// After a stall, another node may have the address.
void AddressElection::release_if_expired(Step& step) {
  if (!is_assigned() || step.now < renewed_at_ + kAddressLifetime) return;
  release(step, "the daemon has stalled");
  wait(step.now, {});
}

FloatingStatus AddressElection::status(Instant now) const {
  FloatingStatus status{setting_, {}, link_.error, link_.own_ip != 0};
  if (!setting_.empty() && !is_configured())
    status.error = parse_floating_address(setting_).error().message;
  if (!status.is_on_lan) return status;
  if (is_assigned())
    status.holder_ip = ipv4_text(link_.own_ip);
  else if (holder_.is_within(now, kHolderTimeout))
    status.holder_ip = ipv4_text(holder_.own_ip);
  if (foreign_.is_within(now, kConflictReportTime)) {
    status.error = "the host with the MAC address " + mac_text(foreign_.mac) +
                   " uses it; give that host another address, or choose one outside the range of "
                   "the DHCP server with `swarm update --floating-addr`";
  } else if (is_lan_silent()) {
    status.error =
        "this node hears no other machine on the LAN, and so does not take the floating address; "
        "check its cable, switch or Wi-Fi";
  } else if (status.holder_ip.empty()) {
    status.error = "no node holds the floating address; one should take it within 8 s";
  }
  return status;
}

}  // namespace es::node
