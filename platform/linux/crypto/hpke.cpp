#include "platform/linux/crypto/hpke.h"

#include <algorithm>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/mbedtls.h"
#include "platform/linux/crypto/secret.h"

namespace es::crypto::hpke {

namespace {

constexpr size_t kScalarBytes = 32;
constexpr size_t kPointBytes = 65;
constexpr size_t kKdfBytes = 32;
constexpr Cipher kSuiteCipher = Cipher::kChaCha20Poly1305;
// The version, and the `suite_id` of §4.1 and of §5.1.
constexpr std::string_view kKemPrefix{"HPKE-v1KEM\x00\x10", 12};
constexpr std::string_view kSuitePrefix{"HPKE-v1HPKE\x00\x10\x00\x01\x00\x03", 17};

// PSA checks that a scalar is in range, and a point on the curve. Otherwise `id` is null, with which
// each operation fails.
struct ImportedKey {
  const PsaGuard psa;
  psa_key_id_t id = PSA_KEY_ID_NULL;

  ImportedKey(psa_key_type_t type, std::string_view bytes) {
    psa_key_attributes_t attributes = psa_key_attributes_init();
    psa_set_key_type(&attributes, type);
    psa_set_key_bits(&attributes, 8 * kScalarBytes);
    psa_set_key_algorithm(&attributes, PSA_ALG_ECDH);
    psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_DERIVE);
    psa_import_key(&attributes, data_of(bytes), bytes.size(), &id);
  }
  ~ImportedKey() { psa_destroy_key(id); }
};
constexpr psa_key_type_t kPrivateType = PSA_KEY_TYPE_ECC_KEY_PAIR(PSA_ECC_FAMILY_SECP_R1);
constexpr psa_key_type_t kPublicType = PSA_KEY_TYPE_ECC_PUBLIC_KEY(PSA_ECC_FAMILY_SECP_R1);

Result<Secret> diffie_hellman(std::string_view private_key, std::string_view public_key) {
  const ImportedKey key(kPrivateType, private_key);
  Secret shared(kScalarBytes);
  size_t size = 0;
  if (!is_public_key(public_key) ||
      psa_raw_key_agreement(PSA_ALG_ECDH, key.id, data_of(public_key), public_key.size(),
                            reinterpret_cast<uint8_t*>(shared.data()), shared.size(),
                            &size) != PSA_SUCCESS)
    return invalid("a key is not on the curve P-256");
  return shared;
}

Secret concatenated(std::initializer_list<std::string_view> pieces) {
  size_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  Secret all(size);
  char* end = all.data();
  for (const std::string_view piece : pieces) end = std::ranges::copy(piece, end).out;
  return all;
}

// §4: LabeledExtract.
Secret labeled_extract(std::string_view prefix, std::string_view salt, std::string_view label,
                       std::string_view material) {
  Secret key(kKdfBytes);
  derive_bytes(PSA_ALG_HKDF_EXTRACT(PSA_ALG_SHA_256),
               {{PSA_KEY_DERIVATION_INPUT_SALT, salt},
                {PSA_KEY_DERIVATION_INPUT_SECRET, concatenated({prefix, label, material}).view()}},
               {key.data(), key.size()});
  return key;
}

// §4: LabeledExpand.
Secret labeled_expand(std::string_view prefix, const Secret& key, std::string_view label,
                      const Secret& info, uint8_t size) {
  const std::string length{'\0', static_cast<char>(size)};
  Secret bytes(size_t{size});
  derive_bytes(
      PSA_ALG_HKDF_EXPAND(PSA_ALG_SHA_256),
      {{PSA_KEY_DERIVATION_INPUT_SECRET, key.view()},
       {PSA_KEY_DERIVATION_INPUT_INFO, concatenated({length, prefix, label, info.view()}).view()}},
      {bytes.data(), bytes.size()});
  return bytes;
}

// §4.1: ExtractAndExpand.
Secret shared_secret(const Secret& agreed, std::string_view encapsulated,
                     std::string_view recipient) {
  return labeled_expand(kKemPrefix, labeled_extract(kKemPrefix, "", "eae_prk", agreed.view()),
                        "shared_secret", concatenated({encapsulated, recipient}), kKdfBytes);
}

struct MessageKey {
  Aead aead;
  Nonce nonce;
};

// §5.1: KeySchedule, without a pre-shared key. The first message uses the base nonce as it is.
MessageKey key_schedule(const Secret& shared, std::string_view info) {
  constexpr std::string_view kBaseMode{"\0", 1};
  const Secret context =
      concatenated({kBaseMode, labeled_extract(kSuitePrefix, "", "psk_id_hash", "").view(),
                    labeled_extract(kSuitePrefix, "", "info_hash", info).view()});
  const Secret secret = labeled_extract(kSuitePrefix, shared.view(), "secret", "");
  const Secret key = labeled_expand(kSuitePrefix, secret, "key", context, key_size(kSuiteCipher));
  Nonce nonce;
  std::ranges::copy(labeled_expand(kSuitePrefix, secret, "base_nonce", context, kNonceSize).view(),
                    nonce.begin());
  return {Aead::make(kSuiteCipher, key.view()).value(), nonce};
}

}  // namespace

// One of 2^32 numbers is not below the order of the curve.
std::string generate_private_key() {
  for (;;) {
    std::string key = random_bytes(kScalarBytes);
    if (ImportedKey(kPrivateType, key).id != PSA_KEY_ID_NULL) return key;
  }
}

Result<std::string> public_key_of(std::string_view private_key) {
  const ImportedKey key(kPrivateType, private_key);
  std::string point(kPointBytes, '\0');
  size_t size = 0;
  if (psa_export_public_key(key.id, reinterpret_cast<uint8_t*>(point.data()), point.size(),
                            &size) != PSA_SUCCESS)
    return invalid("a key is not on the curve P-256");
  return point;
}

bool is_public_key(std::string_view bytes) {
  return bytes.size() == kPointBytes && ImportedKey(kPublicType, bytes).id != PSA_KEY_ID_NULL;
}

Result<std::string> seal(std::string_view public_key, const Binding& binding,
                         std::string_view plain, std::string_view ephemeral_key) {
  ES_TRY(const std::string encapsulated, public_key_of(ephemeral_key));
  ES_TRY(const Secret agreed, diffie_hellman(ephemeral_key, public_key));
  const MessageKey key =
      key_schedule(shared_secret(agreed, encapsulated, public_key), binding.info);
  // Aead puts the nonce first, which HPKE does not send.
  return encapsulated + key.aead.seal_with(key.nonce, plain, binding.associated).substr(kNonceSize);
}

Result<std::string> open(std::string_view private_key, const Binding& binding,
                         std::string_view sealed) {
  const std::string_view encapsulated = sealed.substr(0, kPointBytes);
  if (!is_public_key(encapsulated)) return corrupt("a sealed message does not begin with a key");
  ES_TRY(const std::string public_key, public_key_of(private_key));
  ES_TRY(const Secret agreed, diffie_hellman(private_key, encapsulated));
  const MessageKey key =
      key_schedule(shared_secret(agreed, encapsulated, public_key), binding.info);
  return key.aead.open(
      std::string(key.nonce.begin(), key.nonce.end()).append(sealed.substr(kPointBytes)),
      binding.associated);
}

}  // namespace es::crypto::hpke
