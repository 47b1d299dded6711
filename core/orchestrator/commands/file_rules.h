#pragma once
// The rules for secrets and configs that depend on other objects of the cluster.

#include "core/base/result.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Checks that a secret or config can be created. Errors: kConflict if the name is taken, kLimit at
// kMaxFilesPerCluster.
Status check_new_file(const state::Draft& draft, const FileSpec& spec);
// Checks that all secrets and configs of the service exist, and fit into kMaxFileBytesPerTask.
// Errors: kInvalid.
Status check_files(const state::Draft& draft, const ServiceSpec& spec);
// Checks that no service needs the file. Errors: kInvalid, which names the services that do.
Status check_unused(const state::Draft& draft, const StoredFile& file);
// Removes the earlier versions of files (kFormerNameLabel) that no service, rollback, release or task
// that may still run needs.
void remove_unused_versions(state::Draft& draft);

}  // namespace es::orchestrator
