#include "platform/linux/crypto/scrypt.h"

#include <doctest.h>

#include "platform/linux/crypto/sha256.h"

namespace es::crypto {
namespace {

// The first case is from RFC 7914 §12, and the others are from OpenSSL.
TEST_CASE("scrypt derives the same keys as other implementations") {
  const struct {
    std::string passphrase;
    const char* salt;
    ScryptCost cost;
    const char* key;
  } cases[] = {
      {"pleaseletmein",
       "SodiumChloride",
       {14, 1},
       "7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2"},
      {"", "", {1, 1}, "ec57b472d742138d12501bc49372377b3b96d6a2ff9f6a53e769a63c429a1792"},
      {"pass", "salt", {4, 3}, "7fec2b41c3999dc4b9b41f7eae8fa46fcf929ef4788e8ba0eb1f0dc53396629f"},
      {std::string(10'000, 'x'),
       "NaCl",
       {1, 1},
       "4e3a52f46a20e1248c30cd285ca72900ba2c132063060fbb65286797633814df"},
      {std::string(100, 'x'),
       "NaCl",
       {10, 2},
       "845660dde6d6359e07ba9d696d38bcb26acbb36b2ccb356996a37b014ccf0610"}};
  for (const auto& one : cases)
    CHECK(to_hex(*digest_from(scrypt(one.passphrase, one.salt, one.cost, 32).view())) == one.key);
}

}  // namespace
}  // namespace es::crypto
