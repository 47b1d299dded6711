#pragma once
// The end of a task's output, which usually says why the task has failed.

#include <string>
#include <vector>

#include "core/base/id.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Returns up to 40 printable lines of up to 400 characters; none if the output cannot be read.
std::vector<std::string> last_output_of(EngineClient& engine, TaskId task);

// Returns as many of the last lines as fit into `max_bytes`, each with a line feed.
std::string last_lines_within(const std::vector<std::string>& lines, size_t max_bytes);

}  // namespace es::client
