#pragma once
// The objects of a stack in the cluster. Only a label ties them together.

#include <map>
#include <string>

#include "services/cli/console.h"
#include "services/cli/client/engine.h"

namespace es::cli {

using StackObjects = std::map<std::string, std::string>;  // name -> ID

// `kind`: "service", "secret", "config" or "network". Errors of both: those of the daemon.
Result<StackObjects> objects_in_stack(Engine& engine, const std::string& kind,
                                      const std::string& stack);
// Says what it removes. Goes on after an error, and returns the first one.
Status remove_objects(const Console& console, Engine& engine, const std::string& kind,
                      const StackObjects& objects);

}  // namespace es::cli
