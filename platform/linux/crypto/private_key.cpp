#include "platform/linux/crypto/private_key.h"

#include <mbedtls/pk.h>
#include <mbedtls/x509_csr.h>

#include <array>
#include <cstring>

#include "core/base/assert.h"
#include "platform/linux/crypto/mbedtls.h"
#include "platform/linux/crypto/sha256.h"

namespace es::crypto {

namespace {

// NodeIdentity passes all of node.pem, so this must hold the certificates, too.
constexpr size_t kMaxKeyTextBytes = 16 * 1024;

}  // namespace

struct PrivateKey::State : Owned<mbedtls_pk_context, mbedtls_pk_init, mbedtls_pk_free> {};

PrivateKey::PrivateKey(std::unique_ptr<State> state) : state_(std::move(state)) {}
PrivateKey::~PrivateKey() = default;
PrivateKey::PrivateKey(PrivateKey&&) noexcept = default;
PrivateKey& PrivateKey::operator=(PrivateKey&&) noexcept = default;

mbedtls_pk_context* PrivateKey::native() const { return &state_->native; }

PrivateKey PrivateKey::generate() {
  const PsaGuard psa;
  psa_key_attributes_t attributes = psa_key_attributes_init();
  psa_set_key_type(&attributes, PSA_KEY_TYPE_ECC_KEY_PAIR(PSA_ECC_FAMILY_SECP_R1));
  psa_set_key_bits(&attributes, 256);
  psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_EXPORT);
  psa_key_id_t key = PSA_KEY_ID_NULL;
  ES_ASSERT(psa_generate_key(&attributes, &key) == PSA_SUCCESS);
  auto state = std::make_unique<State>();
  ES_ASSERT(mbedtls_pk_copy_from_psa(key, &state->native) == 0);
  psa_destroy_key(key);
  return PrivateKey(std::move(state));
}

Result<PrivateKey> PrivateKey::parse(std::string_view bytes) {
  if (bytes.size() > kMaxKeyTextBytes) return invalid("a private key is larger than 16 KiB");
  // mbedTLS takes PEM with its terminating zero, and DER without.
  Secret terminated(bytes.size() + 1);
  std::memcpy(terminated.data(), bytes.data(), bytes.size());
  const bool is_pem = bytes.find("-----BEGIN ") != std::string_view::npos;
  auto state = std::make_unique<State>();
  const PsaGuard psa;
  const int code = with_random(mbedtls_pk_parse_key, &state->native,
                               reinterpret_cast<unsigned char*>(terminated.data()),
                               bytes.size() + (is_pem ? 1 : 0), nullptr, size_t{0});
  if (code != 0) return mbedtls_failure(Errc::kInvalid, "this is not a private key", code);
  if (!is_p256(state->native)) return invalid("a private key is not on the curve P-256");
  return PrivateKey(std::move(state));
}

Secret PrivateKey::to_pem() const {
  const PsaGuard psa;
  Secret pem(512);
  ES_ASSERT(mbedtls_pk_write_key_pem(&state_->native, reinterpret_cast<unsigned char*>(pem.data()),
                                     pem.size()) == 0);
  pem.truncate(std::strlen(pem.data()));
  return pem;
}

PrivateKey PrivateKey::copy() const { return parse(to_pem().view()).value(); }

std::string PrivateKey::make_csr() const {
  const PsaGuard psa;
  Owned<mbedtls_x509write_csr, mbedtls_x509write_csr_init, mbedtls_x509write_csr_free> request;
  mbedtls_x509write_csr_set_md_alg(&request.native, MBEDTLS_MD_SHA256);
  mbedtls_x509write_csr_set_key(&request.native, &state_->native);
  ES_ASSERT(mbedtls_x509write_csr_set_subject_name(&request.native, "CN=edgeswarm-node") == 0);
  std::array<unsigned char, 1024> buffer;
  const int size =
      with_random(mbedtls_x509write_csr_der, &request.native, buffer.data(), buffer.size());
  ES_ASSERT(size > 0);
  // mbedTLS writes at the end of the buffer.
  return {buffer.end() - size, buffer.end()};
}

std::string PrivateKey::public_key() const {
  const PsaGuard psa;
  std::array<unsigned char, 256> buffer;
  const int size = mbedtls_pk_write_pubkey_der(&state_->native, buffer.data(), buffer.size());
  ES_ASSERT(size > 0);
  return {buffer.end() - size, buffer.end()};
}

std::string PrivateKey::sign(std::string_view message) const {
  const Digest digest = sha256(message);
  const PsaGuard psa;
  std::array<unsigned char, MBEDTLS_PK_SIGNATURE_MAX_SIZE> signature;
  size_t size = 0;
  ES_ASSERT(with_random(mbedtls_pk_sign, &state_->native, MBEDTLS_MD_SHA256, digest.data(),
                        digest.size(), signature.data(), signature.size(), &size) == 0);
  return {reinterpret_cast<const char*>(signature.data()), size};
}

bool verify_signature(std::string_view public_key, std::string_view message,
                      std::string_view signature) {
  const Digest digest = sha256(message);
  const PsaGuard psa;
  Owned<mbedtls_pk_context, mbedtls_pk_init, mbedtls_pk_free> key;
  return mbedtls_pk_parse_public_key(&key.native, data_of(public_key), public_key.size()) == 0 &&
         is_p256(key.native) &&
         mbedtls_pk_verify(&key.native, MBEDTLS_MD_SHA256, digest.data(), digest.size(),
                           data_of(signature), signature.size()) == 0;
}

}  // namespace es::crypto
