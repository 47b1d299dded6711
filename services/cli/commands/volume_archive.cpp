// `volume export` and `volume import`

#include <fcntl.h>
#include <unistd.h>

#include "platform/linux/os/file.h"
#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/archive_download.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// Empty for a standard stream.
std::string archive_file_in(const std::vector<std::string>& arguments) {
  return arguments.size() < 2 || arguments[1] == "-" ? std::string() : arguments[1];
}

}  // namespace

Result<int> volume_export(Call& call) {
  std::string node;
  std::vector<std::string> arguments;
  Syntax syntax(call, {"volume export shop_db db.tar", "volume export shop_db | gzip > db.tar.gz"});
  syntax.text(node, "node", "NODE",
              "Export the volume of this node (default: the node that it is bound to)");
  syntax.arguments(arguments, 1, 2);
  if (const auto code = syntax.parse()) return *code;
  const std::string path = archive_file_in(arguments);
  if (path.empty() && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; name a file");

  ES_CHECK(download_archive(
      call.endpoint,
      "/edgeswarm/v1/volumes/" + path_escape(arguments[0]) + "/export" + query({{"node", node}}),
      path));
  return kExitSuccess;
}

Result<int> volume_import(Call& call) {
  std::string node;
  std::vector<std::string> labels;
  std::vector<std::string> arguments;
  Syntax syntax(
      call, {"volume import shop_db db.tar.gz", "volume import --node pi-2 photos < photos.tar"});
  syntax.text(node, "node", "NODE",
              "Create the volume on this node (default: the node that is asked)");
  syntax.texts(labels, "label", "KEY=VALUE", "Add a label");
  syntax.arguments(arguments, 1, 2);
  if (const auto code = syntax.parse()) return *code;
  os::FileHandle file;
  if (const std::string path = archive_file_in(arguments); !path.empty()) {
    ES_TRY(file, os::open_file(path, O_RDONLY));
  }
  http::ClientRequest request;
  request.upload_fd = file ? file.get() : STDIN_FILENO;
  if (::isatty(request.upload_fd) == 1)
    return syntax.usage_error(
        "standard input is a terminal; name a file, or pipe an archive to this command");

  request.method = "PUT";
  request.target =
      "/edgeswarm/v1/volumes/" + path_escape(arguments[0]) + "/import" +
      query({{"node", node}, {"labels", labels.empty() ? "" : json::print(key_values(labels))}});
  ES_CHECK(EngineClient(call.endpoint).request(std::move(request)));
  call.console.out(arguments[0] + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
