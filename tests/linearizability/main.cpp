// linearizability FILE: checks whether a correct cluster can produce the history in FILE (history.h
// describes the format). Exit status 0: it can; 1: it cannot, or the search was not decided; 2:
// FILE cannot be read.

#include <cstdio>
#include <string>

#include "tests/linearizability/checker.h"

namespace {

bool read_file(const char* path, std::string& out) {
  std::FILE* file = std::fopen(path, "rb");
  if (file == nullptr) return false;
  char buffer[65'536];
  size_t count = 0;
  while ((count = std::fread(buffer, 1, sizeof buffer, file)) > 0) out.append(buffer, count);
  const bool good = std::ferror(file) == 0;
  std::fclose(file);
  return good;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fputs("usage: linearizability FILE\n", stderr);
    return 2;
  }
  std::string text;
  if (!read_file(argv[1], text)) {
    std::fprintf(stderr, "linearizability: cannot read %s\n", argv[1]);
    return 2;
  }
  es::linearizability::History history;
  if (const std::string error = history.read(text); !error.empty()) {
    std::fprintf(stderr, "linearizability: %s\n", error.c_str());
    return 2;
  }
  const es::linearizability::Verdict verdict = es::linearizability::check(history);
  std::fputs(verdict.text.c_str(), stdout);
  const char* finding_names[] = {"linearizable", "NOT LINEARIZABLE", "UNDECIDED"};
  std::printf("%llu operations on %llu objects, %llu states: %s\n",
              static_cast<unsigned long long>(verdict.operations),
              static_cast<unsigned long long>(verdict.objects),
              static_cast<unsigned long long>(verdict.states),
              finding_names[static_cast<size_t>(verdict.finding)]);
  return verdict.is_linearizable() ? 0 : 1;
}
