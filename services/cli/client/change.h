#pragma once
// Changes an object with optimistic locking: reads it, edits its specification, and writes it with
// its version.

#include <functional>
#include <string>

#include "services/cli/args/call_options.h"
#include "services/cli/command.h"
#include "services/cli/client/engine.h"

namespace es::cli {

// Edits the object; its /Spec is then sent. Fails if the object cannot be edited in this way.
using EditObject = std::function<Status(Json& object)>;

struct Changed {
  std::string id;
  std::vector<std::string> warnings;
};

// Reads the answer to a create or an update.
Changed changed_of(const Json& answer, std::string id);

// `path` is "/nodes/ID", "/services/NAME" or "/swarm". If the object changes in the meantime, reads
// and edits it again, a few times. `parameters` are added to the query, after the version.
Result<Changed> change_object(
    Engine& engine, const std::string& path, const EditObject& edit,
    const std::vector<std::pair<std::string, std::string>>& parameters = {});

// For a service: prints warnings and `name`, and waits until it has converged unless --detach is
// set.
Status finish_change(Call& call, Engine& engine, const std::string& name, const Changed& changed,
                     const WaitOptions& options);

}  // namespace es::cli
