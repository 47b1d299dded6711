#include <fcntl.h>
#include <unistd.h>

#include "platform/linux/os/file.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/archive_upload.h"
#include "services/cli/client/image_loading.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"

namespace es::cli {

namespace {

// Redraws the line if its text has changed.
void show_upload(const Console& console, uint64_t sent_bytes, std::string& shown) {
  const std::string text = "Sent " + human_size(sent_bytes);
  if (text == shown) return;
  shown = text;
  console.out("\r" + text + "\033[K");
}

}  // namespace

Result<int> image_load(Call& call) {
  std::string input;
  bool quiet = false;
  Syntax syntax(call, {"image load -i app.tar.gz", "image load < app.tar"});
  syntax.text(input, "i,input", "FILE",
              "Archive from `docker save` or in OCI format; gzip and zstd are accepted "
              "(default: standard input)");
  syntax.flag(quiet, "q,quiet", "Print nothing on success");
  if (const auto code = syntax.parse()) return *code;
  const bool is_standard_input = input.empty() || input == "-";
  os::FileHandle file;
  if (!is_standard_input) {
    ES_TRY(file, os::open_file(input, O_RDONLY));
  }
  const int archive = is_standard_input ? STDIN_FILENO : file.get();
  if (::isatty(archive) == 1)
    return syntax.usage_error(
        "standard input is a terminal; use -i FILE, or pipe an archive to this command");

  std::string shown;
  http::ClientRequest request = load_request(quiet);
  if (call.console.is_terminal && !quiet) {
    request.on_upload_progress = [&](uint64_t sent_bytes) {
      show_upload(call.console, sent_bytes, shown);
    };
  }
  const auto response = upload_archive(call.endpoint, archive, std::move(request));
  if (!shown.empty()) call.console.out("\r\033[K");
  if (!response.ok()) return response.error();
  ES_CHECK(print_load_response(call.console, response->body, quiet));
  return kExitSuccess;
}

}  // namespace es::cli
