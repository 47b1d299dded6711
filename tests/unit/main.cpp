#define DOCTEST_CONFIG_IMPLEMENT
#include <cstdio>

#include "doctest/doctest.h"
#include "tests/unit/skip.h"

int main(int argc, char** argv) {
  doctest::Context context(argc, argv);
  const int status = context.run();
  // tests/summary.py reads this line
  std::printf("%zu test cases skipped\n", es::skipped_cases.size());
  return status;
}
