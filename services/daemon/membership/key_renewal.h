#pragma once
// KeyRenewal: gives a worker a new data key if its present one has sealed the cluster's state
// (docs/internals/formats/store.md). A disk keeps the blocks of deleted rows and files, so the
// secrets of a former manager are gone only when no key opens them any more.

#include <atomic>
#include <functional>
#include <string>

#include "core/wire/join.h"
#include "platform/linux/crypto/vault.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// The two questions may be asked from any thread; call the others from one thread at a time.
class KeyRenewal {
 public:
  // Writes a complete store with this key into a new directory.
  using CreateStore = std::function<Status(const std::string& directory, const crypto::Aead& key)>;

  // Both outlive this object.
  KeyRenewal(const config::Settings& settings, crypto::Vault& vault)
      : settings_(settings), vault_(vault) {}

  bool has_sealed_cluster_state() const { return use_ == KeyUse::kManager; }
  bool is_due() const { return is_due_; }

  // Call this when the store has been opened. `is_new_key`: it has sealed nothing before.
  void opened(bool is_new_key);
  // Call this before the store takes a membership, and for the one that it has. Errors: kIo.
  Status note(const wire::Membership& membership);

  // Replaces the closed store and the key. After an error or a power cut, either both are as before,
  // or finish() completes the change. Errors: kIo.
  Status renew(const CreateStore& create_store);
  // Call this before the store or the identity is opened. Errors: kInvalid (locked), kIo.
  Status finish();
  // Removes what renew() has left. Errors: kIo.
  Status discard() const;

  // Returns the key of the saved logs, which outlasts a renewal. Errors: those of Vault::data_key().
  Result<crypto::Aead> saved_logs_key() const;

 private:
  // What the key has sealed. kUnknown: it is from a version that has not recorded that.
  enum class KeyUse : uint8_t { kUnknown, kWorker, kManager };

  std::string unfinished_dir() const { return settings_.store_dir() + ".new"; }
  std::string next_dir() const { return settings_.store_dir() + ".next"; }
  Status prepare(const CreateStore& create_store) const;

  const config::Settings& settings_;
  crypto::Vault& vault_;
  std::atomic<KeyUse> use_ = KeyUse::kUnknown;
  std::atomic<bool> is_due_ = false;
};

}  // namespace es::daemon
