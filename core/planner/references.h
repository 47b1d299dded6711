#pragma once
// Fits what a client has asked for to the objects and the feature level of the cluster.

#include <cstdint>
#include <string>
#include <string_view>

#include "core/model/network.h"
#include "core/model/service.h"
#include "core/state/draft.h"

namespace es::planner {

// Such a network is the same on every node, and its name is also its ID.
bool is_predefined_network(std::string_view name);

// Replaces the names of networks by their IDs, and adds the IDs of secrets and configs. The leader
// refuses a file that remains without one. Errors: kNotFound, kInvalid.
Status resolve_references(const state::Draft& draft, ServiceSpec& spec);

// Makes `spec` fit a cluster whose managers may not know DefaultEncryption. Returns a warning if the
// network loses its encryption by that, and otherwise an empty text.
std::string drop_default_encryption(uint32_t feature_level, NetworkSpec& spec);

}  // namespace es::planner
