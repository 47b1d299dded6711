#include "services/cli/client/image_loading.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/json/json.h"

namespace es::cli {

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

}  // namespace es::cli
