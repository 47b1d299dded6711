// What we parse of a registry's response: the challenge, the location, and the body of an error.

#include "services/shared/registry/challenge.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::registry;
  const std::string_view text = es::fuzz::Input(data, size).view();
  Challenge::parse(text);
  const auto next = Url::parse("https://registry/v2/")->resolve(text);
  ES_ASSERT(!next.ok() ||
            (next->authority() + next->target).find_first_of(" \r\n") == std::string::npos);
  ES_ASSERT(!error_from_response(401, text).message.empty());
  return 0;
}
