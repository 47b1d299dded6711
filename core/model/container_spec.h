#pragma once
// ContainerSpec: the settings of a task's container, with Docker's fields. If a list is empty, the
// image's setting applies.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/model/config_archive.h"
#include "core/model/health.h"
#include "core/model/label_registry.h"
#include "core/model/meta.h"
#include "core/model/mount.h"
#include "core/model/registry_login.h"
#include "core/model/stored_file.h"

namespace es {

struct Ulimit {
  std::string name;  // "nofile"
  int64_t soft = 0;
  int64_t hard = 0;

  static constexpr auto kFields =
      field_list(field(1, "Name", &Ulimit::name), field(2, "Soft", &Ulimit::soft),
                 field(3, "Hard", &Ulimit::hard));
  bool operator==(const Ulimit&) const = default;
};

// For names outside the cluster. Empty lists: as on the node.
struct DnsConfig {
  std::vector<std::string> servers;  // addresses
  std::vector<std::string> search;   // domains
  std::vector<std::string> options;  // "timeout:1", see resolv.conf(5)

  static constexpr auto kFields =
      field_list(field(1, "Nameservers", &DnsConfig::servers),
                 field(2, "Search", &DnsConfig::search), field(3, "Options", &DnsConfig::options));
  bool operator==(const DnsConfig&) const = default;
};

constexpr size_t kMaxContainerHostnameBytes = 64;  // see sethostname(2)

struct ContainerSpec {
  std::string image;
  Labels labels;
  std::vector<std::string> command;  // replaces the image's entrypoint
  std::vector<std::string> args;     // replaces the image's command
  std::string hostname;
  std::vector<std::string> env;  // "KEY=value"
  std::string dir;               // working directory
  std::string user;              // "name", "uid", "name:group", "uid:gid"
  std::vector<std::string> groups;
  std::string stop_signal;
  bool tty = false;
  bool open_stdin = false;
  bool read_only = false;
  std::vector<Mount> mounts;
  std::optional<Duration> stop_grace_period;  // default: 10 s
  std::vector<std::string> hosts;             // "IP name…", as in /etc/hosts
  std::optional<bool> init;
  Labels sysctls;
  std::vector<std::string> capability_add;
  std::vector<std::string> capability_drop;
  std::vector<Ulimit> ulimits;
  int64_t oom_score_adj = 0;
  std::optional<HealthCheck> health_check;
  std::optional<DnsConfig> dns;
  std::string isolation;  // "default", or empty
  std::vector<FileReference<FileKind::kSecret>> secrets;
  std::vector<FileReference<FileKind::kConfig>> configs;
  RegistryLogin login;  // for `image`

  static constexpr auto kFields = field_list(
      field(1, "Image", &ContainerSpec::image), field(2, "Labels", &ContainerSpec::labels),
      field(3, "Command", &ContainerSpec::command), field(4, "Args", &ContainerSpec::args),
      field(5, "Hostname", &ContainerSpec::hostname), field(6, "Env", &ContainerSpec::env),
      field(7, "Dir", &ContainerSpec::dir), field(8, "User", &ContainerSpec::user),
      field(9, "Groups", &ContainerSpec::groups),
      field(10, "StopSignal", &ContainerSpec::stop_signal), field(11, "TTY", &ContainerSpec::tty),
      field(12, "OpenStdin", &ContainerSpec::open_stdin),
      field(13, "ReadOnly", &ContainerSpec::read_only), field(14, "Mounts", &ContainerSpec::mounts),
      field(15, "StopGracePeriod", &ContainerSpec::stop_grace_period),
      field(16, "Hosts", &ContainerSpec::hosts), field(17, "Init", &ContainerSpec::init),
      field(18, "Sysctls", &ContainerSpec::sysctls),
      field(19, "CapabilityAdd", &ContainerSpec::capability_add),
      field(20, "CapabilityDrop", &ContainerSpec::capability_drop),
      field(21, "Ulimits", &ContainerSpec::ulimits),
      field(22, "OomScoreAdj", &ContainerSpec::oom_score_adj),
      field(23, "Healthcheck", &ContainerSpec::health_check),
      field(24, "DNSConfig", &ContainerSpec::dns),
      field(25, "Isolation", &ContainerSpec::isolation),
      field(26, "Secrets", &ContainerSpec::secrets), field(27, "Configs", &ContainerSpec::configs),
      field(28, "Login", &ContainerSpec::login));
  bool operator==(const ContainerSpec&) const = default;
};

inline std::vector<FileUse> files_of(const ContainerSpec& container) {
  std::vector<FileUse> uses;
  for (const auto& one : container.secrets)
    uses.push_back({FileKind::kSecret, one.id, one.name, one.target});
  for (const auto& one : container.configs)
    uses.push_back({FileKind::kConfig, one.id, one.name, one.target});
  return uses;
}

inline bool has_files(const ContainerSpec& container) {
  return !container.secrets.empty() || !container.configs.empty();
}

}  // namespace es
