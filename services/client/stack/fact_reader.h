#pragma once
// Reads the facts of a deploy from the cluster, and from git. It decides nothing. Errors of all
// functions: those of the daemon.

#include <string>

#include "services/client/engine/engine_client.h"
#include "services/client/stack/deploy_facts.h"

namespace es::client {

Result<DeployedServices> deployed_services(EngineClient& engine, const std::string& stack);

// Only a stack that `has_paths` needs more than its services.
Result<DeployFacts> read_facts(EngineClient& engine, const std::string& stack, bool has_paths);

// Adds an answer to each question.
Status answer_questions(EngineClient& engine, const DeployQuestions& questions, DeployFacts& facts);

}  // namespace es::client
