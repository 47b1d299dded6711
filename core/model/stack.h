#pragma once
// Stack: the objects that have the same value of one label. Clients read the compose files; the
// daemon treats only a stack's secrets, configs and volumes specially
// (docs/internals/design/releases.md#deploys).

#include <string>

#include "core/model/meta.h"

namespace es {

constexpr const char* kStackLabel = "com.docker.stack.namespace";
// Marks an earlier version of a stack's secret or config. The value is the name that it had, and
// that the specifications of its users still have.
constexpr const char* kFormerNameLabel = "edgeswarm.stack.former-name";

// A container label. The replicated services that have the same value run on one node.
constexpr const char* kAffinityLabel = "edgeswarm.affinity";
// A container label. With "true", a task that edgeswarm or a shutdown has stopped starts again,
// whatever its restart policy says.
constexpr const char* kRestartInterruptedLabel = "edgeswarm.restart-interrupted";
// A label of the services of a stack that was deployed with --in-place: "NODE-ID:DIRECTORY".
constexpr const char* kInPlaceLabel = "edgeswarm.stack.in-place";

// A container label of the service that `stack run` creates for one command. The value is the prefix
// of the anonymous volumes that it shares with the original; empty if it has its own.
constexpr const char* kOneOffLabel = "edgeswarm.one-off";

// In front of the command of such a container, this makes its init only wait (services/daemon/shim/init.h).
// The client then starts the command with `exec`, so that it gets all output and the exit code.
constexpr const char* kPauseArgument = "--pause";

// The leader removes such a service if the manager of its client has not renewed it for this long.
constexpr Duration kOneOffTtl = seconds(45);

// Returns the value of a label; empty if it is not set.
inline std::string label_value(const Labels& labels, const char* key) {
  const auto found = labels.find(key);
  return found == labels.end() ? std::string() : found->second;
}

}  // namespace es
