#pragma once
// AddressPool: the addresses that are in use, as if the draft had been applied.

#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "core/model/network.h"
#include "core/state/draft.h"

namespace es::allocator {

// Returns `address` with the settings of its network.
NetworkAddress address_in(const Network& network, uint32_t address);

// Returns true if the draft has taken this static address from the specification of the service.
bool has_given_up(const state::Draft& draft, const Service& service, uint32_t address);

class AddressPool {
 public:
  explicit AddressPool(const state::Draft& draft);

  // Allocates the first free address after `last`, wrapping around to the start of the range.
  // Returns nothing if none is left. The first two addresses of the subnet, the last one and the
  // gateway are never allocated, and neither are those that the network reserves, or that a
  // service or a release under way asks for.
  std::optional<uint32_t> allocate(const Network& network, uint32_t last);
  // Allocates this address. Returns false if it is in use.
  bool take(const Network& network, uint32_t address) {
    return !is_allocated({network.id, address}) && allocated_.insert({network.id, address}).second;
  }

 private:
  using Key = std::pair<NetworkId, uint32_t>;

  bool is_allocated(const Key& address) const;

  const state::Tables& base_;
  std::set<uint32_t> static_;  // Subnets do not overlap, so these need no network.
  std::set<Key> allocated_;    // by the draft
  std::set<Key> released_;     // by the draft
};

}  // namespace es::allocator
