#pragma once
// /secrets and /configs

#include "core/state/tables.h"
#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Adds the IDs to references that only have names. The leader refuses those that remain without
// one.
void resolve_files(const state::Draft& draft, ServiceSpec& spec);

// Reads the body of a request that creates or updates a file. Errors: kInvalid, kUnsupported.
Result<FileSpec> read_file_spec(const Json& body, FileKind kind);

// Returns the commands that update `file`. In a stack, other content makes a new version. Errors: kInvalid.
Result<std::vector<orchestrator::Command>> file_update(const state::Tables& tables,
                                                       const StoredFile& file, Version version,
                                                       FileSpec spec);

}  // namespace es::daemon::api
