#include "platform/linux/crypto/mbedtls.h"

#include <mbedtls/error.h>

#include <array>
#include <mutex>
#include <string>

#include "core/base/assert.h"

namespace es::crypto {

Error mbedtls_failure(Errc kind, std::string_view what, int code) {
  std::array<char, 128> text{};
  mbedtls_strerror(code, text.data(), text.size());
  return {kind, std::string(what) + ": " + text.data()};
}

void start_psa() {
  static const psa_status_t status = psa_crypto_init();
  ES_ASSERT(status == PSA_SUCCESS);
}

#ifdef MBEDTLS_THREADING_C
PsaGuard::PsaGuard() { start_psa(); }
PsaGuard::~PsaGuard() = default;
#else
namespace {
std::recursive_mutex psa_mutex;
}  // namespace

PsaGuard::PsaGuard() {
  start_psa();
  psa_mutex.lock();
}
PsaGuard::~PsaGuard() { psa_mutex.unlock(); }
#endif

void derive_bytes(psa_algorithm_t algorithm, std::initializer_list<DerivationInput> inputs,
                  std::span<char> out) {
  const PsaGuard psa;
  psa_key_derivation_operation_t operation = psa_key_derivation_operation_init();
  ES_ASSERT(psa_key_derivation_setup(&operation, algorithm) == PSA_SUCCESS);
  for (const DerivationInput& input : inputs) {
    ES_ASSERT(psa_key_derivation_input_bytes(&operation, input.step, data_of(input.bytes),
                                             input.bytes.size()) == PSA_SUCCESS);
  }
  ES_ASSERT(psa_key_derivation_output_bytes(&operation, reinterpret_cast<uint8_t*>(out.data()),
                                            out.size()) == PSA_SUCCESS);
  psa_key_derivation_abort(&operation);
}

bool is_p256(const mbedtls_pk_context& key) {
  const PsaGuard psa;
  psa_key_attributes_t attributes = psa_key_attributes_init();
  return mbedtls_pk_get_psa_attributes(&key, PSA_KEY_USAGE_VERIFY_HASH, &attributes) == 0 &&
         psa_get_key_type(&attributes) == PSA_KEY_TYPE_ECC_PUBLIC_KEY(PSA_ECC_FAMILY_SECP_R1) &&
         psa_get_key_bits(&attributes) == 256;
}

}  // namespace es::crypto
