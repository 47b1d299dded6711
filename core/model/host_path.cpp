#include "core/model/host_path.h"

#include <algorithm>

#include "core/model/task_settings.h"
#include "core/model/volume.h"

namespace es {

namespace {

bool is_creatable(const TaskSpec& spec, const std::string& path) {
  const Labels& labels = spec.container.labels;
  return labels.contains(kCreateHostPathsLabel) &&
         std::ranges::count(task_settings_of(labels).created_host_paths, path, normalized_path) > 0;
}

bool may_hold_data(const TaskSpec& spec, const Mount& mount) {
  if (mount.type != MountType::kBind) return false;
  const std::string path = normalized_path(mount.source);
  if (is_within(path, "/run") || is_within(path, "/var/run")) return is_creatable(spec, path);
  return !path.empty() &&
         std::ranges::none_of(std::array{"/dev", "/proc", "/sys"},
                              [&](const char* top) { return is_within(path, top); });
}

}  // namespace

bool is_within(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

bool is_system_path(std::string_view path) {
  constexpr std::array kTops{"/dev", "/proc", "/sys", "/run", "/var/run", "/var/log"};
  return path.size() <= 1 ||
         std::ranges::any_of(kTops, [&](const char* top) { return is_within(path, top); });
}

bool is_system_file(std::string_view path) {
  constexpr std::array<std::string_view, 12> kNames{
      "/etc/debian_version", "/etc/fstab",     "/etc/group",      "/etc/hostname",
      "/etc/hosts",          "/etc/localtime", "/etc/machine-id", "/etc/os-release",
      "/etc/nsswitch.conf",  "/etc/passwd",    "/etc/timezone",   "/etc/resolv.conf"};
  return is_system_path(path) || path.ends_with(".sock") || std::ranges::count(kNames, path) > 0;
}

bool is_in_system_directory(std::string_view path) {
  constexpr std::array kTops{"/bin",         "/boot",          "/lib",
                             "/lib64",       "/sbin",          "/usr",
                             "/etc/pki",     "/etc/ssl/certs", "/etc/ca-certificates",
                             "/var/lib/dbus"};
  return path == "/etc" ||
         (!is_within(path, "/usr/local") &&
          std::ranges::any_of(kTops, [&](const char* top) { return is_within(path, top); }));
}

bool HostPath::holds_data() const {
  if (kind == HostPathKind::kFile) return !is_within(path, "/etc") && !is_within(path, "/usr");
  return kind < HostPathKind::kOther;
}

const HostPath* find_path(const HostPaths& paths, std::string_view path) {
  const auto found = std::ranges::lower_bound(paths, path, {}, &HostPath::path);
  return found != paths.end() && found->path == path ? &*found : nullptr;
}

bool is_created_again(const TaskSpec& spec, const HostPath* found) {
  return found != nullptr && found->volatile_kind == HostPathKind::kDirectory &&
         is_creatable(spec, found->path);
}

bool has_bind_sources(const TaskSpec& spec) {
  return std::ranges::any_of(spec.container.mounts,
                             [&](const Mount& mount) { return may_hold_data(spec, mount); });
}

std::vector<BindSource> bind_sources(const TaskSpec& spec, const PlaceholderValues* values) {
  std::vector<BindSource> sources;
  for (const Mount& mount : spec.container.mounts) {
    if (!may_hold_data(spec, mount)) continue;
    std::string source = mount.source;
    if (source.find("{{") != source.npos) {
      ContainerSpec container;
      container.mounts = {mount};
      if (values == nullptr || !replace_placeholders(container, *values).ok()) continue;
      source = container.mounts.front().source;
    }
    sources.push_back({normalized_path(source), !mount.read_only});
  }
  return sources;
}

std::vector<BindSource> host_paths_of(const TaskSpec& spec) {
  std::vector<BindSource> paths = bind_sources(spec);
  for (const Mount& mount : spec.container.mounts) {
    if (!mount.is_volume() || mount.volume.driver.options.empty()) continue;
    const Volume volume{{}, {}, mount.volume.driver.options};
    const std::string device = volume.option("device");
    if (volume.is_bind() && device.starts_with('/') && !device.contains("{{"))
      paths.push_back({normalized_path(device), !mount.read_only && !volume.has_flag("ro")});
  }
  return paths;
}

bool has_host_paths(const TaskSpec& spec) {
  return has_bind_sources(spec) || !host_paths_of(spec).empty();
}

bool has_shared_binds(const TaskSpec& spec) { return spec.container.labels.contains(kBindsLabel); }

}  // namespace es
