#pragma once
// AddressElection: decides whether this node holds the floating address. See
// docs/internals/design/networks.md#floating-address.
//
// The nodes use only ARP for it, so they need neither a manager nor a quorum. The holder announces
// the address every second. When it falls silent, the others probe for the address, and the best of
// them takes it if nobody answers. Silence may also be a fault of the node's own link, so a node must
// hear some other machine while it probes.

#include <cstdint>
#include <optional>
#include <string>

#include "core/agent/address_wait.h"
#include "core/model/floating_address.h"
#include "core/node/membership/own_standing.h"
#include "core/node/step.h"
#include "core/ports/lan.h"

namespace es::node {

// The holder renews the address and announces it this often.
constexpr Duration kAddressAnnounceInterval = seconds(1);
// The kernel removes an address that is not renewed. Less kAddressAnnounceInterval, this must
// exceed the stall that gossip tolerates.
constexpr Duration kAddressLifetime = seconds(3);
// After the last announcement, the others begin to probe. One lost announcement must not cause it.
constexpr Duration kHolderTimeout = milliseconds(2'300);

// This node's part of the service that the address follows.
struct FollowedService {
  ServiceId id = {};    // empty: the node has no task of it
  bool claims = false;  // A task serves, or needs the address for its start.
};

class AddressElection {
 public:
  // `setting`: the label of the cluster. Gives up the previous address if it has changed; an empty
  // or invalid one ends the election.
  void configure(Step& step, ClusterId cluster, const std::string& setting);
  bool is_configured() const { return address_.ip != 0; }

  void lan_changed(Step& step, const ports::LanLink& link);
  void receive(Step& step, const ArpPacket& packet, bool is_from_gateway);
  void network_state_applied() { standing_.network_state_applied(); }
  // Call this after each event. `priority`: what this node deserves now.
  void advance(Step& step, HolderPriority priority, const FollowedService& followed);
  Instant next_deadline() const { return link_.own_ip == 0 ? kNever : deadline_; }

  // True while clients may send their packets for the address to this node.
  bool carries_traffic() const { return is_assigned() || state_ == State::kDraining; }
  FloatingStatus status(Instant now) const;
  agent::FloatingView view() const {
    return {is_configured(), is_holder() ? address_.ip : 0, claimed_elsewhere_at_};
  }

 private:
  enum class State : uint8_t {
    kBackup,
    kListening,  // probes, but has not heard any other machine yet
    kProbing,
    kTakingOver,  // probes only to find the best successor; the holder still answers
    kAccepting,   // has the address, but clients still send through the previous holder
    kHolding,
    kOutranked,  // still holds the address, and yields unless the other holder's rank drops
    kDraining,   // finishes its connections, and routes new ones to its successor
  };
  // The last packet of another machine that has the address.
  struct Claim {
    uint64_t mac = 0;
    uint32_t own_ip = 0;  // only of a node
    Instant at = kNever;

    bool is_within(Instant now, Duration age) const { return at != kNever && now < at + age; }
  };

  HolderRank probe_rank() const;
  bool is_holder() const { return state_ == State::kHolding || state_ == State::kOutranked; }
  bool is_assigned() const { return state_ == State::kAccepting || is_holder(); }
  bool is_probing() const {
    return state_ == State::kListening || state_ == State::kProbing || state_ == State::kTakingOver;
  }
  bool is_lan_silent() const;
  void send_probe(Step& step) const;
  void on_neighbour_heard(Instant now);
  void on_probe(Step& step, const std::optional<HolderRank>& other);
  void on_announcement(Step& step, uint64_t mac, const HolderRank& other);
  void on_second_holder(Instant now, const HolderRank& other);
  void on_unranked_claim(Step& step, uint64_t mac);
  void set_standing(Instant now, HolderStanding standing);
  void update_source(Step& step);
  void wait(Instant now, Duration delay);
  void begin_probing(Instant now, State state);
  void listen(Step& step);
  void scan_subnet(Step& step, int round) const;
  void probe(Step& step);
  void hold(Step& step);
  void announce(Step& step, Duration next);
  void announce_soon();
  void release(Step& step, const char* reason);
  void drain(Step& step);
  void release_if_expired(Step& step);

  std::string setting_;
  FloatingAddress address_;
  ClusterId cluster_;
  ports::LanLink link_;
  OwnStanding standing_;
  ServiceId followed_;
  ServiceId translated_;  // as in the last SendFromAddress
  State state_ = State::kBackup;
  Instant deadline_ = kNever;  // of the state's next action
  int probes_sent_ = 0;
  Instant renewed_at_;
  Instant held_since_;
  HolderRank announced_;  // in this node's last announcement
  Instant gateway_heard_at_ = kNever;
  Claim holder_;
  Instant holder_heard_since_;  // without a gap, and without a change of the holder
  Instant claimed_elsewhere_at_ = kNever;
  Claim foreign_;
  Instant outranks_holder_since_ = kNever;
  Instant answered_since_ = kNever;  // probes get replies, but no node announces the address
};

}  // namespace es::node
