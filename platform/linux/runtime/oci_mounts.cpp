#include "platform/linux/runtime/oci_mounts.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/model/volume.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/oci_devices.h"
#include "platform/linux/runtime/secret_mounts.h"

namespace es::runtime {

namespace {

using Texts = std::vector<std::string>;

// Leaves the list of options open.
void begin_mount(JsonWriter& out, std::string_view type, std::string_view source,
                 std::string_view target, const Texts& options) {
  out.begin_object();
  out.member("destination", target);
  out.member("type", type);
  out.member("source", source);
  out.begin_array("options");
  for (const std::string& option : options) out.text(option);
}

void end_mount(JsonWriter& out) {
  out.end_array();
  out.end_object();
}

void write_mount(JsonWriter& out, std::string_view type, std::string_view source,
                 std::string_view target, const Texts& options) {
  begin_mount(out, type, source, target, options);
  end_mount(out);
}

void write_docker_mounts(JsonWriter& out, const ports::ContainerConfig& config,
                         const BundleInfo& info) {
  write_mount(out, "proc", "proc", "/proc", {"nosuid", "noexec", "nodev"});
  write_mount(out, "tmpfs", "tmpfs", "/dev", {"nosuid", "strictatime", "mode=755", "size=65536k"});
  // By default, all containers together can have 3,072 terminals; see pty(7).
  write_mount(
      out, "devpts", "devpts", "/dev/pts",
      {"nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5", "max=1024"});
  const TaskSettings& settings = config.settings;
  const Texts sysfs_options = {"nosuid", "noexec", "nodev", settings.privileged ? "rw" : "ro"};
  write_mount(out, "sysfs", "sysfs", "/sys", sysfs_options);
  write_mount(out, "cgroup", "cgroup", "/sys/fs/cgroup", sysfs_options);
  write_mount(out, "mqueue", "mqueue", "/dev/mqueue", {"nosuid", "noexec", "nodev"});
  if (settings.ipc == IpcMode::kHost)
    write_mount(out, "bind", "/dev/shm", "/dev/shm", {"rbind", "rprivate", "nosuid", "nodev"});
  if (settings.ipc == IpcMode::kPrivate)
    write_mount(
        out, "tmpfs", "shm", "/dev/shm",
        {"nosuid", "noexec", "nodev", "mode=1777", "size=" + std::to_string(settings.shm_bytes)});
  if (config.init)
    write_mount(out, "bind", info.directory + "/docker-init", kInitPath,
                {"rbind", "rprivate", "ro", "exec"});
}

std::string octal(uint32_t value) {
  std::string text;
  for (; value > 0; value >>= 3) text.insert(text.begin(), static_cast<char>('0' + (value & 7)));
  return text.empty() ? "0" : text;
}

Status check_target(const Mount& mount) {
  const bool escapes_root = (mount.target + "/").find("/../") != std::string::npos;
  if (mount.target.starts_with('/') && mount.target != "/" && !escapes_root) return {};
  return invalid("invalid mount target \"" + mount.target +
                 "\": it must be an absolute path below /");
}

// Follows the links of the image that lead nowhere, because crun mounts nothing at such a link. They are
// resolved inside the container's root. The OCI runtime resolves all other links, and refuses a loop.
std::string without_dangling_links(const layers::RootedDir& root, std::string target) {
  constexpr int kMaxLinks = 40;  // as in path_resolution(7)
  for (int links = 0; links < kMaxLinks; ++links) {
    std::string missing;
    std::string existing = target.substr(1);
    std::optional<std::string> parent = root.real_path(existing);
    for (; !parent && !existing.empty(); parent = root.real_path(existing))
      missing = std::exchange(existing, layers::parent_path(existing));
    if (!parent || missing.empty()) break;
    const std::string name = missing.substr(missing.rfind('/') + 1);
    const std::string link = os::link_target(root.descriptor(), "./" + *parent + "/" + name);
    const Result<std::string> resolved =
        layers::RootedDir::clean(link.starts_with('/') ? link : *parent + "/" + link);
    if (link.empty() || !resolved.ok()) break;
    target = normalized_path(*resolved + target.substr(missing.size() + 1));
  }
  return target;
}

Texts tmpfs_options(const Mount& mount) {
  Texts options = {"nosuid", "nodev", "noexec",
                   "mode=" + octal(mount.tmpfs_mode.value_or(kDefaultTmpfsMode) & 07777)};
  if (mount.tmpfs_size_bytes > 0)
    options.push_back("size=" + std::to_string(mount.tmpfs_size_bytes));
  if (mount.read_only) options.push_back("ro");
  return options;
}

Texts bind_options(const Mount& mount) {
  const Volume volume{{}, {}, mount.volume.driver.options};
  Texts options = {"rbind",
                   std::string(to_string(mount.propagation.value_or(MountPropagation::kRprivate)))};
  // With "rprivate", crun would make the bind mount recursive, too.
  if (volume.is_bind() && !volume.has_flag("rbind")) options = {"bind", "private"};
  if (mount.read_only) options.emplace_back("ro");
  for (const char* flag : {"nosuid", "nodev", "noexec"}) {
    if (volume.has_flag(flag)) options.emplace_back(flag);
  }
  return options;
}

std::string_view required_propagation(const Mount& mount) {
  using enum MountPropagation;
  if (mount.propagation == kShared || mount.propagation == kRshared) return "shared";
  return mount.propagation == kSlave || mount.propagation == kRslave ? "slave" : "";
}

// OCI runtimes clear the flags of the source that are not named again. So this names all of them,
// and the shim removes those that do not apply.
BindSource write_bind_mount(JsonWriter& out, const Mount& mount, const BundleInfo& info) {
  begin_mount(out, "bind", mount.source, mount.target, bind_options(mount));
  const size_t offset = out.bytes().size();
  for (const char* flag : {"ro", "nosuid", "nodev", "noexec"}) out.text(flag);
  if (mount.read_only && info.recursive_read_only) out.text("rro");
  end_mount(out);
  const Volume volume{{}, mount.volume.labels, mount.volume.driver.options};
  return {mount.source, offset, !mount.read_only && holds_state(volume),
          required_propagation(mount)};
}

}  // namespace

// A kernel that has the call refuses these arguments.
bool has_recursive_read_only() {
  return syscall(SYS_mount_setattr, -1, "", 0, nullptr, size_t{0}) != 0 && errno == EINVAL;
}

std::vector<std::string> mount_points(const ports::ContainerConfig& config) {
  Texts paths = {"/proc", "/dev", "/sys", "/etc/hostname", "/etc/hosts", "/etc/resolv.conf"};
  if (config.init) paths.emplace_back(kInitPath);
  for (const Mount& mount : config.mounts) paths.push_back(mount.target);
  for (const ports::ContainerFile& file : config.files) paths.push_back(file.path);
  return paths;
}

Result<std::vector<BindSource>> write_mounts(JsonWriter& out, const ports::ContainerConfig& config,
                                             const BundleInfo& info) {
  struct Entry {
    Mount mount;
    bool is_bundle_file = false;  // the daemon has written its source
  };
  std::vector<Entry> entries;  // sorted below, so that a volume at /etc does not hide these
  for (const std::string path : {"/etc/hostname", "/etc/hosts", "/etc/resolv.conf"}) {
    const bool is_read_only =
        config.read_only || std::ranges::count(info.read_only_files, path) > 0;
    entries.push_back({{MountType::kBind, info.directory + path, path, is_read_only}, true});
  }
  for (const Mount& mount : config.mounts) entries.push_back({mount});
  for (size_t i = 0; i < config.files.size(); ++i)
    entries.push_back({{MountType::kBind, secret_mount_source(info.directory, config.files, i),
                        config.files[i].path, true},
                       true});
  const Result<layers::RootedDir> root = layers::RootedDir::open(config.rootfs);
  for (auto& [mount, is_bundle_file] : entries) {
    ES_CHECK(check_target(mount));
    mount.target = normalized_path(mount.target);
    if (root.ok() && !is_bundle_file) mount.target = without_dangling_links(*root, mount.target);
  }
  std::ranges::stable_sort(
      entries, {}, [](const Entry& entry) { return std::ranges::count(entry.mount.target, '/'); });
  out.begin_array("mounts");
  write_docker_mounts(out, config, info);
  std::vector<BindSource> sources;
  for (const auto& [mount, is_bundle_file] : entries) {
    ES_CHECK(check_target(mount));
    if (is_bundle_file)
      write_mount(out, "bind", mount.source, mount.target, bind_options(mount));
    else if (mount.type == MountType::kBind)
      sources.push_back(write_bind_mount(out, mount, info));
    else if (mount.type == MountType::kTmpfs)
      write_mount(out, "tmpfs", "tmpfs", mount.target, tmpfs_options(mount));
    else  // volumes have become bind mounts
      return invalid("unknown mount type");
  }
  for (const ContainerEdits::Mount& mount : info.edits.mounts)
    write_mount(out, mount.type, mount.source, mount.target, mount.options);
  for (const DeviceNode& node : info.edits.nodes) {
    if (is_bind_mounted(node, config))
      write_mount(out, "bind", node.host_path, node.path, {"bind", "private", "ro", "dev"});
  }
  out.end_array();
  return sources;
}

}  // namespace es::runtime
