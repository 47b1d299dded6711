#pragma once
// The specifications of the Container Device Interface (CDI): files in which a vendor says what a
// container needs to use the device "vendor.com/class=name".

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/runtime/devices.h"
#include "services/shared/json/json_fwd.h"

namespace es::daemon::cdi {

// Parses JSON or YAML. All scalars become strings. Errors: kInvalid, with `name` and the line.
Result<json::Json> parse_specification(std::string_view text, const std::string& name);

// Adds the "containerEdits" of a specification, or of one of its devices. Errors: kInvalid, also
// for an edit that is not supported; those of runtime::inspect_device().
Status add_edits(const json::Json& owner, runtime::ContainerEdits& edits);

// Adds the edits of the named devices, from the *.json and *.yaml files in `directories`. A later
// directory takes precedence. Errors: kNotFound; kConflict if two files of one directory define a
// device; those of add_edits().
Status resolve_in(const std::vector<std::string>& directories,
                  const std::vector<std::string>& names, runtime::ContainerEdits& edits);

// A runtime::CdiResolver for /etc/cdi and /var/run/cdi.
Status resolve(const std::vector<std::string>& names, runtime::ContainerEdits& edits);

}  // namespace es::daemon::cdi
