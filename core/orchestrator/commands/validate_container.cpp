// Checks the container of a service.

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/model/address.h"
#include "core/model/capability.h"
#include "core/model/image_reference.h"
#include "core/model/network.h"
#include "core/model/signal_name.h"
#include "core/model/volume.h"
#include "core/orchestrator/commands/validate.h"

namespace es::orchestrator {

namespace {

constexpr int64_t kMaxOomScoreAdj = 1000;  // see proc(5)

// `path` is absolute.
bool is_root(std::string_view path) {
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string_view name = path.substr(0, path.find('/'));
    if (!name.empty() && name != ".") return false;
    path.remove_prefix(name.size());
  }
  return true;
}

Status validate_mount(const Mount& mount) {
  const auto error = [&](const std::string& what) {
    return invalid("ContainerSpec: mount \"" + shortened(mount.target) + "\": " + what);
  };
  if (mount.type > MountType::kTmpfs) return error("unknown type");
  if (!mount.target.starts_with('/')) return error("the target must be an absolute path");
  const std::string path = "/" + mount.target + "/";
  if (path.find("/../") != std::string::npos) return error("the target must not contain \"..\"");
  if (is_root(path)) return error("the target cannot be the root of the container");
  switch (mount.type) {
    case MountType::kBind:
      if (!mount.source.starts_with('/'))
        return error("the source of a bind mount must be an absolute path");
      break;
    case MountType::kVolume:
      if (mount.source.find('/') != std::string::npos)
        return error("the source of a volume must be its name, not a path");
      ES_CHECK(check_volume_driver(mount.volume.driver.name));
      return check_volume({mount.source.empty() ? "anonymous" : mount.source, mount.volume.labels,
                           mount.volume.driver.options});
    case MountType::kTmpfs:
      if (!mount.source.empty()) return error("a tmpfs cannot have a source");
      if (mount.tmpfs_size_bytes < 0) return error("the size of a tmpfs cannot be negative");
      if (mount.tmpfs_mode.value_or(0) > 07777)
        return error("the mode of a tmpfs must be at most 7777 (octal)");
      break;
  }
  return {};
}

// See getrlimit(2).
constexpr std::array<std::string_view, 16> kUlimits = {
    "as",   "core",   "cpu",   "data", "fsize",  "locks",  "memlock",    "msgqueue",
    "nice", "nofile", "nproc", "rss",  "rtprio", "rttime", "sigpending", "stack"};

// -1: no limit.
Status validate_ulimit(const Ulimit& limit) {
  const bool is_known = std::ranges::any_of(
      kUlimits, [&](std::string_view one) { return equal_ignoring_case(one, limit.name); });
  if (!is_known) return invalid("ContainerSpec: invalid ulimit type: " + shortened(limit.name));
  const bool is_ordered = limit.hard == -1 || (limit.soft != -1 && limit.soft <= limit.hard);
  if (limit.soft >= -1 && limit.hard >= -1 && is_ordered) return {};
  return invalid("ContainerSpec: ulimit " + shortened(limit.name) + ": the soft limit " +
                 std::to_string(limit.soft) + " must be between 0 and the hard limit " +
                 std::to_string(limit.hard) + " (-1: no limit)");
}

// A line of /etc/hosts: "IP name…".
Status validate_host(const std::string& line) {
  const size_t end = line.find_first_of(" \t");
  const bool has_name =
      end != std::string::npos && line.find_first_not_of(" \t", end) != std::string::npos;
  const std::string address = line.substr(0, end);
  if (has_name && line.find('\n') == std::string::npos &&
      (is_numeric_ip(address) || address == kHostGateway))
    return {};
  return invalid("ContainerSpec: host \"" + shortened(line) +
                 "\" must be an IP address and a name, separated by a space");
}

Status validate_dns(const DnsConfig& dns) {
  for (const std::string& server : dns.servers) {
    if (!is_numeric_ip(server))
      return invalid("ContainerSpec: name server \"" + shortened(server) +
                     "\" must be an IP address");
  }
  for (const auto* words : {&dns.search, &dns.options}) {
    for (const std::string& word : *words) {
      if (word.empty() || word.find_first_of(" \t\r\n") != std::string::npos)
        return invalid("ContainerSpec: \"" + shortened(word) +
                       "\" cannot be written to resolv.conf");
    }
  }
  return {};
}

// A container has its own values only for the settings of its namespaces (namespaces(7)).
Status validate_sysctl(std::string name, bool on_host_network) {
  constexpr std::array<std::string_view, 9> kNamespacedSysctls = {
      "kernel.msgmax", "kernel.msgmnb",     "kernel.msgmni",
      "kernel.sem",    "kernel.shmall",     "kernel.shmmax",
      "kernel.shmmni", "kernel.domainname", "kernel.shm_rmid_forced"};
  std::ranges::replace(name, '/', '.');
  if (name.starts_with("net.") && on_host_network)
    return invalid("ContainerSpec: sysctl " + shortened(name) +
                   " cannot be set in the node's network");
  if (name.starts_with("net.") || name.starts_with("fs.mqueue.") ||
      std::ranges::find(kNamespacedSysctls, name) != kNamespacedSysctls.end())
    return {};
  return invalid("ContainerSpec: sysctl \"" + shortened(name) + "\" cannot be set for a container");
}

// execve(2) takes NUL-terminated strings.
bool has_nul(const std::string& text) { return text.find('\0') != text.npos; }

Status validate_strings(const ContainerSpec& container) {
  for (const auto* strings : {&container.command, &container.args, &container.env}) {
    if (std::ranges::any_of(*strings, has_nul))
      return invalid("ContainerSpec: a command, argument or variable contains a zero byte");
  }
  if (container.hostname.size() > kMaxContainerHostnameBytes)
    return invalid("ContainerSpec: a host name can have at most " +
                   std::to_string(kMaxContainerHostnameBytes) + " characters");
  for (const std::string& variable : container.env) {
    if (variable.empty() || variable.front() == '=')
      return invalid("ContainerSpec: invalid environment variable: it has no name");
  }
  return {};
}

// Refuse what the kernel does not accept: each task would fail again and again.
Status validate_process(const ContainerSpec& container) {
  for (const auto* names : {&container.capability_add, &container.capability_drop}) {
    for (const std::string& name : *names) {
      if (!capability_bits(name))
        return invalid("ContainerSpec: unknown capability: \"" + shortened(name) + "\"");
    }
  }
  for (const Ulimit& limit : container.ulimits) ES_CHECK(validate_ulimit(limit));
  for (const std::string& line : container.hosts) ES_CHECK(validate_host(line));
  if (container.dns) ES_CHECK(validate_dns(*container.dns));
  if (container.oom_score_adj < -kMaxOomScoreAdj || container.oom_score_adj > kMaxOomScoreAdj)
    return invalid("ContainerSpec: OomScoreAdj must be between -1000 and 1000, not " +
                   std::to_string(container.oom_score_adj));
  if (!signal_number(container.stop_signal))
    return invalid("ContainerSpec: invalid signal: " + shortened(container.stop_signal));
  if (!container.dir.empty() && container.dir.front() != '/')
    return invalid("ContainerSpec: the working directory '" + shortened(container.dir) +
                   "' is invalid, it needs to be an absolute path");
  return {};
}

Status validate_target(const FileUse& use) {
  const auto error = [&](const std::string& what) {
    return invalid(file_title(use.kind, shortened(use.name)) + ": " + what);
  };
  const std::string path = use.target.path_of(use.kind) + "/";
  const auto has = [&](std::string_view part) { return path.find(part) != std::string::npos; };
  if (path.ends_with("//") || path.ends_with("/./") || has("/../") || has_nul(path))
    return error("the target must be the name or path of a file, without \"..\"");
  if (!read_owner_id(use.target.uid) || !read_owner_id(use.target.gid))
    return error("uid and gid must be numbers");
  if (use.target.mode > 0777) return error("the mode must be between 0 and 0777");
  return {};
}

Status validate_health_check(const HealthCheck& check) {
  if (!check.test.empty() && check.test[0] != "NONE" && !check.has_command())
    return invalid("ContainerSpec: a health check must be NONE, or CMD or CMD-SHELL and a command");
  if (std::ranges::any_of(check.test, has_nul))
    return invalid("ContainerSpec: the health check contains a zero byte");
  for (const auto& [name, value] : {std::pair("Interval", check.interval),
                                    {"Timeout", check.timeout},
                                    {"StartPeriod", check.start_period},
                                    {"StartInterval", check.start_interval}}) {
    const std::string what = "ContainerSpec: " + std::string(name) + " in HealthConfig";
    if (value.ns != 0 && value < milliseconds(1)) return invalid(what + " cannot be less than 1ms");
    ES_CHECK(check_duration(what, value));
  }
  if (check.retries < 0)
    return invalid("ContainerSpec: Retries in HealthConfig cannot be negative");
  return {};
}

}  // namespace

