#pragma once
// The agent's records in the store: its tasks, the network state, and secrets and configs.

#include "core/agent/agent.h"
#include "core/ports/store.h"

namespace es::node {

std::string task_record_name(TaskId task);

// If `effect` saves or deletes a record, moves that into `batch` and returns true.
bool take_agent_record(agent::Effect& effect, ports::Batch& batch);

// Gives a new agent its records, and the containers that were found. Errors: kCorrupt.
Status restore_agent(agent::Agent& agent, Instant now, WallTime wall, const ports::Loaded& loaded,
                     const std::vector<ports::AdoptedContainer>& containers);

}  // namespace es::node
