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
#include "services/client/console/document.h"
#include "services/client/engine/signing_key.h"
#include "services/client/stack/file_image.h"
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

// An ordinary config is enough for most read-only files. Users can inspect it.
Status add_plain_file(const std::string& path, const struct stat& info, Json& spec) {
  if (info.st_size == 0 || static_cast<uint64_t>(info.st_size) > kBindPartBytes) return {};
  ES_TRY(const std::string content, os::read_file(path, kBindPartBytes));
  spec["Archive"] = text_at(spec, "/Data");
  spec["Data"] = base64(content);
  spec["Owner"]["UID"] = std::to_string(info.st_uid);
  spec["Owner"]["GID"] = std::to_string(info.st_gid);
  spec["Owner"]["Mode"] = info.st_mode & 0777;
  return {};
}

// The tag of the image is the digest of the list, so that a fresh checkout finds the same image.
Status read_source(const BindSource& source, const std::string& repository, Json& spec) {
  ES_CHECK(source.status);
  if (source.is_missing) {
    // Services that share a new directory may run as different users.
    spec["Data"] = base64(
        layers::pack_empty_directory(source.is_volume && source.mount_count > 1 ? 0777 : 0755));
    return {};
  }
  if (!S_ISDIR(source.info.st_mode) && !S_ISREG(source.info.st_mode))
    return invalid("it is neither a file nor a directory");
  ES_TRY(const layers::FileList files, layers::list_files(walk_of(spec)));
  const std::string list = layers::print_file_list(files);
  spec["Files"] = base64(list);
  uint64_t bytes = 0;
  for (const auto& [path, file] : files) bytes += file.size_bytes;
  if (bytes <= kMaxConfigContentBytes) {
    const Result<std::string> archive = layers::pack_tree(walk_of(spec));
    if (!archive.ok() && archive.error().code != Errc::kLimit) return archive.error();
    if (archive.ok()) spec["Data"] = base64(*archive);
  }
  if (!spec.contains("Data"))
    spec["Image"] = repository + ":" + layers::digest_of(list).substr(sizeof "sha256", 24);
  else if (text_at(spec, "/Use") == kBindAsFile)
    return add_plain_file(text_at(spec, "/Path"), source.info, spec);
  return {};
}

Status check_for_secrets(const std::string& name, const Json& spec, const BindOptions& options,
                         std::vector<std::string>& warnings) {
  constexpr size_t kMaxSecretFileBytes = 16 << 10;
  for (const auto& [listed, file] :
       layers::parse_file_list(from_base64(text_at(spec, "/Files")).value_or("")).value_or({})) {
    const std::string path = listed == layers::kSingleFilePath ? "" : listed;
    const std::string title = name + path;
    if (title.ends_with("/.env") || title.ends_with("/.git"))
      warnings.push_back(
          "WARNING: " + title +
          " is packed with the stack, and not encrypted; bind only what the service needs");
    if (file.kind == layers::TarEntry::Kind::kFile && file.size_bytes < kMaxSecretFileBytes &&
        is_own_secret(os::read_small_file(text_at(spec, "/Path") + path).value_or(""), options))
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

void add_bind_sources(compose::Project& project, std::vector<compose::StackObject>& objects,
                      const BindOptions& options) {
  const BindSources sources = find_bind_sources(objects);
  for (const auto& [path, source] : sources) {
    const std::string name = path_from(project.directory, path);
    Json spec;
    spec["Path"] = path;
    spec["Missing"] = source.is_missing;
    spec["Use"] = source.is_volume                                    ? kBindAsVolume
                  : source.is_missing || S_ISDIR(source.info.st_mode) ? kBindAsDirectory
                  : source.is_written                                 ? kBindAsFileVolume
                                                                      : kBindAsFile;

    for (const auto& [other_path, other] : sources) {
      if (const std::string rest = path_below(path, other_path); other.is_volume && !rest.empty())
        spec["Emptied"].push_back(rest);
    }
    if (const Status read = read_source(source, file_image_repository(project.name, name), spec);
        !read.ok()) {
      spec["Error"] = "cannot mount " + name + ": " + read.error().message +
                      "; put it into the image, or copy it to the node and bind its absolute path" +
                      (source.is_volume ? ", or use a named volume and `edgeswarm cp`" : "");
    }
    // A checkout often has an empty ./data, which is not meant to replace the database.
    if (options.replaces_files && !text_at(spec, "/Files").empty()) spec["Replaces"] = true;
    if (options.on_conflict != ConflictChoice::kNone)
      spec["OnConflict"] = std::string(to_string(options.on_conflict));
    if (options.is_forced) spec["Forced"] = true;
    if (const Status checked = check_for_secrets(name, spec, options, project.warnings);
        !checked.ok())
      spec["Error"] = checked.error().message;
    objects.push_back({kBindKind, name, source.location, std::move(spec)});
  }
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