Status validate_container(const ContainerSpec& container, bool on_host_network) {
  if (container.image.empty()) return invalid("ContainerSpec: image reference must be provided");
  if (!ImageReference::parse(container.image))
    return invalid("ContainerSpec: \"" + shortened(container.image) +
                   "\" is not a valid repository/tag");
  std::set<std::string> targets;
  for (const Mount& mount : container.mounts) {
    ES_CHECK(validate_mount(mount));
    if (!targets.insert(normalized_path(mount.target)).second)
      return invalid("ContainerSpec: duplicate mount point: " + shortened(mount.target));
  }
  for (const FileUse& use : files_of(container)) {
    ES_CHECK(validate_target(use));
    if (!targets.insert(normalized_path(use.target.path_of(use.kind))).second)
      return invalid(file_title(use.kind, shortened(use.name)) + " has a conflicting target: '" +
                     shortened(use.target.name) + "'");
  }
  ES_CHECK(validate_process(container));
  ES_CHECK(validate_strings(container));
  if (container.health_check) ES_CHECK(validate_health_check(*container.health_check));
  for (const auto& [name, value] : container.sysctls)
    ES_CHECK(validate_sysctl(name, on_host_network));
  return check_duration("ContainerSpec: stop-grace-period",
                        container.stop_grace_period.value_or(Duration{}));
}

}  // namespace es::orchestrator
