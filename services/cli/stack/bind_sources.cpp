#include "services/cli/stack/bind_sources.h"

#include <sys/stat.h>

#include <cerrno>
#include <map>

#include "core/base/base64.h"
#include "core/model/config_archive.h"
#include "platform/linux/layers/packed_tree.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/client/document.h"

namespace es::cli {

namespace {

constexpr size_t kMaxReadOnlyBytes = 1 << 20;
// After compression. Leaves 1 MiB of kMaxFileBytesPerTask for the other files of a task.
constexpr size_t kMaxFillBytes = 7 << 20;

struct BindSource {
  std::string location;  // of the first service that binds it
  size_t mount_count = 0;
  bool is_written = false;  // a mount is not read-only
  bool is_volume = false;
  bool is_missing = false;
  struct stat info{};
  Status status;  // of stat(2)
};
using BindSources = std::map<std::string, BindSource>;  // by absolute path

BindSources find_bind_sources(const std::vector<compose::StackObject>& objects) {
  BindSources sources;
  for (const compose::StackObject& one : objects) {
    for (const Json& mount : value_at(one.spec, "/TaskTemplate/ContainerSpec/Mounts")) {
      if (!mount.contains(compose::kRelativeMember)) continue;
      BindSource& source = sources[text_at(mount, "/Source")];
      if (source.mount_count++ == 0) source.location = one.location;
      source.is_written = source.is_written || !flag_at(mount, "/ReadOnly");
    }
  }
  // A directory comes before all that is in it. A reader must see what a writer writes there.
  for (auto& [path, source] : sources) {
    const bool is_found = stat(path.c_str(), &source.info) == 0;
    source.is_missing = !is_found && errno == ENOENT;
    if (!is_found && !source.is_missing) source.status = os::os_error("cannot read it");
    if (is_found && !S_ISDIR(source.info.st_mode)) continue;
    source.is_volume = source.is_written;
    for (const auto& [outer_path, outer] : sources) {
      if (outer.is_volume && !path_below(outer_path, path).empty()) source.is_volume = true;
    }
  }
  return sources;
}

// "./conf", "../shared"; the same wherever the project is.
std::string path_from(std::string directory, const std::string& path) {
  std::string up;
  for (; directory.size() > 1 && path != directory && path_below(directory, path).empty();
       directory.resize(directory.rfind('/')))
    up += up.empty() ? ".." : "/..";
  return (up.empty() ? "." : up) + (directory.size() > 1 ? path.substr(directory.size()) : path);
}

Result<std::string> pack_source(const BindSources& all, const std::string& path) {
  const BindSource& source = all.at(path);
  ES_CHECK(source.status);
  // Services that share a new directory may run as different users.
  if (source.is_missing)
    return layers::pack_empty_directory(source.is_volume && source.mount_count > 1 ? 0777 : 0755);
  if (!S_ISDIR(source.info.st_mode) && !S_ISREG(source.info.st_mode))
    return invalid("it is neither a file nor a directory");
  std::vector<std::string> inner_volumes;
  for (const auto& [other_path, other] : all) {
    if (std::string rest = path_below(path, other_path); other.is_volume && !rest.empty())
      inner_volumes.push_back(std::move(rest));
  }
  auto packed = layers::pack_tree(
      path, inner_volumes,
      source.is_volume ? layers::TreeLimits{kMaxFillArchiveBytes, kMaxFillArchiveBytes}
                       : layers::TreeLimits{kMaxReadOnlyBytes, kMaxMountedArchiveBytes});
  if (packed.ok() ? packed->size() <= kMaxFillBytes : packed.error().code != Errc::kLimit)
    return packed;
  return invalid(source.is_volume
                     ? "it is too large to fill a volume from (7 MiB compressed, 64 MiB in all)"
                     : "it has more than 1 MiB, so it cannot travel with the stack");
}

// An ordinary config is enough for most files. Any node can mount it, and users can inspect it.
Status read_source(const BindSources& all, const std::string& path, Json& spec) {
  const struct stat& info = all.at(path).info;
  if (S_ISREG(info.st_mode) && info.st_size > 0 &&
      static_cast<uint64_t>(info.st_size) <= kBindPartBytes) {
    ES_TRY(const std::string content, os::read_file(path, kBindPartBytes));
    spec["Data"] = base64(content);
    spec["Owner"]["UID"] = std::to_string(info.st_uid);
    spec["Owner"]["GID"] = std::to_string(info.st_gid);
    spec["Owner"]["Mode"] = info.st_mode & 0777;
    return {};
  }
  ES_TRY(const std::string archive, pack_source(all, path));
  spec["Data"] = base64(archive);
  return {};
}

}  // namespace

std::string path_below(const std::string& directory, const std::string& path) {
  return path.starts_with(directory + "/") ? path.substr(directory.size()) : "";
}

void add_bind_sources(const compose::Project& project, std::vector<compose::StackObject>& objects) {
  const BindSources sources = find_bind_sources(objects);
  for (const auto& [path, source] : sources) {
    const std::string name = path_from(project.directory, path);
    Json spec;
    spec["Path"] = path;
    spec["Missing"] = source.is_missing;
    spec["Use"] = source.is_volume                                    ? kBindAsVolume
                  : source.is_missing || S_ISDIR(source.info.st_mode) ? kBindAsDirectory
                                                                      : kBindAsFile;
    if (const Status read = read_source(sources, path, spec); !read.ok()) {
      spec["Error"] = "cannot mount " + name + ": " + read.error().message +
                      "; put it into the image, or copy it to the node and bind its absolute path" +
                      (source.is_volume ? ", or use a named volume and `edgeswarm cp`" : "");
    }
    objects.push_back({kBindKind, name, source.location, std::move(spec)});
  }
}

}  // namespace es::cli
