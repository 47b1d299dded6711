#pragma once
// The bind mounts with which a task asks for the API of its node
// (docs/internals/design/operation.md#dockers-socket).

#include <string>

#include "core/model/mount.h"

namespace es {

// Docker's directory of volumes. A task that has the API gets edgeswarm's in its place.
constexpr const char* kDockerVolumesPath = "/var/lib/docker/volumes";

// What the socket of a task allows (docs/internals/design/operation.md#dockers-socket).
enum class ApiAccess : uint8_t { kReadOnly, kFull };

// Returns the normalized path, with /run for /var/run, which is a link to it.
inline std::string without_var_run(const std::string& path) {
  const std::string plain = normalized_path(path);
  return (plain + "/").starts_with("/var/run/") ? plain.substr(4) : plain;
}

// Returns true if the mount binds Docker's socket, or `own_socket`, which is the daemon's. It goes
// by the text of the source, and so does not follow links.
inline bool is_api_mount(const Mount& mount, const std::string& own_socket) {
  if (mount.type != MountType::kBind) return false;
  const std::string source = without_var_run(mount.source);
  return source == "/run/docker.sock" || source == without_var_run(own_socket);
}

}  // namespace es
