#pragma once
// LeaseKeeper: decides when one link of a member uses its last leased address without a lease
// (docs/internals/design/networks.md#node-addresses). It is no DHCP client: the board's network
// manager goes on asking.

#include <cstdint>
#include <optional>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es::membership {

// What a DHCP server has given to a link. Addresses are numbers, as in core/model/ipv4.h.
struct DhcpLease {
  uint32_t ip = 0;
  uint32_t prefix_bits = 0;
  uint32_t gateway = 0;  // 0: none

  static constexpr auto kFields =
      field_list(field(1, "IP", &DhcpLease::ip), field(2, "PrefixBits", &DhcpLease::prefix_bits),
                 field(3, "Gateway", &DhcpLease::gateway));
  bool operator==(const DhcpLease&) const = default;
};

// What the kernel says about a link. Link-local addresses and the floating one do not count.
struct LinkAddresses {
  bool has_carrier = false;
  std::optional<DhcpLease> lease = {};
  uint32_t static_ip = 0;  // 0: none
  bool has_kept_address = false;
  bool has_dhcp_client = true;  // one that asks for a lease; unused if there is a lease
};

class LeaseKeeper {
 public:
  enum class Action {
    kNone,
    kProbe,   // ask who has the address (RFC 5227 §2.1.1)
    kAssign,  // add the address and its routes, and announce it
    kRemove,  // remove them, but not an address that has become a lease
  };

  // `last`: last_lease() of the daemon before this one.
  explicit LeaseKeeper(std::optional<DhcpLease> last = {}) : last_(last) {}

  // Call it when the link may have changed, and at deadline(). An action that has failed is
  // repeated later.
  Action step(Instant now, const LinkAddresses& link);
  // Another machine has sent an ARP packet from the address.
  void on_other_holder(Instant now);
  // Another machine probes for the address, as a copy of this card does after the same power cut.
  void on_other_probe(Instant now, uint64_t other_mac, uint64_t own_mac);

  Instant deadline() const { return deadline_; }
  // True while the keeper needs the ARP packets about the address of last_lease().
  bool is_listening() const { return state_ == State::kProbing || state_ == State::kHolding; }
  // Must outlast a power cut. Neither a renewal nor a reboot changes it.
  const std::optional<DhcpLease>& last_lease() const { return last_; }

 private:
  enum class State { kIdle, kWaiting, kProbing, kHolding, kYielding };

  void remember(const LinkAddresses& link);
  void enter(State state, Instant deadline);

  std::optional<DhcpLease> last_;
  State state_ = State::kIdle;
  Instant deadline_ = kNever;
  int probe_count_ = 0;    // in kProbing
  Instant pause_ends_at_;  // until then, a DHCP client that has stopped asking may start again
};

}  // namespace es::membership
