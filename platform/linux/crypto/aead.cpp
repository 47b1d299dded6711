#include "platform/linux/crypto/aead.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/unset_bytes.h"
#include "platform/linux/crypto/mbedtls.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/crypto/secret.h"

namespace es::crypto {

namespace {

unsigned char* out(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

}  // namespace

struct Aead::State {
  Cipher cipher;
  Secret secret;  // for derive(), because a key of PSA serves only one algorithm
  psa_algorithm_t algorithm;
  psa_key_id_t key = PSA_KEY_ID_NULL;

  State(Cipher which, std::string_view bytes)
      : cipher(which),
        secret(bytes),
        algorithm(cipher == Cipher::kAes128Gcm ? PSA_ALG_GCM : PSA_ALG_CHACHA20_POLY1305) {
    const PsaGuard psa;
    psa_key_attributes_t attributes = psa_key_attributes_init();
    psa_set_key_type(&attributes,
                     cipher == Cipher::kAes128Gcm ? PSA_KEY_TYPE_AES : PSA_KEY_TYPE_CHACHA20);
    psa_set_key_algorithm(&attributes, algorithm);
    psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_ENCRYPT | PSA_KEY_USAGE_DECRYPT);
    ES_ASSERT(psa_import_key(&attributes, data_of(bytes), bytes.size(), &key) == PSA_SUCCESS);
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() {
    const PsaGuard psa;
    psa_destroy_key(key);
  }
};

Aead::Aead(std::unique_ptr<State> state) : state_(std::move(state)) {}
Aead::~Aead() = default;
Aead::Aead(Aead&&) noexcept = default;
Aead& Aead::operator=(Aead&&) noexcept = default;

Result<Aead> Aead::make(Cipher cipher, std::string_view key) {
  if (key.size() != key_size(cipher))
    return invalid("an encryption key has " + std::to_string(key.size()) + " bytes instead of " +
                   std::to_string(key_size(cipher)));
  return Aead(std::make_unique<State>(cipher, key));
}

Aead Aead::derive(std::string_view salt, std::string_view purpose) const {
  const std::string_view parent = state_->secret.view();
  Secret key(parent.size());
  derive_bytes(PSA_ALG_HKDF(PSA_ALG_SHA_256),
               {{PSA_KEY_DERIVATION_INPUT_SALT, salt},
                {PSA_KEY_DERIVATION_INPUT_SECRET, parent},
                {PSA_KEY_DERIVATION_INPUT_INFO, purpose}},
               {key.data(), key.size()});
  return make(state_->cipher, key.view()).value();
}

std::string Aead::wrap(const Aead& other) const {
  return seal(other.state_->secret.view(), kWrappedKeyPurpose);
}

Result<Aead> Aead::unwrap(std::string_view sealed) const {
  ES_TRY(std::string plain, open(sealed, kWrappedKeyPurpose));
  Result<Aead> key = make(state_->cipher, plain);
  wipe_memory(plain.data(), plain.size());
  return key;
}

std::string Aead::seal(std::string_view plain, std::string_view associated) const {
  Nonce nonce;
  fill_random(nonce.data(), nonce.size());
  return seal_with(nonce, plain, associated);
}

std::string Aead::seal_with(const Nonce& nonce, std::string_view plain,
                            std::string_view associated) const {
  std::string sealed = unset_bytes(plain.size() + kSealOverhead);
  std::copy(nonce.begin(), nonce.end(), sealed.begin());
  const PsaGuard psa;
  size_t size = 0;
  ES_ASSERT(psa_aead_encrypt(state_->key, state_->algorithm, nonce.data(), nonce.size(),
                             data_of(associated), associated.size(), data_of(plain), plain.size(),
                             out(sealed.data() + kNonceSize), sealed.size() - kNonceSize,
                             &size) == PSA_SUCCESS);
  return sealed;
}

Result<std::string> Aead::open(std::string_view sealed, std::string_view associated) const {
  if (sealed.size() < kSealOverhead) return corrupt("a sealed message is too short");
  Nonce nonce;
  std::copy_n(sealed.begin(), nonce.size(), nonce.begin());
  return open_with(nonce, sealed.substr(kNonceSize), associated);
}

Result<std::string> Aead::open_with(const Nonce& nonce, std::string_view text_and_tag,
                                    std::string_view associated) const {
  ES_ASSERT(text_and_tag.size() >= kTagSize);
  std::string plain = unset_bytes(text_and_tag.size() - kTagSize);
  const PsaGuard psa;
  size_t size = 0;
  const psa_status_t status =
      psa_aead_decrypt(state_->key, state_->algorithm, nonce.data(), nonce.size(),
                       data_of(associated), associated.size(), data_of(text_and_tag),
                       text_and_tag.size(), out(plain.data()), plain.size(), &size);
  if (status == PSA_ERROR_INVALID_SIGNATURE)
    return corrupt("a sealed message was changed or sealed with another key");
  ES_ASSERT(status == PSA_SUCCESS);  // a lack of memory must not pass for a damaged store
  return plain;
}

}  // namespace es::crypto
