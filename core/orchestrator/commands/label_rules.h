#pragma once
// The rules for the "edgeswarm." labels of a service that involve more than one label.

#include <set>
#include <string>

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Checks the labels of the service, its containers and its volumes. `stored`: the specification
// that `spec` replaces, or null. Errors: kInvalid; kPrecondition if a node on which the tasks could
// run does not know a setting that is new to the service.
Status check_service_labels(const state::Draft& draft, const ServiceSpec& spec,
                            const ServiceSpec* stored);

// Checks that the floating address would follow no other service beside `spec`. `leaving`: the names of
// the services that a release removes. While a release passes the label on, two services may have it; so
// check_service_labels() does not check this. Errors: kPrecondition.
Status check_only_follower(const state::Draft& draft, const ServiceSpec& spec,
                           const std::set<std::string>& leaving = {});

}  // namespace es::orchestrator
