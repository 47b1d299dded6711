#include "services/daemon/membership/key_renewal.h"

#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"

namespace es::daemon {

namespace {

// These files are in the store's directory, so that one rename replaces them together with it.
constexpr const char* kKeyUseFile = "/key-use";
constexpr const char* kNextKeyFile = "/next.key";
constexpr const char* kSavedLogsKeyFile = "/saved-logs.key";

constexpr std::string_view kWorkerUse = "worker\n";
constexpr std::string_view kManagerUse = "manager\n";

// An earlier program could not read the saved logs after a renewal. So a key of unknown use stays
// until the cluster has this level, and can no longer go back.
constexpr uint32_t kKeyRenewalLevel = 13;

}  // namespace

// The first file need not be durable, because its loss only causes a needless renewal.
void KeyRenewal::opened(bool is_new_key) {
  const std::string path = settings_.store_dir() + kKeyUseFile;
  if (is_new_key) (void)os::create_file(path, kWorkerUse, 0600);
  const std::string text = os::read_small_file(path).value_or("");
  use_ = text == kWorkerUse    ? KeyUse::kWorker
         : text == kManagerUse ? KeyUse::kManager
                               : KeyUse::kUnknown;
  is_due_ = false;
}

Status KeyRenewal::note(const wire::Membership& membership) {
  const bool is_manager = membership.role == NodeRole::kManager || membership.lost_raft_id != 0;
  is_due_ =
      !is_manager && (use_ == KeyUse::kManager ||
                      (use_ == KeyUse::kUnknown && membership.feature_level >= kKeyRenewalLevel));
  if (!is_manager || use_.exchange(KeyUse::kManager) == KeyUse::kManager) return {};
  // A full disk must not stop a promotion. Without the file, the use is unknown.
  const std::string path = settings_.store_dir() + kKeyUseFile;
  if (os::write_file_atomically(path, kManagerUse, 0600).ok()) return {};
  return os::exists(path) ? os::remove_file(path) : Status();
}

Result<crypto::Aead> KeyRenewal::saved_logs_key() const {
  ES_TRY(const crypto::Aead data_key, vault_.data_key(false));
  Result<crypto::Aead> kept =
      data_key.unwrap(os::read_small_file(settings_.store_dir() + kSavedLogsKeyFile).value_or(""));
  if (kept.ok()) return kept;
  return data_key.derive("edgeswarm", "saved logs");
}

Status KeyRenewal::prepare(const CreateStore& create_store) const {
  constexpr crypto::Cipher kCipher = crypto::Cipher::kChaCha20Poly1305;
  ES_TRY(const crypto::Aead old_key, vault_.data_key(false));
  ES_TRY(const crypto::Aead logs_key, saved_logs_key());
  const crypto::Secret bytes(crypto::random_bytes(crypto::key_size(kCipher)));
  ES_TRY(const crypto::Aead key, crypto::Aead::make(kCipher, bytes.view()));
  const std::string directory = unfinished_dir();
  ES_CHECK(create_store(directory, key));
  ES_CHECK(os::write_file_atomically(directory + kKeyUseFile, kWorkerUse, 0600));
  ES_CHECK(os::write_file_atomically(directory + kSavedLogsKeyFile, key.wrap(logs_key), 0600));
  return os::write_file_atomically(directory + kNextKeyFile, old_key.wrap(key), 0600);
}

// The rename decides. From then on, the old store is never opened again.
Status KeyRenewal::renew(const CreateStore& create_store) {
  if (Status prepared = prepare(create_store); !prepared.ok()) {
    (void)os::remove_tree(unfinished_dir());  // The disk may be full.
    return prepared;
  }
  ES_CHECK(os::rename_durably(unfinished_dir(), next_dir()));
  return finish();
}

Status KeyRenewal::finish() {
  if (!os::exists(next_dir())) return {};
  const Result<std::string> wrapped = os::read_small_file(next_dir() + kNextKeyFile);
  if (!wrapped.ok() && wrapped.error().code != Errc::kNotFound) return wrapped.error();
  if (wrapped.ok()) ES_CHECK(vault_.adopt_key(*wrapped));
  ES_CHECK(os::remove_file(next_dir() + kNextKeyFile));
  // Only a manager keeps the URLs of channels, which may have passwords.
  ES_CHECK(os::remove_file(config::stored_channels_in(settings_.data_dir)));
  ES_CHECK(os::remove_tree(settings_.store_dir()));
  ES_CHECK(os::rename_durably(next_dir(), settings_.store_dir()));
  opened(false);
  return {};
}

Status KeyRenewal::discard() const {
  ES_CHECK(os::remove_tree(unfinished_dir()));
  return os::remove_tree(next_dir());
}

}  // namespace es::daemon
