#include "core/allocator/address_pool.h"

#include <algorithm>
#include <iterator>
#include <type_traits>

#include "core/model/static_address.h"
#include "core/state/addresses.h"

namespace es::allocator {

namespace {

// So many addresses after a static one are allocated last, because owners go on counting from there,
// in ones or in tens, when they add a service.
constexpr uint32_t kSparedAddresses = 16;

bool is_spared(const std::set<uint32_t>& static_addresses, uint32_t address) {
  const auto next = static_addresses.lower_bound(address);
  return next != static_addresses.begin() && address - *std::prev(next) <= kSparedAddresses;
}

}  // namespace

NetworkAddress address_in(const Network& network, uint32_t address) {
  const uint32_t prefix_bits = network.spec.ingress ? 32 : network.subnet.prefix_bits;
  return {network.id,
          address,
          static_cast<uint16_t>(prefix_bits),
          network.spec.internal,
          network.spec.encrypted,
          network.ipv6_prefix};
}

bool has_given_up(const state::Draft& draft, const Service& service, uint32_t address) {
  const state::Ref<Service> before = draft.base().service(service.id);
  return before && has_static_address(before->spec, address) &&
         !has_static_address(service.spec, address);
}

AddressPool::AddressPool(const state::Draft& draft) : base_(draft.base()) {
  const auto reserve = [&](const ServiceSpec& spec) {
    for (const uint32_t address : addresses_in(spec.labels, kAddressesLabel))
      static_.insert(address);
  };
  for (const state::Ref<Service>& service : draft.services()) {
    reserve(service->spec);
    if (service->previous_spec) reserve(*service->previous_spec);  // for a rollback
  }
  for (const state::Ref<StackRelease>& release : draft.all<StackRelease>()) {
    if (is_under_way(release->phase)) std::ranges::for_each(release->services, reserve);
    for (const PrunedService& pruned : release->trial.pruned) reserve(pruned.spec);
  }
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task> || std::is_same_v<T, Node> ||
                  std::is_same_v<T, Service>) {
      if (altered.before)
        state::each_address(*altered.before,
                            [&](const auto& one) { released_.insert({one.network, one.address}); });
      if (altered.after)
        state::each_address(*altered.after, [&](const auto& one) {
          if constexpr (std::is_same_v<T, Service>) {
            if (has_given_up(draft, *altered.after, one.address)) {
              static_.insert(one.address);
              return;
            }
          }
          allocated_.insert({one.network, one.address});
        });
    }
  });
}

bool AddressPool::is_allocated(const Key& address) const {
  if (allocated_.contains(address)) return true;
  const auto used = base_.addresses().find(address.first);
  return used != base_.addresses().end() && used->second.contains(address.second) &&
         !released_.contains(address);
}

std::optional<uint32_t> AddressPool::allocate(const Network& network, uint32_t last) {
  const Subnet range = network.spec.ip_range.value_or(network.subnet);
  const uint32_t first_usable = std::max(range.address, network.subnet.address + 2);
  const uint32_t last_usable = std::min(range.last(), network.subnet.last() - 1);
  if (first_usable > last_usable) return std::nullopt;
  const std::vector<uint32_t> reserved = addresses_in(network.spec.labels, kReservedAddressesLabel);
  const uint32_t count = last_usable - first_usable + 1;
  uint32_t next = last < first_usable || last >= last_usable ? first_usable : last + 1;
  std::optional<uint32_t> chosen;
  for (uint32_t i = 0; i < count; ++i, next = next == last_usable ? first_usable : next + 1) {
    if (next == network.spec.gateway || is_allocated({network.id, next}) ||
        static_.contains(next) || std::ranges::contains(reserved, next))
      continue;
    if (!is_spared(static_, next)) {
      chosen = next;
      break;
    }
    if (!chosen) chosen = next;
  }
  if (chosen) allocated_.insert({network.id, *chosen});
  return chosen;
}

}  // namespace es::allocator
