#pragma once
// TaskTarget: a running task that a command enters, on the daemon's node or, through a manager, on
// any other.

#include <string>
#include <vector>

#include "services/client/engine/engine_client.h"

namespace es::client {

struct TaskTarget {
  std::string endpoint;
  std::string id;
  std::string name = {};  // "web.2"; of a global service "agent.pi-1"
  std::string node = {};  // its host name
  bool is_local = true;

  std::string path() const { return "/containers/" + path_escape(id); }
  // Returns a client of the task's node. On another node, it may only send the requests of
  // `purpose`: "inspect", "exec" or "cp".
  EngineClient client(const std::string& purpose) const;
  // Errors: those of EngineClient::request().
  Result<os::FileHandle> connect_to_port(uint16_t port) const;
};

// Returns the running tasks of SERVICE, SERVICE.SLOT, SERVICE.NODE, a container's name or a prefix
// of an ID; at least one, and the best choice first. Errors: kNotFound; kConflict if none runs;
// those of EngineClient::get().
Result<std::vector<TaskTarget>> find_tasks(const std::string& endpoint, const std::string& name);

}  // namespace es::client
