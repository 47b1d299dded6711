#pragma once
// The top-level key `jobs` of the Compose specification (docs/guide/run/jobs.md).

#include "core/base/result.h"
#include "services/client/compose/project.h"

namespace es::client::compose {

// Turns each job of the project's document into a service with a job mode and the labels of its
// triggers. Call it when all files are merged. Errors: kInvalid.
Status convert_jobs_to_services(Project& project);

}  // namespace es::client::compose
