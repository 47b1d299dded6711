#include "platform/linux/runtime/oci_mounts.h"

#include <algorithm>

#include "core/model/volume.h"
#include "platform/linux/runtime/given_files.h"

namespace es::runtime {

namespace {

using Texts = std::vector<std::string>;

void write_mount(JsonWriter& out, std::string_view type, std::string_view source,
                 std::string_view target, const Texts& options) {
  out.begin_object();
  out.member("destination", target);
  out.member("type", type);
  out.member("source", source);
  out.member_texts("options", options);
  out.end_object();
}

void write_docker_mounts(JsonWriter& out, const ports::ContainerConfig& config,
                         const BundleFacts& facts) {
  write_mount(out, "proc", "proc", "/proc", {"nosuid", "noexec", "nodev"});
  write_mount(out, "tmpfs", "tmpfs", "/dev", {"nosuid", "strictatime", "mode=755", "size=65536k"});
  write_mount(out, "devpts", "devpts", "/dev/pts",
              {"nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5"});
  write_mount(out, "sysfs", "sysfs", "/sys", {"nosuid", "noexec", "nodev", "ro"});
  write_mount(out, "cgroup", "cgroup", "/sys/fs/cgroup", {"nosuid", "noexec", "nodev", "ro"});
  write_mount(out, "mqueue", "mqueue", "/dev/mqueue", {"nosuid", "noexec", "nodev"});
  write_mount(out, "tmpfs", "shm", "/dev/shm",
              {"nosuid", "noexec", "nodev", "mode=1777", "size=67108864"});
  if (config.init)
    write_mount(out, "bind", facts.directory + "/docker-init", kInitPath,
                {"rbind", "rprivate", "ro", "exec"});
}

std::string octal(uint32_t value) {
  std::string text;
  for (; value > 0; value >>= 3) text.insert(text.begin(), static_cast<char>('0' + (value & 7)));
  return text.empty() ? "0" : text;
}

bool leaves_the_root(const std::string& target) {
  return target == ".." || target.starts_with("../") || target.ends_with("/..") ||
         target.find("/../") != std::string::npos;
}

Status write_asked(JsonWriter& out, const Mount& mount) {
  if (mount.target.empty() || mount.target[0] != '/' || mount.target == "/" ||
      leaves_the_root(mount.target)) {
    return invalid("invalid mount target \"" + mount.target +
                   "\": it must be an absolute path below /");
  }
  Texts options;
  switch (mount.type) {
    case MountType::kTmpfs:
      options = {"nosuid", "nodev", "noexec",
                 "mode=" + octal(mount.tmpfs_mode.value_or(kDefaultTmpfsMode) & 07777)};
      if (mount.tmpfs_size_bytes > 0)
        options.push_back("size=" + std::to_string(mount.tmpfs_size_bytes));
      if (mount.read_only) options.push_back("ro");
      write_mount(out, "tmpfs", "tmpfs", mount.target, options);
      return {};
    case MountType::kBind:
      options = {"rbind",
                 std::string(to_string(mount.propagation.value_or(MountPropagation::kRprivate))),
                 mount.read_only ? "ro" : "rw"};
      // crun clears these flags of the source unless they are named again.
      for (const char* flag : {"nosuid", "nodev", "noexec"}) {
        if (Volume{{}, {}, mount.volume.driver.options}.has_flag(flag)) options.emplace_back(flag);
      }
      write_mount(out, "bind", mount.source, mount.target, options);
      return {};
    case MountType::kVolume:  // has become a bind mount
      break;
  }
  return invalid("unknown mount type");
}

}  // namespace

Status write_mounts(JsonWriter& out, const ports::ContainerConfig& config,
                    const BundleFacts& facts) {
  std::vector<Mount> mounts;  // sorted below, so that a volume at /etc does not hide these
  for (const std::string name : {"/hostname", "/hosts", "/resolv.conf"})
    mounts.push_back({MountType::kBind, facts.directory + name, "/etc" + name, config.read_only});
  mounts.insert(mounts.end(), config.mounts.begin(), config.mounts.end());
  for (size_t i = 0; i < config.files.size(); ++i)
    mounts.push_back({.source = given_file_path(facts.directory, i),
                      .target = config.files[i].path,
                      .read_only = true});
  const auto depth = [](const Mount& mount) {
    return std::ranges::count(plain_path(mount.target), '/');
  };
  std::stable_sort(mounts.begin(), mounts.end(),
                   [&](const Mount& a, const Mount& b) { return depth(a) < depth(b); });
  out.key("mounts");
  out.begin_array();
  write_docker_mounts(out, config, facts);
  for (const Mount& mount : mounts) ES_CHECK(write_asked(out, mount));
  out.end_array();
  return {};
}

}  // namespace es::runtime
