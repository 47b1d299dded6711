// Bind mounts never allow more than the node's own mounts do. OCI runtimes differ here, so each
// case runs with all of them.

#include <sys/mount.h>

#include <filesystem>
#include <fstream>

#include "doctest/doctest.h"
#include "platform/linux/runtime/oci_mounts.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

// A tmpfs on the node. `flags` apply to the mount; the file system itself stays writable.
class NodeMount {
 public:
  explicit NodeMount(std::string path, unsigned long flags = 0) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    REQUIRE(mount("tmpfs", path_.c_str(), "tmpfs", 0, nullptr) == 0);
    std::ofstream(path_ + "/file") << "text\n";
    REQUIRE(mount(nullptr, path_.c_str(), nullptr, MS_REMOUNT | MS_BIND | flags, nullptr) == 0);
  }
  ~NodeMount() { umount2(path_.c_str(), MNT_DETACH); }
  NodeMount(const NodeMount&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

Mount bind_mount(const std::string& source, bool read_only = false) {
  return {MountType::kBind, source, "/mnt", read_only};
}

Mount bind_volume(const std::string& name, const std::string& device, const std::string& flags) {
  Mount volume{MountType::kVolume, name, "/mnt"};
  volume.volume.driver.options = {{"type", "none"}, {"device", device}, {"o", flags}};
  return volume;
}

// One line for each mount at or below /mnt in a container: its path and flags.
std::string mounts_seen(Sandbox& sandbox, std::vector<Mount> mounts) {
  auto config = sandbox.script(
      "while read a b c d path flags rest; do case $path in /mnt*) echo $path ${flags%,*time}; "
      "esac; done < /proc/self/mountinfo");
  config.mounts = std::move(mounts);
  return sandbox.run(config);
}

ES_CONTAINER_TEST("only a directory that the container can write to makes it stateful") {
  Sandbox sandbox;
  const NodeMount plain(sandbox.directory() + "/plain");
  const NodeMount locked(sandbox.directory() + "/locked", MS_RDONLY);
  Mount cache{MountType::kVolume, "cache", "/mnt"};
  cache.volume.labels[kDisposableLabel] = "true";
  const std::pair<Mount, Storage> cases[] = {
      {bind_mount(plain.path()), Storage::kStateful},
      {bind_mount(plain.path(), true), Storage::kStateless},
      {bind_mount(locked.path()), Storage::kStateless},
      {Mount{MountType::kBind, plain.path() + "/file", "/given"}, Storage::kStateless},
      {Mount{MountType::kTmpfs, "", "/mnt"}, Storage::kStateless},
      {Mount{MountType::kVolume, "data", "/mnt"}, Storage::kStateful},
      {Mount{MountType::kVolume, "data", "/mnt", true}, Storage::kStateless},
      {cache, Storage::kStateless},
      // The labels of the existing volume count.
      {Mount{MountType::kVolume, "cache", "/mnt"}, Storage::kStateless}};
  for (const auto& one : cases) {
    CAPTURE(one.first.source);
    auto config = sandbox.script("true");
    config.mounts = {one.first};
    sandbox.run(config);
    REQUIRE(sandbox.started(config.task) != nullptr);
    CHECK(sandbox.started(config.task)->storage == one.second);
  }
}

ES_CONTAINER_TEST("a bind mount keeps the flags of its source") {
  for (const std::string& oci_runtime : installed_oci_runtimes()) {
    CAPTURE(oci_runtime);
    Sandbox sandbox(oci_runtime);
    const NodeMount stick(sandbox.directory() + "/stick", MS_NOSUID | MS_NODEV | MS_NOEXEC);
    const NodeMount plain(sandbox.directory() + "/plain");
    const NodeMount locked(sandbox.directory() + "/locked", MS_RDONLY | MS_NODEV);
    const std::string link = plain.path() + "/link";
    std::filesystem::create_symlink(stick.path(), link);
    const std::pair<Mount, std::string> cases[] = {
        {bind_mount(stick.path()), "rw,nosuid,nodev,noexec"},
        {bind_mount(stick.path(), true), "ro,nosuid,nodev,noexec"},
        {bind_mount(link), "rw,nosuid,nodev,noexec"},
        {bind_mount(plain.path()), "rw"},
        {bind_mount(locked.path()), "ro,nodev"},
        {bind_volume("one", stick.path(), "bind"), "rw,nosuid,nodev,noexec"},
        {bind_volume("two", locked.path(), "bind,noexec"), "ro,nodev,noexec"}};
    for (const auto& [requested, flags] : cases)
      CHECK(mounts_seen(sandbox, {requested}) == "/mnt " + flags + "\n");
    CHECK(mounts_seen(sandbox, {{MountType::kBind, stick.path() + "/file", "/mnt2/file", true},
                                bind_mount(plain.path())}) ==
          "/mnt rw\n/mnt2/file ro,nosuid,nodev,noexec\n");
  }
}

ES_CONTAINER_TEST("a read-only mount is read-only in its submounts") {
  if (skipped_unless(has_recursive_read_only(), "needs Linux 5.12")) return;
  for (const std::string& oci_runtime : installed_oci_runtimes()) {
    CAPTURE(oci_runtime);
    Sandbox sandbox(oci_runtime);
    const NodeMount top(sandbox.directory() + "/top");
    const NodeMount below(top.path() + "/below", MS_NOEXEC);
    const std::string read_only = "/mnt ro\n/mnt/below ro,noexec\n";
    CHECK(mounts_seen(sandbox, {bind_mount(top.path(), true)}) == read_only);
    CHECK(mounts_seen(sandbox, {bind_volume("one", top.path(), "rbind,ro")}) == read_only);
    CHECK(mounts_seen(sandbox, {bind_mount(top.path())}) == "/mnt rw\n/mnt/below rw,noexec\n");
    // The service's own mounts keep their mode.
    std::filesystem::create_directory(top.path() + "/scratch");
    CHECK(mounts_seen(sandbox,
                      {bind_mount(top.path(), true), {MountType::kTmpfs, "", "/mnt/scratch"}}) ==
          read_only + "/mnt/scratch rw,nosuid,nodev,noexec\n");
  }
}

ES_CONTAINER_TEST("a volume with o=bind has no submounts") {
  for (const std::string& oci_runtime : installed_oci_runtimes()) {
    CAPTURE(oci_runtime);
    Sandbox sandbox(oci_runtime);
    const NodeMount top(sandbox.directory() + "/top");
    const NodeMount below(top.path() + "/below");
    CHECK(mounts_seen(sandbox, {bind_volume("one", top.path(), "bind")}) == "/mnt rw\n");
  }
}

}  // namespace

}  // namespace es::runtime
