#include "services/cli/client/archive_download.h"

#include <unistd.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/output_file.h"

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
  const auto download = [&](int file) { return download_to(endpoint, target, file); };
  return path.empty() ? download(STDOUT_FILENO) : write_output_file(path, download);
}

}  // namespace es::cli
