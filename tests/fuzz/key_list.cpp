// A list of signing keys. Anybody can sign one, so the input is also read with a valid signature.

#include "services/shared/bundle/key_list.h"

#include "core/base/base64.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const auto key = es::crypto::PrivateKey::generate();
  std::string text(es::fuzz::Input(data, size).view());
  ES_ASSERT(!es::bundle::parse_key_list(text, "another key").ok());
  static_cast<void>(es::bundle::parse_key_list(text, "").ok());
  text += " " + es::base64(key.public_key()) + " " + es::base64(key.sign(text));
  const auto list = es::bundle::parse_key_list(text, "");
  if (!list.ok()) return 0;
  const es::bundle::Trust trust{{}, list->root_key, *list};
  ES_ASSERT(trust.check(list->keys.back(), text).ok() && !trust.check(list->keys.back(), "").ok());
  return 0;
}
