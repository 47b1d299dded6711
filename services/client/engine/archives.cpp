#include "services/client/engine/archives.h"

#include <unistd.h>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/document.h"
#include "services/client/console/output_file.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json.h"

namespace es::client {

http::ClientRequest load_request(bool quiet) {
  http::ClientRequest request;
  request.method = "POST";
  request.target = "/images/load" + query({{"quiet", quiet ? "1" : ""}});
  request.headers = {{"Content-Type", "application/x-tar"}};
  return request;
}

Status print_load_response(const Console& console, std::string_view lines, bool quiet) {
  for (const std::string_view line : split_nonempty(lines, '\n')) {
    ES_TRY(const Json message, json::parse(line));
    if (const std::string error = text_at(message, "/error"); !error.empty())
      return Error{Errc::kIo, one_line(error)};
    std::string text = text_at(message, "/stream");
    const bool ends_line = text.ends_with('\n');
    if (ends_line) text.pop_back();
    if (!quiet) console.out(one_line(text) + (ends_line ? "\n" : ""));
  }
  return {};
}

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

Status download_archive(const std::string& endpoint, const std::string& target,
                        const std::string& path) {
  const auto download = [&](int file) { return download_to(endpoint, target, file); };
  return path.empty() ? download(STDOUT_FILENO) : write_output_file(path, download);
}

}  // namespace es::client
