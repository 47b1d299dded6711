#pragma once
// The body of a request that creates or updates a secret or a config.

#include "core/base/result.h"
#include "core/model/stored_file.h"
#include "services/shared/json/json_fwd.h"

namespace es::specs {

constexpr const char* kTemplateDriver = "golang";

// Errors: kInvalid, kUnsupported.
Result<FileSpec> read_file_spec(const json::Json& body, FileKind kind);

// The result has the content, even that of a secret.
json::Json write_file_spec(const FileSpec& spec);

}  // namespace es::specs
