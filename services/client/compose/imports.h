#pragma once
// Resolves `include` and `extends` (Compose specification, "Include" and "Services").

#include <string>
#include <string_view>

#include "services/client/compose/project.h"

namespace es::client::compose {

// Returns the document of one file, with what it includes and extends. Relative paths in it start
// at the project's directory, and stay relative. Errors: kInvalid.
Result<Value> read_with_imports(Project& project, std::string_view text, const std::string& file);

}  // namespace es::client::compose
