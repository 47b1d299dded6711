#pragma once
// Plans the networks, secrets, configs and volumes of a stack. An error has no location yet.

#include <string>

#include "core/planner/rehearsal.h"

namespace es::planner {

// Errors: kInvalid if the network exists in another form, or is external and missing.
Status plan_network(Rehearsal& rehearsal, const StackNetwork& network, const std::string& stack);

// Errors: kInvalid.
Status plan_file(Rehearsal& rehearsal, const StackFile& file);

// A task creates a missing volume, and would start empty beside its real data. Errors: kPrecondition
// if Docker has the volume; kInvalid if it is external and missing.
Status check_volume_origin(Rehearsal& rehearsal, const StackVolume& volume,
                           const StackRelease& release);

// Errors: kInvalid if a volume of the stack exists with other driver options than `spec` has for it.
Status check_volume_options(const Rehearsal& rehearsal, const ServiceSpec& spec,
                            const std::string& stack);

}  // namespace es::planner
