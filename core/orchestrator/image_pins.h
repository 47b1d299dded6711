#pragma once
// Pins a service that its deploy has left without a digest to the build that it runs
// (docs/internals/design/images.md#pins).

#include <optional>

#include "core/orchestrator/commands/command.h"
#include "core/wire/readings.h"

namespace es::orchestrator {

// Stores the PinRule of the release's service `index`, if that service exists.
void set_awaited_pin(state::Draft& draft, const StackRelease& release, size_t index);

// Lets the service await a pin, unless its image has a digest.
void await_pin(state::Draft& draft, Service service, PinRule rule);

// Call this when the cluster reaches kSlotVersionLevel. A lower level does not store why a service has no
// digest, so each gets the build that it runs.
void await_missing_pins(state::Draft& draft);

// A service may have been pinned while the lookups of this release were under way. It keeps that pin.
StackRelease with_present_pins(const state::Draft& draft, StackRelease release);

struct RunningBuild {
  PinImage pin;
  // A worker could name any image, so the registry must have this digest before the pin is submitted.
  bool is_from_worker = false;
};

// Returns the build of the service's first task; nothing if no task is known to run one from a registry.
std::optional<RunningBuild> find_running_build(const state::Draft& draft, const Service& service,
                                               const wire::ReadingsByNode& readings);

// Returns the pin that the service should get now, if any.
std::optional<RunningBuild> choose_pin(const state::Draft& draft, const Service& service,
                                       const wire::ReadingsByNode& readings);

Result<CommandResult> pin_image(const PinImage& command, state::Draft& draft);

}  // namespace es::orchestrator
