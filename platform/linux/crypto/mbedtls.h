#pragma once
// Common code for the users of mbedTLS, and all differences between its versions 3.6 and 4.1
// (docs/internals/design/code.md#libraries). Private to platform/linux.

#include <mbedtls/ssl.h>
#include <mbedtls/x509_crt.h>
#include <psa/crypto.h>

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/crypto/random.h"

namespace es::crypto {

inline const unsigned char* data_of(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

inline std::string_view view(const mbedtls_x509_buf& bytes) {
  return {reinterpret_cast<const char*>(bytes.p), bytes.len};
}

// "WHAT: message of mbedTLS". Pre: code < 0.
Error mbedtls_failure(Errc kind, std::string_view what, int code);

// Starts the library's PSA interface, once per process. Like fill_random(), it waits for entropy at
// boot, and asserts that it gets some.
void start_psa();

// Hold one around each call that may use a key or random numbers. It starts PSA. In the library's
// default configuration, nothing protects the global key store and generator, so there a guard also
// excludes other threads. Guards may be nested.
class PsaGuard {
 public:
  PsaGuard();
  PsaGuard(const PsaGuard&) = delete;
  PsaGuard& operator=(const PsaGuard&) = delete;
  ~PsaGuard();  // NOLINT(performance-trivially-destructible): it may unlock
};

struct DerivationInput {
  psa_key_derivation_step_t step;
  std::string_view bytes;
};

// Fills `out` by a key derivation function. Pre: `inputs` and the size suit `algorithm`.
void derive_bytes(psa_algorithm_t algorithm, std::initializer_list<DerivationInput> inputs,
                  std::span<char> out);

// True for a public or private ECDSA key on the curve P-256.
bool is_p256(const mbedtls_pk_context& key);

// Owns a structure of mbedTLS: calls its ..._init and ..._free.
template <class T, void (*init)(T*), void (*free)(T*)>
struct Owned {
  T native;

  Owned() { init(&native); }
  Owned(const Owned&) = delete;
  Owned& operator=(const Owned&) = delete;
  ~Owned() {
    const PsaGuard psa;
    free(&native);
  }
};

// A certificate chain that mbedTLS has parsed.
struct X509 : Owned<mbedtls_x509_crt, mbedtls_x509_crt_init, mbedtls_x509_crt_free> {
  // Appends to the chain. Returns 0 or an error code of mbedTLS.
  int add_der(std::string_view der) {
    const PsaGuard psa;
    return mbedtls_x509_crt_parse_der(&native, data_of(der), der.size());
  }
};

// with_random() calls a function whose last two parameters are a random source in version 3, and
// set_random_source() gives one to TLS. Version 4 always uses PSA's generator.
#if MBEDTLS_VERSION_MAJOR == 3
auto with_random(auto function, auto... arguments) {
  const auto source = [](void* /*context*/, unsigned char* out, size_t size) {
    fill_random(out, size);
    return 0;
  };
  return function(arguments..., source, nullptr);
}
inline void set_random_source(mbedtls_ssl_config& config) {
  with_random(mbedtls_ssl_conf_rng, &config);
}
#else
auto with_random(auto function, auto... arguments) { return function(arguments...); }
inline void set_random_source(mbedtls_ssl_config&) {}
#endif

}  // namespace es::crypto
