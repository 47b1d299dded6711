#pragma once
// Bundle: writes all files that crun and the shim need for a container to the task's directory.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/ports/runtime.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/runtime/oci_config.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "platform/linux/runtime/runtime_options.h"
#include "platform/linux/runtime/seccomp_cache.h"
#include "platform/linux/runtime/task_directory.h"
#include "platform/linux/runtime/task_records.h"

namespace es::runtime {

// Settings and host info that are the same for all containers.
struct BundleContext {
  const RuntimeOptions& options;
  const cgroup::Tree& cgroups;
  OciRuntime oci_runtime;
  BundleInfo host_info;  // without the members that depend on the task
  uint64_t bounding_capabilities = 0;
  SeccompCache seccomp_cache;
};

// Docker's defaults, with which all users can listen at low ports and ping. Leaves out those that
// this kernel would refuse. `proc`: where procfs is mounted.
Labels default_network_sysctls(const std::string& proc);

// Reads the host info. The context keeps references to `options` and `cgroups`.
BundleContext make_bundle_context(const RuntimeOptions& options, const cgroup::Tree& cgroups,
                                  const OciRuntime& oci_runtime);

struct Bundle {
  std::vector<std::string> capabilities;  // of the container
  std::vector<BindSource> bind_sources;
};

// Creates the directory and writes the bundle. `network_namespace`: a file; empty: see
// config.network. `read_only_files`: see BundleInfo. Errors: kInvalid if the container asks for something that it cannot get,
// kConflict, kIo.
Result<Bundle> write_bundle(const BundleContext& context, const TaskDirectory& directory,
                            const ports::ContainerConfig& config, const StopRecord& stop,
                            std::string network_namespace,
                            std::vector<std::string> read_only_files = {});

// Returns the command line of the shim that monitors this container.
std::vector<std::string> shim_command(const BundleContext& context, const TaskDirectory& directory,
                                      const ports::ContainerConfig& config, const Bundle& bundle);
// Returns the command line of the shim that runs one probe of the container's health check.
// `timeout` is clamped to 1 ms..24 h. Like the next function, it uses the OCI runtime that has
// created the container.
std::vector<std::string> probe_command(const BundleContext& context, const TaskDirectory& directory,
                                       Duration timeout);

// Returns the command line of the shim that runs a `docker exec` command, whose process.json is in
// `exec_path`. The last argument names the container.
std::vector<std::string> client_exec_command(const BundleContext& context,
                                             const TaskDirectory& directory,
                                             const std::string& exec_path);

}  // namespace es::runtime
