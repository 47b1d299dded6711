#include "services/client/stack/bind_sources.h"

#include <sys/stat.h>

#include <cerrno>
#include <map>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/layers/file_list.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/engine/signing_key.h"
#include "services/client/stack/file_image.h"
#include "services/client/stack/git_files.h"
#include "services/shared/config/settings.h"

namespace es::client {

namespace {

// Above this content, an image takes the place of configs, which every manager holds in memory.
constexpr size_t kMaxConfigContentBytes = 1 << 20;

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

BindSources find_bind_sources(const Stack& stack) {
  BindSources sources;
  for (const StackService& one : stack.services) {
    for (const Mount& mount : one.container().mounts) {
      if (!one.is_relative(mount)) continue;
      BindSource& source = sources[mount.source];
      if (source.mount_count++ == 0) source.location = one.location;
      source.is_written = source.is_written || !mount.read_only;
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

// An ordinary config is enough for most read-only files. Users can inspect it.
Status add_plain_file(const struct stat& info, ProjectPath& out) {
  if (info.st_size == 0 || static_cast<uint64_t>(info.st_size) > kBindPartBytes) return {};
  ES_TRY(const std::string content, os::read_file(out.path, kBindPartBytes));
  out.archive = std::exchange(out.data, base64(content));
  out.owner = PlainFileOwner{std::to_string(info.st_uid), std::to_string(info.st_gid),
                             static_cast<uint32_t>(info.st_mode & 0777)};
  return {};
}

// The tag of the image is the digest of the list, so that a fresh checkout finds the same image.
Status read_source(const BindSource& source, const std::string& repository, ProjectPath& out) {
  ES_CHECK(source.status);
  if (source.is_missing) {
    // Services that share a new directory may run as different users.
    out.data = base64(
        layers::pack_empty_directory(source.is_volume && source.mount_count > 1 ? 0777 : 0755));
    return {};
  }
  if (!S_ISDIR(source.info.st_mode) && !S_ISREG(source.info.st_mode))
    return invalid("it is neither a file nor a directory");
  ES_TRY(const layers::FileList files, layers::list_files(out.walk()));
  const std::string list = layers::print_file_list(files);
  out.files = base64(list);
  // A read-only path may still have the volume of an earlier deploy.
  out.tracked_data = tracked_data_of(out, files);
  uint64_t bytes = 0;
  for (const auto& [path, file] : files) bytes += file.size_bytes;
  if (bytes <= kMaxConfigContentBytes) {
    const Result<std::string> archive = layers::pack_tree(out.walk());
    if (!archive.ok() && archive.error().code != Errc::kLimit) return archive.error();
    if (archive.ok()) out.data = base64(*archive);
  }
  if (out.data.empty())
    out.image = repository + ":" + layers::digest_of(list).substr(sizeof "sha256", 24);
  else if (out.use == PathUse::kFile)
    return add_plain_file(source.info, out);
  return {};
}

Status check_for_secrets(const BoundPath& source, const BindOptions& options,
                         std::vector<std::string>& warnings) {
  constexpr size_t kMaxSecretFileBytes = 16 << 10;
  for (const auto& [listed, file] : source.content.file_list()) {
    const std::string path = listed == layers::kSingleFilePath ? "" : listed;
    const std::string title = source.title_of(listed);
    if (title.ends_with("/.env") || title.ends_with("/.git"))
      warnings.push_back(
          "WARNING: " + title +
          " is packed with the stack, and not encrypted; bind only what the service needs");
    if (file.kind == layers::TarEntry::Kind::kFile && file.size_bytes < kMaxSecretFileBytes &&
        is_own_secret(os::read_small_file(source.content.path + path).value_or(""), options))
      return invalid(title +
                     " has a secret key of edgeswarm, and would be packed with the stack; move it "
                     "out of the project, as to ~/.config/edgeswarm");
  }
  return {};
}

}  // namespace

std::string path_below(const std::string& directory, const std::string& path) {
  return path.starts_with(directory + "/") ? path.substr(directory.size()) : "";
}

std::vector<BoundPath> read_bind_sources(compose::Project& project, const Stack& stack,
                                         const BindOptions& options) {
  const BindSources sources = find_bind_sources(stack);
  std::vector<BoundPath> paths;
  for (const auto& [path, source] : sources) {
    const std::string name = path_from(project.directory, path);
    BoundPath bound{name, source.location, {}};
    ProjectPath& out = bound.content;
    out.path = path;
    out.is_missing = source.is_missing;
    out.use = source.is_volume                                    ? PathUse::kVolume
              : source.is_missing || S_ISDIR(source.info.st_mode) ? PathUse::kDirectory
              : source.is_written                                 ? PathUse::kFileVolume
                                                                  : PathUse::kFile;
    for (const auto& [other_path, other] : sources) {
      if (const std::string rest = path_below(path, other_path); other.is_volume && !rest.empty())
        out.emptied.push_back(rest);
    }
    if (const Status read = read_source(source, file_image_repository(project.name, name), out);
        !read.ok()) {
      out.error = "cannot mount " + name + ": " + read.error().message +
                  "; put it into the image, or copy it to the node and bind its absolute path" +
                  (source.is_volume ? ", or use a named volume and `edgeswarm cp`" : "");
    }
    // A checkout often has an empty ./data, which is not meant to replace the database.
    out.replaces = options.replaces_files && !out.files.empty();
    out.on_conflict = options.on_conflict;
    out.is_forced = options.is_forced;
    if (const Status checked = check_for_secrets(bound, options, project.warnings); !checked.ok())
      out.error = checked.error().message;
    paths.push_back(std::move(bound));
  }
  return paths;
}

bool is_own_secret(const std::string& text, const BindOptions& options) {
  const auto has_secret = [](std::string_view line) {
    constexpr size_t kMinSecretBytes = 64;  // an example in a README is shorter
    const std::string_view key = trimmed(cut_at(line, '=').first);
    return (key == config::kSiteSecretKey || key == config::kJoinTokenKey) &&
           line.size() > kMinSecretBytes;
  };
  return text.find(trimmed(kSigningKeyMark)) != text.npos ||
         (!text.empty() && text == options.signing_key) ||
         std::ranges::any_of(split_nonempty(text, '\n'), has_secret);
}

}  // namespace es::client
