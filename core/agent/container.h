#pragma once
// Builds the configuration of a container from its task and image. The image supplies the settings
// that the specification leaves open, then the node.

#include "core/agent/secret_store.h"
#include "core/base/result.h"
#include "core/model/node.h"
#include "core/model/platform.h"
#include "core/model/task.h"
#include "core/ports/images.h"
#include "core/ports/runtime.h"

namespace es::agent {

// Returns the image with this name if a node of platform `node` can run it. Errors: kNotFound;
// kInvalid if it is for another platform.
Result<ports::Image> find_usable_image(const ports::Images& images, const std::string& reference,
                                       const Platform& node);

// Follows Docker's rules. Command replaces the image's entrypoint and its command; Args replace
// only the command. Variables replace those of the image with the same name. The host name is the
// service's; otherwise, with the node's network, it is the node's; for a task with data that stays,
// "SERVICE-SLOT"; and else the start of the task's id. Placeholders get their values for this task. Errors: kInvalid if there is no command to run,
// or if a placeholder has no value; those of SecretStore::mounts_for().
Result<ports::ContainerConfig> make_container_config(
    const Task& task, const ports::ImageConfig& image, std::string rootfs,
    const NodeDescription& node, const SecretStore& files = {}, bool is_tied_by_path = false);

// Whether the container has anonymous volumes that outlive its task.
bool has_kept_volumes(const Task& task, const ports::ContainerConfig& config);

// The volumes that the task mounts by name, with the values of their placeholders.
std::vector<std::string> named_volumes(const Task& task, const NodeDescription& node);

// Gives the container the content of the task's file images, which are mounted at `roots`.
void add_file_images(const Task& task, const std::vector<std::string>& roots,
                     ports::ContainerConfig& config);

}  // namespace es::agent
