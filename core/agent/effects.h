#pragma once
// Effects: the actions that the agent requests. If an action takes time, its result comes back as a
// call of Agent.

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/id.h"
#include "core/model/registry_login.h"
#include "core/ports/images.h"
#include "core/ports/runtime.h"
#include "core/wire/network.h"

namespace es::agent {

// What a task needs on its node is acquired before its container starts, and released after the
// container is gone (docs/checklists/need.md).

// Fetch the image and mount a root file system; answered by Agent::prepared.
struct MountImage {
  TaskId task;
  std::string image;
  RegistryLogin login;
};
// The task no longer needs its image. MountImage is still answered, but without waiting for a
// download.
struct GiveUpImage {
  TaskId task;
};
// No answer, also if nothing is mounted.
struct UnmountImage {
  TaskId task;
};
struct Prepared {
  std::string rootfs;
  ports::ImageConfig image;
};
// Answered by Agent::container_event.
struct StartContainer {
  ports::ContainerConfig config;
};
struct StopContainer {
  TaskId task;
};
// Run its health check once; answered by Agent::probed.
struct ProbeContainer {
  TaskId task;
};
// For clients that watch events; no answer.
struct AnnounceHealth {
  TaskId task;
  HealthState state;
};
// Delete the container's files; no answer.
struct RemoveContainer {
  TaskId task;
};
// Write the task's record, or delete it if `record` is empty.
struct SaveTask {
  TaskId task;
  std::optional<std::string> record;
};

// The same for a fact about networks.
struct SaveFact {
  wire::FactId fact;
  std::optional<std::string> record;
};

// The same for a secret or config.
struct SaveFile {
  FileId file;
  std::optional<std::string> record;
};

// Tell the network of the containers what changed; no answer.
struct UpdateNetwork {
  std::vector<wire::NetworkFact> facts;
  std::vector<wire::FactId> removed;
  wire::FactScope scope = wire::FactScope::kChanges;
};

// This node has lost the other one, or found it again. No answer.
struct MarkNode {
  NodeId node;
  bool is_lost = false;
};

using Effect = std::variant<UpdateNetwork, MountImage, UnmountImage, StartContainer, StopContainer,
                            RemoveContainer, SaveTask, SaveFact, SaveFile, ProbeContainer,
                            AnnounceHealth, GiveUpImage>;

}  // namespace es::agent
