// The public key of a site, and a sealed part.

#include "services/shared/bundle/sealing.h"
#include "platform/linux/crypto/hpke.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace hpke = es::crypto::hpke;
  static const std::string key(32, 'k');
  static const std::string point = hpke::public_key_of(key).value();
  const std::string text(es::fuzz::Input(data, size).view());
  if (const auto site = es::bundle::Recipient::parse(text); site.ok()) {
    ES_ASSERT(es::bundle::Recipient::parse(site->to_string())->public_key == site->public_key);
    ES_ASSERT(hpke::seal(site->public_key, {site->name}, text).ok());
  }
  // The fuzzer would not find a point on the curve.
  ES_ASSERT(!hpke::open(key, {text}, text.starts_with('+') ? point + text.substr(1) : text).ok());
  return 0;
}
