// Compose files, with a form feed between them: read, merged, planned and printed, as by `stack
// config`. Each is also read as `.env`.

#include "core/base/text.h"
#include "services/client/compose/dotenv.h"
#include "services/client/compose/stack.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::client::compose;
  Project project{"stack", "/", {{"A", "a: 'b'"}, {"B", ""}}, {}, {}};
  for (const std::string_view text : es::split_nonempty(es::fuzz::Input(data, size).view(), '\f')) {
    // The keys `include` and `extends.file` would read files of this machine.
    if (text.find("include") != text.npos || text.find("file") != text.npos) return 0;
    Variables parsed;
    static_cast<void>(parse_dotenv(text, "file", project.variables, parsed, project.warnings).ok());
    if (!project.add_file(text, "file").ok()) return 0;
  }
  const std::string whole = write_yaml(project.document);
  static_cast<void>(read_yaml(whole, "again").ok());
  // The keys `file` and `env_file` would read files of this machine.
  if (whole.find("file") == whole.npos) static_cast<void>(plan_stack(project).ok());
  return 0;
}
