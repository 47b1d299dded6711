#pragma once
// Allocator: gives nodes, services and tasks their addresses, and services their ports. Each leader
// has its own. It only remembers where it looks next, so that an address that became free is not
// used again soon: other nodes may still have connections to it.

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/state/draft.h"

namespace es::allocator {

class AddressBook;

class Allocator {
 public:
  // Call this on the draft after the scheduler. A task that gets a node also gets its addresses. If
  // a network has none left, the task loses its node again and waits, with this reason. Without a
  // change, a second run writes nothing. `wall` is for people only.
  void run(state::Draft& draft, Prng& prng, WallTime wall);

 private:
  ServiceEndpoint endpoint_for(const state::Draft& draft, AddressBook& book,
                               const Service& service);
  state::Ref<Network> give_addresses(const state::Draft& draft, AddressBook& book,
                                     const state::Ref<Network>& ingress, Task& task);
  std::optional<uint32_t> give_address(const state::Draft& draft, AddressBook& book,
                                       const Network& network);

  bool has_seen_all_ = false;  // also nodes and services that are older than this leader
  std::map<NetworkId, uint32_t> last_given_;
};

}  // namespace es::allocator
