#pragma once
// The bind mounts with which a task asks for the API of its node (docs/decisions/0038).

#include <string>

#include "core/model/mount.h"

namespace es {

// Docker's directory of volumes. A task that has the API gets edgeswarm's in its place.
constexpr const char* kDockerVolumesPath = "/var/lib/docker/volumes";

// Returns true if the mount binds Docker's socket, or `own_socket`, which is the daemon's. /var/run
// is a link to /run. Other spellings, and links, are ordinary bind mounts.
inline bool is_api_mount(const Mount& mount, const std::string& own_socket) {
  const auto names = [&](const std::string& path) {
    return mount.source == path || (path.starts_with("/run/") && mount.source == "/var" + path);
  };
  return mount.type == MountType::kBind && (names("/run/docker.sock") || names(own_socket));
}

}  // namespace es
