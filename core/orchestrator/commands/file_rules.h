#pragma once
// The rules for secrets and configs that depend on other objects of the cluster.

#include "core/base/result.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Errors: kConflict if the name is taken, kLimit.
Status check_new_file(const state::Draft& draft, const FileSpec& spec);
// All files of the service exist, and fit into the memory of a task. Errors: kInvalid.
Status check_files(const state::Draft& draft, const ServiceSpec& spec);
// Errors: kInvalid, which names the services that use the file.
Status check_unused(const state::Draft& draft, const StoredFile& file);

}  // namespace es::orchestrator
