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

  static constexpr auto fields() {
    return field_list(field(1, "Name", &Ulimit::name), field(2, "Soft", &Ulimit::soft),
                      field(3, "Hard", &Ulimit::hard));
  }
  bool operator==(const Ulimit&) const = default;
};

// For names outside the cluster. Empty lists: as on the node.
struct DnsConfig {
  std::vector<std::string> servers;  // addresses
  std::vector<std::string> search;   // domains
  std::vector<std::string> options;  // "timeout:1", see resolv.conf(5)

  static constexpr auto fields() {
    using D = DnsConfig;
    return field_list(field(1, "Nameservers", &D::servers), field(2, "Search", &D::search),
                      field(3, "Options", &D::options));
  }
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

  static constexpr auto fields() {
    using C = ContainerSpec;
    return field_list(
        field(1, "Image", &C::image), field(2, "Labels", &C::labels),
        field(3, "Command", &C::command), field(4, "Args", &C::args),
        field(5, "Hostname", &C::hostname), field(6, "Env", &C::env), field(7, "Dir", &C::dir),
        field(8, "User", &C::user), field(9, "Groups", &C::groups),
        field(10, "StopSignal", &C::stop_signal), field(11, "TTY", &C::tty),
        field(12, "OpenStdin", &C::open_stdin), field(13, "ReadOnly", &C::read_only),
        field(14, "Mounts", &C::mounts), field(15, "StopGracePeriod", &C::stop_grace_period),
        field(16, "Hosts", &C::hosts), field(17, "Init", &C::init),
        field(18, "Sysctls", &C::sysctls), field(19, "CapabilityAdd", &C::capability_add),
        field(20, "CapabilityDrop", &C::capability_drop), field(21, "Ulimits", &C::ulimits),
        field(22, "OomScoreAdj", &C::oom_score_adj), field(23, "Healthcheck", &C::health_check),
        field(24, "DNSConfig", &C::dns), field(25, "Isolation", &C::isolation),
        field(26, "Secrets", &C::secrets), field(27, "Configs", &C::configs),
        field(28, "Login", &C::login));
  }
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
