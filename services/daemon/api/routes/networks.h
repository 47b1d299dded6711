#pragma once
// Networks in requests for services.

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/state/draft.h"
#include "core/state/tables.h"

namespace es::daemon::api {

// Replaces the names of networks by their IDs. Predefined ones keep their name. Errors: kNotFound,
// kInvalid.
Status resolve_networks(const state::Draft& draft, ServiceSpec& spec);

}  // namespace es::daemon::api
