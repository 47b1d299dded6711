#pragma once
// Vault: the two secrets on a node's disk, `data.key` for its store, and its identity. With
// autolock, the unlock key encrypts the data key, and the data key encrypts the identity. Each file
// says whether it is encrypted, so a power cut between the two does no harm. Only data_key(),
// adopt_key() and save_identity() may be called from another thread.

#include <mutex>
#include <string>
#include <string_view>

#include "platform/linux/crypto/node_identity.h"

namespace es::crypto {

class Vault {
 public:
  explicit Vault(std::string directory) : directory_(std::move(directory)) {}

  // The data key is encrypted, and this process has not been given the unlock key.
  bool is_locked() const;
  // Errors: kInvalid for a wrong key, kIo.
  Status unlock(std::string_view unlock_key);

  // Returns the cipher for the store. Creates the data key if there is none and `may_create`.
  // Errors: kNotFound, kInvalid (locked), kIo.
  Result<Aead> data_key(bool may_create);
  // Pre: data_key() or unlock() has succeeded. Errors: those of NodeIdentity::load().
  Result<NodeIdentity> load_identity() const;
  // Encrypts the identity if there is a lock. Pre: the data key was read. Errors: kIo.
  Status save_identity(const NodeIdentity& identity) const;

  // Replaces the data key with one that is never on the disk in clear. Pre: nothing that the old
  // one has encrypted is left. Errors: kIo.
  Status start_locked(std::string_view unlock_key);
  // True if this is the current unlock key; an empty key stands for no lock. False after set_lock()
  // has failed.
  bool has_lock(std::string_view unlock_key) const;
  // Sets or replaces the unlock key; an empty key removes the lock. Pre: there is an identity.
  // Errors: kIo; the caller must retry.
  Status set_lock(std::string_view unlock_key);

  // Replaces the data key with one that it has wrapped (Aead::wrap()), and overwrites its file. Does
  // nothing if that has happened before. Errors: kInvalid (locked), kIo; the caller must retry.
  Status adopt_key(std::string_view wrapped);
  bool has_data_key() const;

  // Removes the identity, and overwrites the data key. Errors: kIo.
  Status erase();

 private:
  std::string key_path() const { return directory_ + "/data.key"; }
  bool is_key_sealed() const;
  Result<Secret> read_key(std::string_view unlock_key) const;
  Result<Aead> read_cipher() const;
  Status write_key(const Secret& key, std::string_view unlock_key) const;

  const std::string directory_;
  mutable std::mutex mutex_;
  Secret unlock_key_;              // guarded by mutex_, like the files
  Secret data_key_;                // guarded by mutex_; empty until it is read
  bool is_changing_lock_ = false;  // set_lock() has failed
};

}  // namespace es::crypto
