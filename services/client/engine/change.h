#pragma once
// Changes an object with optimistic locking: reads it, edits its specification, and writes it with
// its version.

#include <functional>
#include <string>

#include "core/base/result.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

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

// Updates the cluster's specification. `edit` may be empty. `rotation` is a query parameter to set
// to true, such as "rotateWorkerToken", or empty. Errors: those of update_object().
Status update_cluster(EngineClient& engine, const EditObject& edit, const std::string& rotation);

}  // namespace es::client
