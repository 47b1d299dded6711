// The list of a bind source's files, which comes with a stack. A list that parses survives printing.

#include "platform/linux/layers/file_list.h"

#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::layers;
  const auto files = parse_file_list(es::fuzz::Input(data, size).view());
  if (!files.ok()) return 0;
  const std::string printed = print_file_list(*files);
  const auto again = parse_file_list(printed);
  ES_ASSERT(again.ok() && print_file_list(*again) == printed);
  return 0;
}
