#include "platform/linux/runtime/oci_config.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/json_writer.h"
#include "core/base/text.h"
#include "platform/linux/cgroup/limits.h"
#include "platform/linux/runtime/oci_devices.h"
#include "platform/linux/runtime/oci_mounts.h"
#include "platform/linux/runtime/seccomp_profile.h"

namespace es::runtime {

namespace {

constexpr const char* kMaskedPaths[] = {
    "/proc/asound",     "/proc/acpi",        "/proc/interrupts",
    "/proc/kcore",      "/proc/keys",        "/proc/latency_stats",
    "/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug",
    "/proc/scsi",       "/sys/firmware",     "/sys/devices/virtual/powercap"};
constexpr const char* kReadonlyPaths[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                          "/proc/sysrq-trigger"};

// Adds the variables of CDI devices, and HOME, which depends on the users in the image. core/agent
// composes the rest of the environment.
std::vector<std::string> complete_env(std::vector<std::string> env, const BundleInfo& info) {
  for (const std::string& added : info.edits.env) {
    std::erase_if(env, [&](const std::string& one) {
      return cut_at(one, '=').first == cut_at(added, '=').first;
    });
    env.push_back(added);
  }
  std::erase(env, "HOME=");  // Docker fills an empty value in, too.
  if (std::ranges::none_of(env, [](const std::string& one) { return one.starts_with("HOME="); }))
    env.push_back("HOME=" + info.user.home);
  return env;
}

void write_user(JsonWriter& out, const ContainerUser& user) {
  out.begin_object("user");
  out.member("uid", int64_t{user.uid});
  out.member("gid", int64_t{user.gid});
  out.begin_array("additionalGids");
  for (const uint32_t gid : user.additional_gids) out.number(gid);
  out.end_array();
  out.end_object();
}

void write_rlimits(JsonWriter& out, std::vector<Ulimit> ulimits,
                   const std::vector<Ulimit>& defaults) {
  for (const Ulimit& limit : defaults) {
    const auto is_same = [&](const Ulimit& one) {
      return equal_ignoring_case(one.name, limit.name);
    };
    if (std::ranges::none_of(ulimits, is_same)) ulimits.push_back(limit);
  }
  out.begin_array("rlimits");
  for (const Ulimit& limit : ulimits) {
    std::string name = "RLIMIT_";
    for (const char c : limit.name)
      name += static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
    out.begin_object();
    out.member("type", name);
    // -1 becomes RLIM_INFINITY.
    out.member("hard", static_cast<uint64_t>(limit.hard));
    out.member("soft", static_cast<uint64_t>(limit.soft));
    out.end_object();
  }
  out.end_array();
}

void write_process(JsonWriter& out, const ports::ContainerConfig& config, const BundleInfo& info,
                   const std::vector<std::string>& args, bool has_terminal) {
  out.begin_object();
  out.member("terminal", has_terminal);
  write_user(out, info.user);
  out.member_texts("args", args);
  out.member_texts("env", complete_env(config.env, info));
  out.member("cwd", config.dir.empty() ? "/" : config.dir);
  out.begin_object("capabilities");
  for (const char* set : {"bounding", "effective", "permitted"})
    out.member_texts(set, info.capabilities);
  out.end_object();
  write_rlimits(out, config.ulimits, info.default_ulimits);
  // Always set, because the shim has inherited the daemon's score.
  out.member("oomScoreAdj",
             config.oom_score_adj != 0 ? config.oom_score_adj : info.default_oom_score_adj);
  out.member("noNewPrivileges", config.settings.no_new_privileges);
  if (!config.settings.apparmor_profile.empty())
    out.member("apparmorProfile", config.settings.apparmor_profile);
  out.end_object();
}

constexpr int64_t kNoLimit = -1;

void write_memory(JsonWriter& out, const ports::ContainerConfig& config, const BundleInfo& info) {
  const ResourceRequirements& resources = config.resources;
  out.begin_object("memory");
  if (const int64_t limit = resources.limits.memory_bytes; limit > 0) {
    out.member("limit", limit);
    // By default, there is no swap beyond the limit, because it may wear out the SD card.
    const int64_t total = info.may_swap ? config.settings.memory_and_swap_bytes : limit;
    if (info.swap_accounting) out.member("swap", total < 0 ? kNoLimit : std::max(total, limit));
  }
  if (resources.reservations.memory_bytes > 0 && !info.cgroup_v2) {
    out.member("reservation", resources.reservations.memory_bytes);
  }
  out.end_object();
}

// The weight depends on the other tasks, so cgroup::Tree sets it.
void write_cpu(JsonWriter& out, const ResourceRequirements& resources) {
  out.begin_object("cpu");
  if (resources.limits.cpu_nano > 0) {
    out.member("period", cgroup::kCpuPeriodUs);
    out.member("quota", cgroup::cpu_quota_us(resources.limits.cpu_nano));
  }
  out.end_object();
}

// These are files of cgroup v2, because v1 has no equivalent of memory.min.
void write_unified(JsonWriter& out, const ResourceRequirements& resources, const BundleInfo& info) {
  out.begin_object("unified");
  if (info.memory_controller && resources.reservations.memory_bytes > 0) {
    // memory.min is the guarantee. Monitoring tools read memory.low, which Docker sets.
    for (const char* name : {"memory.low", "memory.min"})
      out.member(name, std::to_string(resources.reservations.memory_bytes));
  }
  out.end_object();
}

// The kernel does not support more processes (include/linux/threads.h), and refuses a higher limit.
constexpr int64_t kMaxPids = sizeof(long) > 4 ? 4 << 20 : 32 << 10;

void write_resources(JsonWriter& out, const ports::ContainerConfig& config,
                     const BundleInfo& info) {
  const ResourceRequirements& resources = config.resources;
  out.begin_object("resources");
  write_device_rules(out, config.settings, info);
  if (info.memory_controller) write_memory(out, config, info);
  if (info.cpu_controller) write_cpu(out, resources);
  if (info.pids_controller) {
    out.begin_object("pids");
    const int64_t limit = resources.limits.pids > 0 ? resources.limits.pids : info.max_default_pids;
    out.member("limit", limit > kMaxPids ? kNoLimit : limit);
    out.end_object();
  }
  if (info.cgroup_v2) write_unified(out, resources, info);
  out.end_object();
}

bool has_network_namespace(const ports::ContainerConfig& config, const BundleInfo& info) {
  return !info.network_namespace.empty() || config.network == ports::NetworkMode::kNone;
}

void write_sysctls(JsonWriter& out, const ports::ContainerConfig& config, const BundleInfo& info) {
  // The defaults of a guest would undo the settings of its owner.
  const bool is_new =
      has_network_namespace(config, info) && config.network != ports::NetworkMode::kGuest;
  Labels defaults = is_new ? info.default_network_sysctls : Labels();
  out.begin_object("sysctl");
  for (const auto& [name, value] : config.sysctls) {
    out.member(name, value);
    // With both spellings of a name, the OCI runtime would decide which one applies.
    std::string dotted = name;
    std::ranges::replace(dotted, '/', '.');
    defaults.erase(dotted);
  }
  for (const auto& [name, value] : defaults) out.member(name, value);
  out.end_object();
}

void write_namespaces(JsonWriter& out, const ports::ContainerConfig& config,
                      const BundleInfo& info) {
  out.begin_array("namespaces");
  const auto add = [&](std::string_view type, const std::string& path) {
    out.begin_object();
    out.member("type", type);
    if (!path.empty()) out.member("path", path);
    out.end_object();
  };
  for (const char* type : {"mount", "uts"}) add(type, "");
  if (!config.settings.host_pid) add("pid", "");
  if (config.settings.ipc != IpcMode::kHost) add("ipc", "");
  if (info.cgroup_v2) add("cgroup", "");
  if (has_network_namespace(config, info)) add("network", info.network_namespace);
  out.end_array();
}

// Without this, the OCI runtime first makes all mounts private or slave, and the propagation of a
// bind mount has no effect, or only in one direction.
void write_root_propagation(JsonWriter& out, const std::vector<BindSource>& sources) {
  const auto has = [&](std::string_view propagation) {
    return std::ranges::count(sources, propagation, &BindSource::propagation) > 0;
  };
  if (has("shared") || has("slave"))
    out.member("rootfsPropagation", has("shared") ? "shared" : "rslave");
}

void write_linux(JsonWriter& out, const ports::ContainerConfig& config, const BundleInfo& info,
                 const std::vector<BindSource>& sources) {
  out.begin_object("linux");
  write_root_propagation(out, sources);
  write_namespaces(out, config, info);
  if (!info.cgroup_path.empty()) out.member("cgroupsPath", info.cgroup_path);
  write_device_nodes(out, config, info);
  write_resources(out, config, info);
  write_sysctls(out, config, info);
  if (!config.settings.privileged && !config.settings.system_paths_unconfined) {
    out.member_texts("maskedPaths", kMaskedPaths);
    out.member_texts("readonlyPaths", kReadonlyPaths);
  }
  if (info.seccomp) {
    out.key("seccomp");
    write_seccomp(out, info.machine, info.capabilities);
  }
  out.end_object();
}

Result<std::string> valid_text(const JsonWriter& out) {
  if (out.invalid_text())
    return invalid("text for a container must be UTF-8 without zero bytes: \"" +
                   out.invalid_text()->substr(0, 64) + "\"");
  return out.bytes();
}

}  // namespace

Result<OciConfig> write_oci_config(const ports::ContainerConfig& config, const BundleInfo& info) {
  if (config.args.empty() || config.args[0].empty()) return invalid("no command specified");
  if (!config.dir.empty() && config.dir[0] != '/')
    return invalid("the working directory '" + config.dir +
                   "' is invalid, it needs to be an absolute path");
  JsonWriter out;
  out.begin_object();
  out.member("ociVersion", "1.0.2");
  std::vector<std::string> args = config.args;
  if (config.init) args.insert(args.begin(), {kInitPath, "--"});
  out.key("process");
  write_process(out, config, info, args, config.tty);
  out.begin_object("root");
  out.member("path", config.rootfs);
  out.member("readonly", config.read_only);
  out.end_object();
  out.member("hostname", config.hostname);
  OciConfig written;
  ES_TRY(written.bind_sources, write_mounts(out, config, info));
  write_linux(out, config, info, written.bind_sources);
  write_hooks(out, info.edits);
  if (!info.seccomp_program.empty()) {
    out.begin_object("annotations");
    out.member("run.oci.seccomp_bpf_data", info.seccomp_program);
    out.end_object();
  }
  out.end_object();
  ES_TRY(written.json, valid_text(out));
  return written;
}

Result<std::string> write_oci_probe(const ports::ContainerConfig& config, const BundleInfo& info) {
  const std::vector<std::string>& test = config.health_check->test;
  JsonWriter out;
  write_process(out, config, info, {test.begin() + 1, test.end()}, false);
  return valid_text(out);
}

}  // namespace es::runtime
