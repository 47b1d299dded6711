#pragma once
// Creates the config.json of an OCI bundle (runtime-spec 1.0.2) for a container, from Docker's
// defaults and the service's settings.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/ports/runtime.h"
#include "platform/linux/runtime/devices.h"
#include "platform/linux/runtime/user_database.h"

namespace es::runtime {

// Information about the host and the task, in addition to the container's own configuration.
struct BundleInfo {
  std::string directory;  // absolute; contains etc/ and docker-init
  std::string machine;    // from uname(2)
  ContainerUser user;
  std::vector<std::string> capabilities;  // resolved, "CAP_…"
  std::string network_namespace;          // path of a prepared one; empty: see config.network
  // Those of /etc/hostname, /etc/hosts and /etc/resolv.conf that are read-only in any case.
  std::vector<std::string> read_only_files;
  ContainerEdits edits;
  std::string cgroup_path;
  bool cgroup_v2 = false;
  // The limits that the machine can enforce. Others are left out, because the runtimes fail if they
  // cannot enforce a limit.
  bool memory_controller = true;
  bool may_swap = false;  // beyond its limit, as far as its settings say
  bool swap_accounting = true;
  bool cpu_controller = true;
  bool pids_controller = true;
  bool seccomp = true;
  std::string seccomp_program;      // compiled, in base64; empty: the OCI runtime compiles it
  bool recursive_read_only = true;  // see has_recursive_read_only()
  int64_t max_default_pids = 4096;
  int64_t default_oom_score_adj = 0;
  std::vector<Ulimit> default_ulimits;
  Labels default_network_sysctls;  // for a network namespace of the container's own
};

// The path of the shim's executable in a container with an init (services/daemon/shim/init.h), the same as
// in Docker.
constexpr const char* kInitPath = "/sbin/docker-init";

// The source of one of the service's bind mounts. Only the shim may access it, because it may be
// on a file server that hangs (services/daemon/shim/bind_sources.h).
struct BindSource {
  std::string path;
  size_t options_offset = 0;    // in config.json: the mount options that depend on the source
  bool may_hold_state = false;  // the container is stateful if this is a writable directory
  // "shared" or "slave" if the source's mount must support that propagation; else empty.
  std::string_view propagation = {};
};

struct OciConfig {
  std::string json;
  std::vector<BindSource> bind_sources;
};

// Returns config.json. Errors: kInvalid, naming the setting that is not possible.
Result<OciConfig> write_oci_config(const ports::ContainerConfig& config, const BundleInfo& info);

// Returns the OCI process of the health check as JSON, with the user, environment and capabilities
// of the container. Pre: config.health_check is set. Errors: kInvalid.
Result<std::string> write_oci_probe(const ports::ContainerConfig& config, const BundleInfo& info);

}  // namespace es::runtime
