#pragma once
// Changes an object with optimistic locking: reads it, edits its specification, and writes it with
// its version.

#include <functional>
#include <string>

#include "core/base/result.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/command.h"
#include "services/json/json_fwd.h"

namespace es::cli {

// Resolves network IDs, which the daemon stores in service specifications, to names.

// Returns the name of a network. Errors: those of the daemon, such as kNotFound.
Result<std::string> network_name(EngineClient& engine, const std::string& name_or_id);

// Replaces the IDs of the networks in the specification of a service by their names. Errors: those
// of the daemon.
Status use_network_names(EngineClient& engine, json::Json& spec);

// Edits the object; its /Spec is then sent. Fails if the object cannot be edited in this way.
using EditObject = std::function<Status(Json& object)>;

struct UpdateResult {
  std::string id;
  std::vector<std::string> warnings;
};

// Extracts the warnings from the response to a create or update request.
UpdateResult parse_update_result(const Json& response, std::string id);

// Prints each warning as one line on standard error.
void print_warnings(const Console& console, const UpdateResult& changed);

// Updates the object at `path`: "/nodes/ID", "/services/NAME" or "/swarm". After a version
// conflict, reads and edits it again, so `edit` may run several times. `parameters` are added to
// the query, after the version. Errors: those of `edit` and of the daemon; kOutOfSequence if all
// attempts conflict.
Result<UpdateResult> update_object(
    EngineClient& engine, const std::string& path, const EditObject& edit,
    const std::vector<std::pair<std::string, std::string>>& parameters = {});

// Ends a command that changed a service: prints the warnings and `name`, and waits for convergence
// unless --detach is set. Errors: those of wait_until_converged().
Status finish_change(Call& call, EngineClient& engine, const std::string& name,
                     const UpdateResult& changed, const WaitOptions& options);

}  // namespace es::cli
