#pragma once
// The objects of a stack in the cluster. Only a label ties them together.

#include <map>
#include <string>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

using StackObjects = std::map<std::string, std::string>;  // name -> ID

// Lists the stack's objects of one `kind`: "service", "secret", "config" or "network". Errors:
// those of the daemon.
Result<StackObjects> objects_in_stack(EngineClient& engine, const std::string& kind,
                                      const std::string& stack);
// Removes `objects`, and prints each name. Continues after an error of the daemon, and returns the
// first one.
Status remove_objects(const Console& console, EngineClient& engine, const std::string& kind,
                      const StackObjects& objects);

// Returns the filter that selects the objects of `stack`, for filters_document().
std::string stack_filter(const std::string& stack);

}  // namespace es::client
