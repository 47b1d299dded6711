// Compose files, with a form feed between them: read, merged and printed, as by `stack config`.

#include "core/base/text.h"
#include "services/cli/compose/project.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::cli::compose;
  Project project{"stack", "/", {{"A", "a: 'b'"}, {"B", ""}}, {}, {}};
  for (const std::string_view text : es::parts_of(es::fuzz::Input(data, size).view(), '\f')) {
    if (!project.add_file(text, "file").ok()) return 0;
  }
  static_cast<void>(read_yaml(write_yaml(project.document), "again").ok());
  return 0;
}
