#pragma once
// The rules for the "edgeswarm." labels of a service that involve more than one label.

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Checks the labels of the service, its containers and its volumes. `stored`: the specification
// that `spec` replaces, or null. Errors: kInvalid; kPrecondition if a node on which the tasks could
// run does not know a setting that is new to the service.
Status check_service_labels(const state::Draft& draft, const ServiceSpec& spec,
                            const ServiceSpec* stored);

}  // namespace es::orchestrator
