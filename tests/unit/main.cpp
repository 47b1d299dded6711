#define DOCTEST_CONFIG_IMPLEMENT
#include <cerrno>
#include <string>

#include "doctest/doctest.h"
#include "tests/unit/skip.h"

int main(int argc, char** argv) {
  doctest::Context context(argc, argv);
  // unit_raft may be a link to a program with more tests (toolchains/cmake/modules.cmake).
  const std::string name = program_invocation_short_name;
  if (name.starts_with("unit_"))
    context.addFilter("source-file", ("*tests/unit/" + name.substr(5) + "/*").c_str());
  const int status = context.run();
  // tests/summary.py reads this line
  std::printf("%zu test cases skipped\n", es::skipped_cases.size());
  return status;
}
