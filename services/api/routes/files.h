#pragma once
// /secrets and /configs

#include "core/state/tables.h"

namespace es::api {

// Adds the IDs to references that only have names. The leader refuses those that remain without
// one.
void resolve_files(const state::Tables& tables, ServiceSpec& spec);

}  // namespace es::api
