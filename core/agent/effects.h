#pragma once
// Effects: the actions that the agent requests. If an action takes time, its result comes back as a
// call of Agent.

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/id.h"
#include "core/base/log.h"
#include "core/model/config_archive.h"
#include "core/model/registry_login.h"
#include "core/ports/images.h"
#include "core/ports/mirrors.h"
#include "core/ports/runtime.h"
#include "core/wire/network.h"

namespace es::agent {

// What a task needs on its node is acquired before its container starts, and released after the
// container is gone (CONTRIBUTING.md#a-need-of-tasks).

// Pull the image and mount a root file system. Result: Agent::prepared.
struct MountImage {
  TaskId task;
  std::string image;
  RegistryLogin login;
  std::vector<FileImage> file_images = {};  // UnmountImage removes their mounts, too
  ports::LayerForm form = ports::LayerForm::kAny;
};
// The task no longer needs its image. MountImage still has a result, but does not wait for the
// pull.
struct CancelImagePull {
  TaskId task;
};
// Unmount the task's root file system, if it is mounted. No result.
struct UnmountImage {
  TaskId task;
};
// See ports::Images::retain(). No result.
struct RetainImages {
  ImageRetention retention;
};
// Fetch an image that no task waits for. CancelImagePull without a task cancels it. Result:
// Agent::image_copied.
struct CopyImage {
  std::string reference;
  Platform platform;
};
// The result of MountImage.
struct Prepared {
  std::string rootfs;
  ports::ImageConfig image;
  std::vector<std::string> file_roots = {};  // where each of MountImage::file_images is mounted
};
// Create and start the container. Result: Agent::container_event.
struct StartContainer {
  ports::ContainerConfig config;
};
// Send the stop signal, and kill the container after its grace period. Result:
// Agent::container_event.
struct StopContainer {
  TaskId task;
};
// Kill a container that is being stopped, before the end of its grace period.
struct KillContainer {
  TaskId task;
};
// Look for these paths and CDI names from now on, besides the classes of devices. At first, the list
// is empty. Result: Agent::set_devices.
struct WatchDevices {
  std::vector<std::string> names;
};
// Examine these paths, which are sorted. Result: Agent::set_paths.
struct ScanPaths {
  std::vector<std::string> paths;
};
// Run the container's health check once. Result: Agent::probed.
struct ProbeContainer {
  TaskId task;
};
// Emit a health event for clients that watch events. No result.
struct AnnounceHealth {
  TaskId task;
  HealthState state;
};
// Delete the container's files. No result.
struct RemoveContainer {
  TaskId task;
};
// Rename an abandoned volume. Result: Agent::set_volumes, if it succeeds.
struct SetVolumeAside {
  std::string name;
  std::string new_name;
  SetAside set_aside;
};

// The functions of ports::Mirrors. Results: see NodeVolumes.
struct MirrorRequest {
  struct Finish {
    VolumeMirrorId mirror;
  };
  struct Cancel {
    VolumeMirrorId mirror;
  };
  using Accept = std::map<VolumeMirrorId, NodeId>;
  std::variant<ports::MirrorPass, Finish, Cancel, Accept, ports::MirrorChange> call;
};

// Write the task's record, or delete it if `record` is empty.
struct SaveTask {
  TaskId task;
  std::optional<std::string> record;
};

// Write the record of one item of network state, or delete it if `record` is empty.
struct SaveNetworkState {
  wire::NetworkStateId id;
  std::optional<std::string> record;
};

// Write the record of a secret or config, or delete it if `record` is empty.
struct SaveFile {
  FileId file;
  std::optional<std::string> record;
};

// Apply changes of the network state to the data plane. No result.
struct UpdateNetwork {
  std::vector<wire::NetworkState> put;  // new or changed
  std::vector<wire::NetworkStateId> removed;
  wire::NetworkStateScope scope = wire::NetworkStateScope::kChanges;
};

// Tell the data plane that a peer is unreachable, or reachable again. No result.
struct MarkNode {
  NodeId node;
  bool is_lost = false;
  bool may_answer = false;  // although it is lost: no probe of its data path has failed
};

using Effect =
    std::variant<UpdateNetwork, MountImage, UnmountImage, StartContainer, StopContainer,
                 RemoveContainer, SaveTask, SaveNetworkState, SaveFile, ProbeContainer,
                 AnnounceHealth, CancelImagePull, LogRecord, SetVolumeAside, RetainImages,
                 CopyImage, WatchDevices, KillContainer, MirrorRequest, ScanPaths>;

}  // namespace es::agent
