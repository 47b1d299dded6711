#pragma once
// The overview: one document with the nodes, their readings and the services, as far as the daemon
// knows them. docs/guide/monitoring.md lists its members.

#include <optional>
#include <string>

#include "services/cli/client/engine_client.h"

namespace es::cli {

// Has nodes and services sorted by name. If the daemon cannot show the cluster, Scope is "node", and
// the document has only that node and its tasks; on a manager, ClusterError then says why.
// Without a quorum, StaleSeconds has the age of the data.
// `with_tasks`: list the tasks of each node, with their readings. Errors: those of
// EngineClient::get() if the daemon does not answer at all.
Result<Json> fetch_overview(EngineClient& engine, bool with_tasks);

// Replaces the Readings of all nodes. A node that has not answered within `timeout_ms` then has
// none. 0: the daemon's limit. Errors: those of EngineClient::get().
Status fetch_readings(EngineClient& engine, Json& overview, bool with_tasks,
                      int64_t timeout_ms = 0);

// The used part of a node's memory or disk; nothing if it is unknown.
struct Use {
  int64_t used_bytes = 0;
  int64_t total_bytes = 0;  // above 0

  int64_t available_bytes() const { return total_bytes - used_bytes; }
  double ratio() const {
    return static_cast<double>(used_bytes) / static_cast<double>(total_bytes);
  }
};
std::optional<Use> memory_use(const Json& node);
std::optional<Use> disk_use(const Json& node);
// The busy part of a node's processors between two of its readings, from 0 to 1.
std::optional<double> cpu_use(const Json& before, const Json& now);
std::optional<int64_t> temperature_millicelsius(const Json& node);

// 0.314 is "31%".
std::string percent_text(double ratio);

}  // namespace es::cli
