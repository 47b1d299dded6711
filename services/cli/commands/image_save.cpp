#include "services/cli/args/syntax.h"
#include "services/cli/client/archive_download.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"

namespace es::cli {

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

  std::vector<std::pair<std::string, std::string>> parameters;
  for (const std::string& name : names) parameters.emplace_back("names", name);
  ES_CHECK(download_archive(call.endpoint, "/images/get" + query(parameters), output));
  return kExitSuccess;
}

}  // namespace es::cli
