#include "services/cli/client/archive_download.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/client/engine_client.h"

namespace es::cli {

namespace {

Status download_to(const std::string& endpoint, const std::string& target, int file) {
  Status written;
  bool has_begun = false;
  http::ClientRequest request;
  request.target = target;
  request.on_body = [&](std::string_view chunk) {
    has_begun = true;
    if (!os::write_all(file, chunk)) written = os::os_error("cannot write the archive");
    return written.ok();
  };
  const auto response = EngineClient(endpoint).request(std::move(request));
  if (response.ok()) return written;
  if (!has_begun) return response.error();
  return unavailable("the archive is incomplete: " + response.error().message +
                     "; see the log of the daemon on its node");
}

}  // namespace

Status download_archive(const std::string& endpoint, const std::string& target,
                        const std::string& path) {
  if (path.empty()) return download_to(endpoint, target, STDOUT_FILENO);
  struct stat existing{};
  if (lstat(path.c_str(), &existing) == 0 && !S_ISREG(existing.st_mode))
    return invalid(path + " is not a regular file; redirect standard output instead");
  std::string temp_path = path + ".XXXXXX";
  const os::FileHandle file(mkstemp(temp_path.data()));
  if (!file) return os::os_error("cannot create " + path);
  Status saved = download_to(endpoint, target, file.get());
  if (saved.ok())
    saved = fsync(file.get()) == 0
                ? os::rename_durably(temp_path, path.starts_with('/') ? path : "./" + path)
                : os::os_error("cannot write " + path);
  unlink(temp_path.c_str());
  return saved;
}

}  // namespace es::cli
