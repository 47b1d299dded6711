#pragma once
// DataDirectory: owns the node's data on disk: its keys, its store, and the leave marker. It locks
// the data directory and the run directory against other daemons.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/log.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/vault.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/store/sqlite_store.h"
#include "services/daemon/membership/key_renewal.h"
#include "services/daemon/membership/membership_backup.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

class DataDirectory {
 public:
  // `settings` outlives this object.
  DataDirectory(const config::Settings& settings, loop::Post post, Logger log)
      : settings_(settings), post_(std::move(post)), log_(std::move(log)) {}

  // Creates and locks both directories. Call it first. Errors: kConflict if another daemon uses
  // one, kIo.
  Status acquire();

  // Closes the store if it is open, opens it, and returns its content. Errors: kIo, kCorrupt,
  // kUnsupported; kInvalid while the vault is locked.
  Result<ports::Loaded> open_store();
  // After open_store() has failed with kCorrupt: sets the store aside, in place of an earlier one,
  // and opens a new one that has only the membership. Errors: kIo; kCorrupt, with the reason and
  // the remedy, if the node cannot get its state from others. The store is unchanged then.
  Result<ports::Loaded> replace_store();
  // Returns `damage`, and what the operator can do if the node cannot repair it.
  Error with_remedy(const std::string& damage) const;
  // Removes the store that was set aside, if there is one. Errors: kIo.
  Status remove_damaged_store() const;
  // Writes the queued batches first.
  void close_store() { store_.reset(); }
  // Pre: open_store() has succeeded.
  ports::Store& store() { return *store_; }
  bool is_store_open() const { return store_ != nullptr; }
  store::StoreCounters counters() const {
    return store_ ? store_->counters() : store::StoreCounters{};
  }
  // What was written to the disk of the data directory since acquire(); see os::written_bytes().
  uint64_t written_bytes() const;
  crypto::Vault& vault() { return vault_; }
  const KeyRenewal& key_renewal() const { return renewal_; }
  // Starts a renewal of the data key if one is due, and none is running. A demotion calls this by
  // itself; call it regularly, so that a failed one is repeated.
  void renew_key_if_due();
  std::function<void()> on_key_renewed = [] {};
  // Returns the directory with the state from before a restore; empty if there is none.
  std::string superseded_state() const;

  // Closes the store, and removes the membership's data: log, tasks, keys. Errors: kIo.
  Status erase();
  // Replaces the store with an empty, open one that `unlock_key` protects, and sets the leave
  // marker. Errors: kIo.
  Status start_locked(std::string_view unlock_key);
  // True if the data on disk is incomplete, and must be erased.
  bool has_leave_marker() const;
  // Errors: kIo.
  Status remove_leave_marker();

 private:
  store::StoreOptions store_options(std::string directory, const crypto::Aead& key) const;
  MembershipBackup backup() const { return {settings_.membership_backup_path(), *aead_, log_}; }
  Status reconcile_backup(const ports::Loaded& loaded) const;
  static constexpr const char* kSupersededDirectory = "/before-restore";

  void set_aside_if_superseded(const std::string& record) const;
  Status before_commit(const ports::Batch& batch);
  Status renew_key(const ports::Loaded& content);
  Result<ports::Batch> rejoin_batch();
  Status create_store(const std::string& directory, const crypto::Aead& key,
                      ports::Batch batch) const;
  Status set_leave_marker();

  const config::Settings& settings_;
  loop::Post post_;
  Logger log_;
  std::vector<os::FileHandle> locks_;
  uint64_t written_before_bytes_ = 0;
  crypto::Vault vault_{settings_.data_dir};
  KeyRenewal renewal_{settings_, vault_};
  bool is_renewing_ = false;
  std::optional<crypto::Aead> aead_;  // While the store is open, its thread may replace it.
  std::unique_ptr<store::SqliteStore> store_;
};

}  // namespace es::daemon
