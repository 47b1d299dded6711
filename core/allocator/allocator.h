#pragma once
// Allocator (IPAM): allocates the addresses of nodes, services (VIPs) and tasks, and published
// ports (SwarmKit: manager/allocator). Each leader has its own. It only remembers the last address
// of each network, so that a released address is not reused soon: other nodes may still have
// conntrack entries for it.

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/state/draft.h"

namespace es::allocator {

class AddressPool;

// Checks that the service can have the addresses of its label kAddressesLabel. `id` is empty for a
// new service. Errors: kInvalid; kConflict if one is in use.
Status check_static_addresses(const state::Draft& draft, ServiceId id, const ServiceSpec& spec);

class Allocator {
 public:
  // Call this on the draft after the scheduler. A task that gets a node also gets its addresses. If
  // a network has none left, the task loses its node again and waits, with this reason. Without a
  // change, a second run writes nothing. `wall` is only for timestamps.
  void run(state::Draft& draft, Prng& prng, WallTime wall);

 private:
  ServiceEndpoint allocate_endpoint(const state::Draft& draft, AddressPool& pool,
                                    const Service& service);
  state::Ref<Network> allocate_addresses(const state::Draft& draft, AddressPool& pool,
                                         const state::Ref<Network>& ingress, Task& task);
  std::optional<uint32_t> allocate_address(const state::Draft& draft, AddressPool& pool,
                                           const Network& network);

  bool has_scanned_all_ = false;  // the first run also checks existing nodes and services
  std::map<NetworkId, uint32_t> last_allocated_;
};

}  // namespace es::allocator
