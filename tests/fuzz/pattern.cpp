// Patterns of filters: their validity does not depend on the text, and a glob without special
// characters matches itself.

#include "services/daemon/api/pattern.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  const std::string text = input.text(40);
  const std::string pattern = input.rest();
  ES_ASSERT(es::daemon::api::search_pattern(pattern, text).ok() ==
            es::daemon::api::search_pattern(pattern, "").ok());
  static_cast<void>(
      es::daemon::api::search_pattern(es::daemon::api::pattern_of_glob(pattern), text).ok());
  if (text.find_first_of("\\[") == std::string::npos)
    ES_ASSERT(
        es::daemon::api::search_pattern(es::daemon::api::pattern_of_glob(text), text).value());
  return 0;
}
