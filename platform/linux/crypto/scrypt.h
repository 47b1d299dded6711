#pragma once
// scrypt (RFC 7914): derives a key from a passphrase, slowly and with much memory. mbedTLS does not
// have it, and that of OpenSSL would link its whole provider framework.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "platform/linux/crypto/secret.h"

namespace es::crypto {

// The block size r is always 8, so the memory is 2^log2_n KiB.
struct ScryptCost {
  uint8_t log2_n = 0;  // 1 to 20
  uint8_t passes = 0;  // p; at least 1. They run one after the other.
};

Secret scrypt(std::string_view passphrase, std::string_view salt, ScryptCost cost,
              size_t key_bytes);

}  // namespace es::crypto
