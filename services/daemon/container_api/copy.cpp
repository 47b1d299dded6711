// `docker cp`

#include <fcntl.h>
#include <sys/stat.h>

#include "core/base/base64.h"
#include "core/base/utf8.h"
#include "platform/linux/layers/tree_archive.h"
#include "platform/linux/layers/tree_extractor.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::container_api {

namespace {

// A path as the container sees it, with its volumes.
struct ContainerPath {
  std::shared_ptr<os::FileHandle> root;
  std::string path;
  std::string container;

  static Result<ContainerPath> of(const CallPtr& call) {
    ES_CHECK(check_job_limit(context_of(call)));
    ES_TRY(const Task task, api::find_running_container(*call));
    if (call->query("path").empty()) return invalid("bad parameter: path cannot be empty");
    ES_TRY(os::FileHandle root, context_of(call).runtime()->open_proc_file(task.id, "root"));
    return ContainerPath{std::make_shared<os::FileHandle>(std::move(root)),
                         std::string(call->query("path")), call->argument(0)};
  }

  Error missing() const {
    if (errno == ENOENT)
      return not_found("Could not find the file " + shortened(path) + " in container " + container);
    return invalid(os::os_error(shortened(path)).message);
  }

  Result<os::FileHandle> open_directory(const std::string& directory) const {
    os::FileHandle opened = os::open_inside(root->get(), "./" + directory, O_RDONLY | O_DIRECTORY,
                                            os::Links::kFollowed);
    if (!opened) return missing();
    return opened;
  }

  std::string parent() const { return path.substr(0, path.rfind('/') + 1); }

  // Follows a link at the end only if a slash comes after it.
  Result<os::FileHandle> open() const {
    const std::string last = path.substr(parent().size());
    if (last.empty() || last == "." || last == "..") return open_directory(path);
    ES_TRY(const os::FileHandle directory, open_directory(parent()));
    os::FileHandle file(openat(directory.get(), last.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (!file) return missing();
    return file;
  }

  std::string name() const {
    const std::string bare = path.substr(0, path.find_last_not_of('/') + 1);
    const std::string last = bare.substr(bare.rfind('/') + 1);
    return last.empty() || last == ".." ? "." : last;
  }

  // Returns the final target of a chain of symbolic links.
  std::string resolved(int max_links) const {
    const std::string target = os::link_target(open().value_or({}).get(), "");
    if (target.empty() || max_links == 0) return path.starts_with('/') ? path : "/" + path;
    return ContainerPath{root, target.starts_with('/') ? target : parent() + target, container}
        .resolved(max_links - 1);
  }
};

http::Header stat_header(const ContainerPath& location, int file) {
  struct stat file_stat{};
  fstat(file, &file_stat);
  const uint32_t type = S_ISDIR(file_stat.st_mode)   ? 1u << 31
                        : S_ISLNK(file_stat.st_mode) ? 1u << 27
                                                     : 0;  // Go's os.FileMode
  const int64_t modified_s = std::clamp<int64_t>(file_stat.st_mtime, 1, INT64_MAX / seconds(1).ns);
  Json out;
  out["name"] = location.name();
  out["size"] = file_stat.st_size;
  out["mode"] = type | (file_stat.st_mode & 0777);
  out["mtime"] = json::rfc3339({seconds(modified_s).ns});
  out["linkTarget"] = S_ISLNK(file_stat.st_mode) ? location.resolved(os::kMaxLinks) : "";
  return {"X-Docker-Container-Path-Stat", base64(json::print(out))};
}

void copy_out(const CallPtr& call) {
  ES_REPLY_TRY(const ContainerPath location, call, ContainerPath::of(call));
  context_of(call).jobs.start(
      [call, location](const loop::Job& job) -> Status {
        ES_TRY(os::FileHandle file, location.open());
        const http::Header header = stat_header(location, file.get());
        layers::TreeArchive archive(
            call->request.method == "HEAD" ? os::FileHandle() : std::move(file), location.name());
        return send_archive(job, *call, {header}, archive);
      },
      [call](const Status& sent) { finish_archive(*call, sent); });
}

Result<std::unique_ptr<http::BodySink>> copy_in(const CallPtr& call) {
  ES_TRY(const ContainerPath location, ContainerPath::of(call));
  const auto extract = [location](const loop::Job&, layers::ByteSource& archive) -> Status {
    ES_CHECK(location.open_directory(location.path));
    return layers::extract_tree(archive, location.root->get(), location.path, os::Links::kFollowed);
  };
  return receive_archive(call, extract,
                         api::Call::then<void>(call, [call] { call->reply_empty(); }));
}

constexpr std::array kCopyRoutes{
    api::Route{"GET", "/containers/{}/archive", api::Access::kAnyNode, copy_out},
    api::Route{"PUT", "/containers/{}/archive", api::Access::kAnyNode, refuse_empty_archive,
               copy_in},
};

}  // namespace

std::span<const api::Route> copy_routes() { return kCopyRoutes; }

}  // namespace es::daemon::container_api
