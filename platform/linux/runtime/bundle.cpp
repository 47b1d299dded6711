#include "platform/linux/runtime/bundle.h"

#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "core/base/text.h"
#include "platform/linux/cgroup/limits.h"
#include "platform/linux/os/card.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/capabilities.h"
#include "platform/linux/runtime/container_files.h"
#include "platform/linux/runtime/log_space.h"
#include "platform/linux/runtime/oci_mounts.h"
#include "platform/linux/runtime/resolv_conf_updater.h"
#include "platform/linux/runtime/secret_mounts.h"
#include "platform/linux/runtime/task_records.h"
#include "platform/linux/runtime/user_database.h"
#include "platform/linux/volumes/volatile_paths.h"

namespace es::runtime {

namespace {

// The values are those of a systemd service, with two exceptions. Servers need more than its 1,024
// files. And RLIMIT_NPROC would count the processes of a user ID in all containers.
// Returns one entry for each resource. `max_threads`: kernel.threads-max. Unless `may_raise`, no
// limit exceeds the hard limit of this process, because the OCI runtime could not set it.
std::vector<Ulimit> default_ulimits(int64_t max_threads, bool may_raise) {
  constexpr uint64_t kNone = UINT64_MAX;  // -1 in a Ulimit
  constexpr uint64_t kEightMiB = 8 << 20;
  const std::string nr_open = os::read_small_file("/proc/sys/fs/nr_open").value_or("1048576");
  const auto files = static_cast<uint64_t>(std::min(std::atoll(nr_open.c_str()), 524'288LL));
  const uint64_t signals = max_threads > 0 ? static_cast<uint64_t>(max_threads) / 2 : kNone;
  const struct {
    const char* name;
    decltype(RLIMIT_AS) resource;
    uint64_t soft, hard;
  } limits[] = {{"as", RLIMIT_AS, kNone, kNone},
                {"core", RLIMIT_CORE, 0, kNone},
                {"cpu", RLIMIT_CPU, kNone, kNone},
                {"data", RLIMIT_DATA, kNone, kNone},
                {"fsize", RLIMIT_FSIZE, kNone, kNone},
                {"locks", RLIMIT_LOCKS, kNone, kNone},
                {"memlock", RLIMIT_MEMLOCK, kEightMiB, kEightMiB},
                {"msgqueue", RLIMIT_MSGQUEUE, 819'200, 819'200},
                {"nice", RLIMIT_NICE, 0, 0},
                {"nofile", RLIMIT_NOFILE, 65'536, files},
                {"nproc", RLIMIT_NPROC, kNone, kNone},
                {"rss", RLIMIT_RSS, kNone, kNone},
                {"rtprio", RLIMIT_RTPRIO, 0, 0},
                {"rttime", RLIMIT_RTTIME, kNone, kNone},
                {"sigpending", RLIMIT_SIGPENDING, signals, signals},
                {"stack", RLIMIT_STACK, kEightMiB, kNone}};
  std::vector<Ulimit> ulimits;
  for (const auto& limit : limits) {
    uint64_t hard = limit.hard;
    rlimit own{};
    if (!may_raise && getrlimit(limit.resource, &own) == 0 && own.rlim_max != RLIM_INFINITY)
      hard = std::min<uint64_t>(hard, own.rlim_max);
    ulimits.push_back(
        {limit.name, static_cast<int64_t>(std::min(limit.soft, hard)), static_cast<int64_t>(hard)});
  }
  return ulimits;
}

std::string host_file(const std::string& path) { return os::read_small_file(path).value_or(""); }

// The message is Docker's. The shim checks whether the source exists.
Status check_sources(const ports::ContainerConfig& config) {
  for (const Mount& mount : config.mounts) {
    if (mount.type != MountType::kBind || mount.source.starts_with('/')) continue;
    return invalid(
        "invalid mount config for type \"bind\": the source must be an absolute path: \"" +
        mount.source + "\"");
  }
  return {};
}

bool swaps_to_card(const RuntimeOptions& options) {
  return std::ranges::any_of(os::swap_paths(), [&](const std::string& path) {
    return os::is_on_card(path, options.card_device);
  });
}

// Adds the container's devices, user, capabilities and system call filter.
Status resolve_permissions(const BundleContext& context, const ports::ContainerConfig& config,
                           BundleInfo& info) {
  const TaskSettings& settings = config.settings;
  // crun would ignore the profile.
  if (!settings.apparmor_profile.empty() &&
      !host_file("/sys/module/apparmor/parameters/enabled").starts_with('Y'))
    return invalid("AppArmor is off on this node; turn it on, or remove the option apparmor=" +
                   settings.apparmor_profile);
  ES_TRY(info.edits, resolve_devices(settings, context.options.resolve_cdi));
  std::vector<std::string> groups = with_host_groups(config.groups, settings.host_groups);
  groups.insert(groups.end(), info.edits.groups.begin(), info.edits.groups.end());
  ES_TRY(info.user, resolve_user_in(config.rootfs, config.user, groups));
  ES_TRY(info.capabilities, resolve_capabilities(config.capability_add, config.capability_drop,
                                                 context.bounding_capabilities));
  if (settings.privileged) info.capabilities = capability_names(context.bounding_capabilities);
  if (settings.privileged || settings.seccomp_unconfined) info.seccomp = false;
  if (info.seccomp) info.seccomp_program = context.seccomp_cache.find(info.capabilities);
  return {};
}

// Only a map of all groups has this length.
bool is_initial_user_namespace(const std::string& proc) {
  const auto gid_map = os::read_small_file(proc + "/self/gid_map");
  return !gid_map.ok() || gid_map->ends_with(" 4294967295\n");
}

OciRuntime oci_runtime_of(const BundleContext& context, const TaskDirectory& directory) {
  return find_creator(context.oci_runtime, host_file(directory.path() + "/" + kOciRuntimeFile),
                      directory.runtime_state_path());
}

// `crun exec` 1.8 and 1.21 ignore oomScoreAdj (tests/upstream/crun-exec-oom-score.sh). With the
// daemon's score, a command that exceeds the memory limit would have the kernel kill the task's
// main process instead.
std::string oom_score_option(const TaskDirectory& directory) {
  const std::string pid = std::to_string(read_container_pid(directory.path()));
  const auto score = leading_number<int64_t>(host_file("/proc/" + pid + "/oom_score_adj"));
  return "--oom-score-adj=" + std::to_string(score);
}

// Completes the command line of a shim.
std::vector<std::string> with_oci_runtime(const BundleContext& context, OciRuntime::Kind kind,
                                          std::vector<std::string> command,
                                          const std::vector<std::string>& oci_runtime) {
  const std::string& hidden = context.cgroups.host().hidden_mount;
  if (!hidden.empty() && kind == OciRuntime::Kind::kCrun)
    command.push_back("--hide-mount=" + hidden);
  command.push_back("--");
  command.insert(command.end(), oci_runtime.begin(), oci_runtime.end());
  return command;
}

}  // namespace

Labels default_network_sysctls(const std::string& proc) {
  Labels sysctls;
  if (os::exists(proc + "/sys/net/ipv4/ip_unprivileged_port_start"))
    sysctls["net.ipv4.ip_unprivileged_port_start"] = "0";
  // A client that waits for a server on a dead board gives up after a minute, not after two hours.
  if (os::exists(proc + "/sys/net/ipv4/tcp_keepalive_time"))
    sysctls.insert({{"net.ipv4.tcp_keepalive_time", "30"},
                    {"net.ipv4.tcp_keepalive_intvl", "5"},
                    {"net.ipv4.tcp_keepalive_probes", "6"}});
  // In a user namespace, such as an unprivileged LXC container, the kernel refuses groups that are
  // not mapped.
  if (is_initial_user_namespace(proc) && os::exists(proc + "/sys/net/ipv4/ping_group_range"))
    sysctls["net.ipv4.ping_group_range"] = "0 2147483647";
  return sysctls;
}

BundleContext make_bundle_context(const RuntimeOptions& options, const cgroup::Tree& cgroups,
                                  const OciRuntime& oci_runtime) {
  utsname names{};
  uname(&names);
  const auto max_threads = leading_number<int64_t>(host_file("/proc/sys/kernel/threads-max"));
  const bool may_raise_limits =
      ((own_bounding_set() >> CAP_SYS_RESOURCE) & 1) != 0 && is_initial_user_namespace("/proc");
  BundleInfo info;
  info.machine = names.machine;
  info.cgroup_v2 = cgroups.host().layout == cgroup::Layout::kV2;
  info.memory_controller = cgroups.host().has("memory");
  info.cpu_controller = cgroups.host().has("cpu");
  info.pids_controller = cgroups.host().has("pids");
  info.max_default_pids = cgroup::max_default_pids(max_threads);
  info.default_ulimits = default_ulimits(max_threads, may_raise_limits);
  info.seccomp = os::exists("/proc/sys/kernel/seccomp/actions_avail");
  info.recursive_read_only = has_recursive_read_only();
  info.default_network_sysctls = default_network_sysctls("/proc");
  return {options, cgroups, oci_runtime, std::move(info), own_bounding_set(), SeccompCache()};
}

// A negative score needs the privilege with which the daemon has lowered its own.
static int64_t default_oom_score_adj(const ports::ContainerConfig& config) {
  const auto own = leading_number<int64_t>(host_file("/proc/self/oom_score_adj"));
  return cgroup::oom_score_adj(config.resources.reservations.memory_bytes,
                               int64_t{sysconf(_SC_PHYS_PAGES)} * sysconf(_SC_PAGESIZE),
                               std::min<int64_t>(own + 100, 1));
}

Result<Bundle> write_bundle(const BundleContext& context, const TaskDirectory& directory,
                            const ports::ContainerConfig& config, const StopRecord& stop,
                            std::string network_namespace,
                            std::vector<std::string> read_only_files) {
  ES_CHECK(directory.create(config.log_storage));
  BundleInfo info = context.host_info;
  info.directory = directory.path();
  info.swap_accounting = context.cgroups.swap_accounting();
  info.may_swap = config.settings.memory_and_swap_bytes != 0 && !swaps_to_card(context.options);
  info.cgroup_path = context.cgroups.task_path(directory.name());
  info.default_oom_score_adj = default_oom_score_adj(config);
  info.network_namespace = std::move(network_namespace);
  info.read_only_files = std::move(read_only_files);
  ES_CHECK(resolve_permissions(context, config, info));
  ES_CHECK(volumes::recreate_volatile_directories(context.options.volatile_paths_file,
                                                  config.recreated_host_paths));
  ES_CHECK(check_sources(config));
  ES_TRY(OciConfig oci_config, write_oci_config(config, info));

  ES_CHECK(directory.write("stop", write_stop(stop), 0600));
  if (config.init) ES_CHECK(directory.write("docker-init", context.options.shim, 0555));
  ES_CHECK(directory.write(kOciRuntimeFile, context.oci_runtime.path, 0600));
  ES_CHECK(mount_etc(directory.path()));
  ES_CHECK(directory.write("etc/hostname", config.hostname + "\n", 0644));
  ES_CHECK(directory.write("etc/hosts", hosts_file(config, host_file("/etc/hosts")), 0644));
  ES_CHECK(write_resolv_conf(directory, config));
  if (!config.dns.servers.empty())
    ES_CHECK(directory.write(kNameServersFile, name_server_lines(config.dns), 0644));
  ES_CHECK(write_secret_mounts(directory.path(), config.files));
  if (config.health_check) {
    ES_TRY(const std::string probe, write_oci_probe(config, info));
    ES_CHECK(directory.write("probe.json", probe, 0600));
    ES_CHECK(directory.write("health", write_health(*config.health_check), 0600));
  }
  // The environment may hold secrets.
  ES_CHECK(directory.write("config.json", oci_config.json, 0600));
  return Bundle{std::move(info.capabilities), std::move(oci_config.bind_sources)};
}

std::vector<std::string> shim_command(const BundleContext& context, const TaskDirectory& directory,
                                      const ports::ContainerConfig& config, const Bundle& bundle) {
  const RuntimeOptions& options = context.options;
  std::vector<std::string> command = log_arguments(options, config, directory.log_path());
  command.insert(command.begin(), "edgeswarm-shim");
  const std::string oom_events = context.cgroups.oom_events_file(directory.name());
  if (!oom_events.empty()) command.push_back("--oom-events=" + oom_events);
  if (config.tty)
    command.push_back("--terminal");
  else if (config.open_stdin)
    command.push_back("--stdin");
  for (const BindSource& source : bundle.bind_sources) {
    if (std::ranges::count(config.settings.created_host_paths, source.path) > 0)
      command.push_back("--create-source=" + source.path);
    command.push_back((source.may_hold_state ? "--data-source=" : "--source=") +
                      std::to_string(source.options_offset) + ":" + source.path);
    if (!source.propagation.empty())
      command.push_back("--" + std::string(source.propagation) + "-source=" + source.path);
  }
  return with_oci_runtime(context, context.oci_runtime.kind, std::move(command),
                          run_command(context.oci_runtime, runtime_state_directory(options),
                                      directory.path(), directory.name(), config.tty));
}

std::vector<std::string> probe_command(const BundleContext& context, const TaskDirectory& directory,
                                       Duration timeout) {
  // A probe of an earlier daemon may still run.
  const std::string pid_file = "probe-" + std::to_string(getpid());
  const int64_t timeout_ms = std::clamp(timeout, milliseconds(1), hours(24)).ms();
  const OciRuntime oci_runtime = oci_runtime_of(context, directory);
  return with_oci_runtime(context, oci_runtime.kind,
                          {"edgeswarm-probe", "--probe-ms=" + std::to_string(timeout_ms),
                           "--probe-pid-file=" + pid_file, oom_score_option(directory)},
                          exec_command(oci_runtime, runtime_state_directory(context.options),
                                       directory.path() + "/probe.json",
                                       directory.path() + "/" + pid_file, directory.name()));
}

std::vector<std::string> client_exec_command(const BundleContext& context,
                                             const TaskDirectory& directory,
                                             const std::string& exec_path) {
  const OciRuntime oci_runtime = oci_runtime_of(context, directory);
  return with_oci_runtime(
      context, oci_runtime.kind, {"edgeswarm-exec", "--exec", oom_score_option(directory)},
      exec_command(oci_runtime, runtime_state_directory(context.options),
                   exec_path + "/process.json", exec_path + "/pid", directory.name()));
}

}  // namespace es::runtime
