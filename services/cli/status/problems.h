#pragma once
// Decides what is wrong with a cluster. `status` and the dashboard show the result.

#include <string>
#include <vector>

#include "services/json/json_fwd.h"

namespace es::cli {

struct Problem {
  bool is_error = false;  // something does not work; otherwise, it is at risk or on its way
  std::string kind;       // a fixed word for scripts: "node-down"
  std::string object;     // "cluster", "node" or "service"
  std::string name;       // of the node or service
  std::string cause;      // a sentence without a full stop
  std::string command;    // that shows more or repairs it
};

// A pure function of an overview (overview.h). Returns errors first, and among equals the cluster's
// problems before those of nodes and services, because the former often cause the latter.
std::vector<Problem> find_problems(const json::Json& overview);

// Returns the overview with the members Healthy and Problems.
json::Json status_document(json::Json overview, const std::vector<Problem>& problems);

}  // namespace es::cli
