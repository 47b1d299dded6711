#include "platform/linux/crypto/vault.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::crypto {

namespace {

constexpr Cipher kVaultCipher = Cipher::kChaCha20Poly1305;
constexpr size_t kSealedKeyBytes = key_size(kVaultCipher) + kSealOverhead;
constexpr std::string_view kKeyPurpose = "data.key";

// Overwrites a replaced file with zeros, because the file system keeps its blocks. A flash card may
// keep them nevertheless.
void overwrite(const os::FileHandle& file) {
  const off_t size = lseek(file.get(), 0, SEEK_END);
  struct stat info{};
  if (fstat(file.get(), &info) != 0 || info.st_nlink != 0)
    return;  // a backup has a hard link to it
  if (size > 0 && lseek(file.get(), 0, SEEK_SET) == 0 &&
      os::write_all(file.get(), std::string(static_cast<size_t>(size), 0)))
    fsync(file.get());
}

}  // namespace

bool Vault::is_key_sealed() const {
  const auto stored = read_secret(key_path(), kSealedKeyBytes);
  return stored.ok() && stored->size() == kSealedKeyBytes;
}

bool Vault::is_locked() const {
  const std::lock_guard lock(mutex_);
  return data_key_.empty() && is_key_sealed();
}

Result<Secret> Vault::read_key(std::string_view unlock_key) const {
  ES_TRY(Secret stored, read_secret(key_path(), kSealedKeyBytes));
  if (stored.size() != kSealedKeyBytes) return stored;
  const auto cipher = Aead::make(kVaultCipher, unlock_key);
  std::string plain = cipher.ok() ? cipher->open(stored.view(), kKeyPurpose).value_or("") : "";
  if (plain.empty())
    return invalid("swarm could not be unlocked: invalid key provided");  // Docker's words
  Secret key(plain);
  wipe_memory(plain.data(), plain.size());
  return key;
}

Status Vault::write_key(const Secret& key, std::string_view unlock_key) const {
  if (unlock_key.empty()) return os::write_file_atomically(key_path(), key.view(), 0600);
  ES_TRY(const Aead outer, Aead::make(kVaultCipher, unlock_key));
  return os::write_file_atomically(key_path(), outer.seal(key.view(), kKeyPurpose), 0600);
}

Status Vault::start_locked(std::string_view unlock_key) {
  const std::lock_guard lock(mutex_);
  Secret key(random_bytes(key_size(kVaultCipher)));
  ES_CHECK(write_key(key, unlock_key));
  data_key_ = std::move(key);
  unlock_key_ = Secret(unlock_key);
  return {};
}

Status Vault::unlock(std::string_view unlock_key) {
  const std::lock_guard lock(mutex_);
  ES_TRY(data_key_, read_key(unlock_key));
  unlock_key_ = Secret(unlock_key);
  return {};
}

Result<Aead> Vault::read_cipher() const { return Aead::make(kVaultCipher, data_key_.view()); }

Result<Aead> Vault::data_key(bool may_create) {
  const std::lock_guard lock(mutex_);
  auto key = read_key(unlock_key_.view());
  if (!key.ok() && key.error().code == Errc::kNotFound && may_create) {
    key = Secret(random_bytes(key_size(kVaultCipher)));
    ES_CHECK(write_key(*key, {}));
  }
  ES_TRY(data_key_, std::move(key));
  return read_cipher();
}

Result<NodeIdentity> Vault::load_identity() const {
  const std::lock_guard lock(mutex_);
  ES_TRY(const Aead cipher, read_cipher());
  return NodeIdentity::load(directory_, &cipher);
}

Status Vault::save_identity(const NodeIdentity& identity) const {
  const std::lock_guard lock(mutex_);
  ES_TRY(const Aead cipher, read_cipher());
  return identity.save(directory_, unlock_key_.empty() ? nullptr : &cipher);
}

// Does not wait for save_identity(): only the caller's thread changes these two.
bool Vault::has_lock(std::string_view unlock_key) const {
  return !is_changing_lock_ && unlock_key_.view() == unlock_key;
}

// The identity comes first. If the power fails after it, the next start finds the old lock, and
// changes it again.
Status Vault::set_lock(std::string_view unlock_key) {
  const std::lock_guard lock(mutex_);
  is_changing_lock_ = true;
  ES_TRY(const Aead cipher, read_cipher());
  ES_TRY(const NodeIdentity identity, NodeIdentity::load(directory_, &cipher));
  ES_TRY(const os::FileHandle old_identity, os::open_file(directory_ + "/node.pem", O_WRONLY));
  ES_TRY(const os::FileHandle old_key, os::open_file(key_path(), O_WRONLY));
  ES_CHECK(identity.save(directory_, unlock_key.empty() ? nullptr : &cipher));
  overwrite(old_identity);
  ES_CHECK(write_key(data_key_, unlock_key));
  overwrite(old_key);
  unlock_key_ = Secret(unlock_key);
  is_changing_lock_ = false;
  return {};
}

// An encrypted identity comes first. After a power cut, the next call finds it under the new key.
Status Vault::adopt_key(std::string_view wrapped) {
  const std::lock_guard lock(mutex_);
  ES_TRY(data_key_, read_key(unlock_key_.view()));
  ES_TRY(const Aead old_cipher, read_cipher());
  std::string plain = old_cipher.open(wrapped, kWrappedKeyPurpose).value_or("");
  if (plain.empty()) return {};
  Secret key(plain);
  wipe_memory(plain.data(), plain.size());
  ES_TRY(const Aead cipher, Aead::make(kVaultCipher, key.view()));
  if (!NodeIdentity::load(directory_, &cipher).ok()) {
    ES_TRY(const NodeIdentity identity, NodeIdentity::load(directory_, &old_cipher));
    ES_CHECK(identity.save(directory_, &cipher));
  }
  ES_TRY(const os::FileHandle old_key, os::open_file(key_path(), O_WRONLY));
  ES_CHECK(write_key(key, unlock_key_.view()));
  overwrite(old_key);
  data_key_ = std::move(key);
  return {};
}

bool Vault::has_data_key() const { return os::exists(key_path()); }

// The disk keeps the blocks of a removed store, which its key would still open.
Status Vault::erase() {
  const std::lock_guard lock(mutex_);
  ES_CHECK(NodeIdentity::erase(directory_));
  const os::FileHandle old_key(open(key_path().c_str(), O_WRONLY | O_CLOEXEC));
  ES_CHECK(os::remove_file(key_path()));
  if (old_key) overwrite(old_key);
  unlock_key_ = {};
  return {};
}

}  // namespace es::crypto
