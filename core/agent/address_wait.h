#pragma once
// The floating address, as a followed task in the host's network needs it. A server such as coturn listens
// only at the addresses that its board has when it starts, so the task waits for the address
// (docs/internals/design/networks.md#floating-address).

#include <cstdint>

#include "core/base/time.h"

namespace es::agent {

struct LocalTask;

// This exceeds the time in which a board takes the address from one that has won it after a power cut.
constexpr Duration kMaxAddressWait = seconds(15);

// What the election of the address knows.
struct FloatingView {
  bool is_configured = false;
  uint32_t held_ip = 0;  // 0: this board does not hold the address
  // When another board has last announced that it holds the address for a task of its own.
  Instant claimed_elsewhere_at = kNever;
};

struct AddressWait {
  bool is_waiting = false;  // The address is all that the task still lacks.
  Instant since = kNever;
  bool has_given_up = false;
  uint32_t ip_at_start = 0;  // FloatingView::held_ip when its container was started
  bool is_restarting = false;
};

// Returns true if the prepared task must not start yet.
bool waits_for_address(const FloatingView& view, const LocalTask& local);
// Returns true if the board should get the address for this task, although it does not serve yet.
bool claims_address(const LocalTask& local);
// Returns true if the address has come after the start of the task's container.
bool has_missed_address(const FloatingView& view, const LocalTask& local);
// Ends a wait that is too long, or in vain. Returns when the task should be looked at again.
Instant limit_address_wait(Instant now, const FloatingView& view, LocalTask& local);

}  // namespace es::agent
