#include <fcntl.h>
#include <sys/stat.h>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

Status save_to(const Call& call, const std::vector<std::string>& names, int file) {
  std::vector<std::pair<std::string, std::string>> parameters;
  for (const std::string& name : names) parameters.emplace_back("names", name);
  Status written;
  http::ClientRequest request;
  request.target = "/images/get" + query(parameters);
  request.on_body = [&](std::string_view chunk) {
    if (!os::write_all(file, chunk)) written = os::os_error("cannot write the archive");
    return written.ok();
  };
  ES_CHECK(EngineClient(call.endpoint).request(std::move(request)));
  return written;
}

// Replaces `path` atomically and durably: it may be on a USB stick that is about to be unplugged.
Status save_as(const Call& call, const std::vector<std::string>& names, const std::string& path) {
  struct stat existing{};
  if (lstat(path.c_str(), &existing) == 0 && !S_ISREG(existing.st_mode))
    return invalid(path + " is not a regular file; redirect standard output instead");
  std::string temp_path = path + ".XXXXXX";
  const os::FileHandle file(mkstemp(temp_path.data()));
  if (!file) return os::os_error("cannot create " + path);
  Status saved = save_to(call, names, file.get());
  if (saved.ok())
    saved = fsync(file.get()) == 0
                ? os::rename_durably(temp_path, path.starts_with('/') ? path : "./" + path)
                : os::os_error("cannot write " + path);
  unlink(temp_path.c_str());
  return saved;
}

}  // namespace

Result<int> image_save(Call& call) {
  std::string output;
  std::vector<std::string> names;
  Syntax syntax(call,
                {"image save -o /media/usb/app.tar app:2", "image save app:2 | gzip > app.tar.gz"});
  syntax.text(output, "o,output", "FILE", "Write to FILE (default: standard output)");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (output.empty() && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; use -o FILE");

  ES_CHECK(output.empty() ? save_to(call, names, STDOUT_FILENO) : save_as(call, names, output));
  return kExitSuccess;
}

}  // namespace es::cli
