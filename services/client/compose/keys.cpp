#include "services/client/compose/keys.h"

#include "core/base/text.h"
#include "services/client/compose/project.h"

namespace es::client::compose {

namespace {

using enum Support;

constexpr const char* kRolloutKeys =
    "parallelism delay monitor failure_action max_failure_ratio order";
constexpr const char* kAssignedAddresses = "the cluster assigns addresses; use names of services";
constexpr const char* kUseDevices = "name the device below devices";

constexpr KeyGroup kKeyGroups[] = {
    {"", "services* networks* volumes* secrets* configs* include*"},
    {"", "version", kSupported, "any version is read as the Compose specification"},
    {"", "name", kSupported, "names the stack, unless the command line does"},
    {"", "jobs*", kTranslated,
     "to services with a job mode; they have the same keys, and triggers"},
    {"", "models", kRefused, "run the model as a service"},
    {"include", "path* env_file* project_directory", kSupported, "only local files"},

    {"services",
     "cap_add* cap_drop* command* configs* deploy* dns* dns_opt* dns_search* entrypoint* env_file* "
     "environment* extends* extra_hosts* healthcheck* hostname image init label_file* labels* "
     "logging* networks* oom_score_adj ports* read_only secrets* stdin_open stop_grace_period "
     "stop_signal sysctls* tmpfs* tty ulimits* user working_dir"},
    {"services", "profiles*", kSupported, "enabled by --profile or COMPOSE_PROFILES"},
    {"services", "pull_policy", kSupported,
     "always, and the default missing; others get a warning"},
    {"services", "expose*", kSupported, "as in Docker, all ports are open to a service's networks"},
    {"services", "volumes*", kSupported,
     "a relative file or read-only directory travels with the stack; another relative directory "
     "or file becomes a volume, into which each deploy merges it"},
    {"services", "depends_on*", kTranslated, "to the label edgeswarm.depends-on"},
    {"services", "devices* device_cgroup_rules* ipc pid privileged security_opt* shm_size",
     kTranslated, "to the edgeswarm.* label of that name"},
    {"services", "group_add*", kTranslated, "a name means the node's group"},
    {"services", "build*", kTranslated,
     "to the image that Compose would name, which --build makes"},
    {"services", "container_name", kTranslated,
     "to an alias and, unless the file asks for Swarm's defaults, the container's name"},
    {"services", "links*", kTranslated, "to aliases in the service's networks"},
    {"services", "network_mode", kTranslated,
     "host and none to these networks, bridge to the stack's default network; "
     "service:NAME and container:NAME of the same stack to the label edgeswarm.network-mode"},
    {"services", "cpus cpu_period cpu_quota mem_limit mem_reservation pids_limit", kTranslated,
     "to deploy.resources"},
    {"services", "memswap_limit", kTranslated,
     "to the label edgeswarm.memswap-limit; a board that swaps to an SD card ignores it"},
    {"services", "restart", kTranslated,
     "to deploy.restart_policy; the default is on-failure, or any with Swarm's defaults"},
    {"services", "scale", kTranslated, "to deploy.replicas"},
    {"services", "uts", kTranslated, "host gives the task the node's host name"},
    {"services", "annotations", kIgnored, "use labels"},
    {"services", "attach develop", kIgnored, "it is for interactive use of Compose"},
    {"services", "cpu_count cpu_percent isolation", kIgnored, "it is for Windows"},
    {"services", "cpu_shares cpuset cpu_rt_period cpu_rt_runtime", kIgnored,
     "use deploy.resources.reservations.cpus"},
    {"services", "mem_swappiness oom_kill_disable", kIgnored, "use mem_limit and oom_score_adj"},
    {"services", "blkio_config storage_opt", kIgnored, "tasks have no limits for storage"},
    {"services", "cgroup cgroup_parent cgroupns_mode", kIgnored, "each task has its own cgroup"},
    {"services", "userns_mode", kIgnored, "tasks are in the node's user namespace"},
    {"services", "domainname", kIgnored, "use hostname and dns_search"},
    {"services", "external_links", kIgnored, "share an external network"},
    {"services", "mac_address", kIgnored, kAssignedAddresses},
    {"services", "platform", kIgnored,
     "each node takes the image for its own platform; only --build and --send-images use it"},
    {"services", "pull_refresh_after", kIgnored, "use --pull"},
    {"services", "credential_spec", kRefused, "it applies only to Windows containers"},
    {"services", "gpus runtime", kRefused, kUseDevices},
    {"services", "models provider", kRefused, "run it as a service with an image"},
    {"services", "pre_start", kRefused,
     "make it a service with the same volumes, and name that in depends_on with the condition "
     "service_completed_successfully"},
    {"services", "post_start pre_stop", kRefused, "run the command in the entrypoint"},
    {"services", "umask", kRefused,
     "set it in the entrypoint, as in sh -c 'umask 027; exec PROGRAM'"},
    {"services", "use_api_socket", kRefused, "mount /var/run/docker.sock"},
    {"services", "volume_driver volumes_from", kRefused,
     "define a volume below the top-level key volumes"},

    {"jobs.triggers", "manual schedule*", kTranslated, "to the label edgeswarm.schedule"},
    {"jobs.triggers.schedule", "cron timezone concurrency missed_fires"},
    {"services.configs", "source target uid gid mode"},
    {"services.depends_on", "condition required"},
    {"services.depends_on", "restart", kIgnored, "a task is not restarted with its dependency"},
    {"services.deploy",
     "mode replicas endpoint_mode labels* placement* resources* restart_policy* update_config* "
     "rollback_config*"},
    {"services.deploy.placement", "constraints* preferences* max_replicas_per_node"},
    {"services.deploy.placement.preferences", "spread"},
    {"services.deploy.resources", "limits* reservations*"},
    {"services.deploy.resources.limits", "cpus memory pids"},
    {"services.deploy.resources.reservations", "cpus memory generic_resources*"},
    {"services.deploy.resources.reservations", "devices", kRefused, kUseDevices},
    {"services.deploy.resources.reservations.generic_resources", "discrete_resource_spec*"},
    {"services.deploy.restart_policy", "condition delay max_attempts window"},
    {"services.deploy.rollback_config", kRolloutKeys},
    {"services.deploy.update_config", kRolloutKeys},
    {"services.devices", "source target permissions"},
    {"services.env_file", "path required format"},
    {"services.extends", "service file"},
    {"services.healthcheck", "test* interval timeout retries start_period start_interval disable"},
    {"services.logging", "driver options*", kSupported, "drivers for servers are refused"},
    {"services.networks", "aliases*"},
    {"services.networks", "ipv4_address", kTranslated,
     "to the service's virtual address, by the label edgeswarm.addresses"},
    {"services.networks", "ipv6_address link_local_ips mac_address", kIgnored, kAssignedAddresses},
    {"services.networks", "driver_opts gw_priority interface_name priority", kIgnored,
     "a task has one interface for all its networks"},
    {"services.networks", "use_service_name_alias", kRefused,
     "a service always has its name in its networks; give the service another name"},
    {"services.ports", "target published protocol mode host_ip"},
    {"services.ports", "name app_protocol", kSupported, "as in Docker, only a description"},
    {"services.secrets", "source target uid gid mode"},
    {"services.ulimits", "soft hard"},
    {"services.volumes", "type source target read_only consistency bind* volume* tmpfs*",
     kSupported, "the types bind, volume and tmpfs"},
    {"services.volumes", "image", kRefused, "copy the files into the service's image"},
    {"services.volumes.bind", "propagation"},
    {"services.volumes.bind", "create_host_path", kTranslated,
     "to the label edgeswarm.create-host-paths"},
    {"services.volumes.bind", "recursive", kIgnored, "bind mounts are always recursive"},
    {"services.volumes.bind", "selinux", kIgnored, "containers have no SELinux labels"},
    {"services.volumes.tmpfs", "size mode"},
    {"services.volumes.volume", "nocopy"},
    {"services.volumes.volume", "labels", kIgnored, "set them below the top-level key volumes"},
    {"services.volumes.volume", "subpath", kRefused, "use a volume for each directory"},

    {"networks", "name external* labels* driver_opts* attachable internal enable_ipv6 ipam*"},
    {"networks", "driver", kTranslated, "bridge to overlay; other drivers are refused"},
    {"networks", "enable_ipv4", kIgnored, "every network has IPv4"},
    {"networks.ipam", "driver config*"},
    {"networks.ipam", "options", kIgnored, "the default driver has none"},
    {"networks.ipam.config", "subnet ip_range gateway"},
    {"networks.ipam.config", "aux_addresses", kIgnored, "use ip_range"},
    {"volumes", "name external* labels* driver driver_opts*", kSupported, "the driver local"},
    {"secrets", "name external* labels* file environment content template_driver"},
    {"secrets", "driver driver_opts", kRefused, "use file or environment"},
    {"configs", "name external* labels* file environment content template_driver"},
};

// Returns true if the value asks for nothing, as when it comes from a variable that is not set.
bool is_default_value(const Value& value) {
  if (value.key == "runtime" && (value.text == "runc" || value.text == "crun")) return true;
  if (value.key == "use_api_socket" && !bool_of(value).value_or(true)) return true;
  if (value.key == "use_service_name_alias" && bool_of(value).value_or(false)) return true;
  return value.text.empty() && value.children.empty();
}

}  // namespace

std::span<const KeyGroup> key_groups() { return kKeyGroups; }

Status check_section(const Value& map, std::string_view section,
                     std::vector<std::string>& warnings) {
  std::string known;
  for (const KeyGroup& group : kKeyGroups) {
    if (group.section != section) continue;
    for (const std::string_view key : split_nonempty(group.keys, ' ')) {
      known.append(key).append(group.support < kIgnored ? " " : "* ");
      const Value& value = map[key];
      if (!value || group.support < kIgnored) continue;
      if (group.support == kRefused && is_default_value(value)) continue;
      if (group.support == kRefused)
        return value.make_error(std::string("stacks do not allow this key; ") + group.note);
      warnings.push_back(value.diagnostic(std::string("stacks ignore this key; ") + group.note));
    }
  }
  return check_keys(map, known);
}

}  // namespace es::client::compose
