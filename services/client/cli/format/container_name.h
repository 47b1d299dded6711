#pragma once
// The name of a container in a table that has no room for IDs.

#include <string>

namespace es::client::cli {

// Returns "web.2" for "web.2.TASK-ID", and "agent" for "agent.NODE-ID.TASK-ID". Commands such as
// `exec` take these names, too. Any other name stays as it is.
inline std::string brief_container_name(std::string name, const std::string& id) {
  if (!name.ends_with("." + id)) return name;
  name.resize(name.size() - id.size() - 1);
  const size_t dot = name.rfind('.');
  if (dot != name.npos && name.size() - dot - 1 == id.size()) name.resize(dot);
  return name;
}

}  // namespace es::client::cli
