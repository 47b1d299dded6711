#pragma once
// --depends-on, which edits the container label kDependsOnLabel (core/model/dependency.h).

#include <string>

#include "services/cli/spec/flag.h"

namespace es::cli {

// `text`: SERVICE[:CONDITION][:optional]; replaces an entry for the same service. Errors: kInvalid.
Status add_dependency(Json& spec, const std::string& text);
// No effect if the service is not a dependency.
Status remove_dependency(Json& spec, const std::string& service);

}  // namespace es::cli
