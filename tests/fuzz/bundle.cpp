// The header of a bundle. Anybody can sign one, so the input is also read as a signed manifest.

#include "core/base/base64.h"
#include "services/shared/bundle/manifest.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const auto key = es::crypto::PrivateKey::generate();
  std::string text(es::fuzz::Input(data, size).view());
  if (text.starts_with('{')) {
    text = "edgeswarm bundle 1\n" + text + "\n";
    text += es::base64(key.public_key()) + " " + es::base64(key.sign(text)) + "\n";
  }
  const auto header = es::bundle::parse_header(text);
  ES_ASSERT(!header.ok() || header->size_bytes <= text.size());
  return 0;
}
