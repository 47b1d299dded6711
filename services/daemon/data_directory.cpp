#include "services/daemon/data_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include "core/node/local_node.h"
#include "core/wire/codec.h"
#include "platform/linux/cgroup/self_protection.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process_usage.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/runtime/host_cleanup.h"
#include "platform/linux/volumes/copy_tree.h"
#include "services/daemon/alerting/history_files.h"

namespace es::daemon {

namespace {

// Does not touch a directory that already has this mode, because its disk may be read-only.
Status make_directory(const std::string& path, mode_t mode) {
  ES_CHECK(os::make_directories(path, mode));
  struct stat found = {};
  if (stat(path.c_str(), &found) == 0 && (found.st_mode & 07777) == mode) return {};
  return chmod(path.c_str(), mode) == 0 ? Status() : os::os_error("cannot set the mode of " + path);
}

// Returns the open lock file. Errors: kConflict if another daemon uses the directory, kIo.
Result<os::FileHandle> lock_directory(const std::string& directory) {
  const std::string path = directory + runtime::kDaemonLockFile;
  os::FileHandle lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock && errno == EROFS) lock = os::FileHandle(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock) return os::os_error("cannot open " + path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return conflict("another edgeswarm daemon is using " + directory +
                  "; give this one its own --data-dir and --run-dir");
}

}  // namespace

Status DataDirectory::acquire() {
  ES_CHECK(make_directory(settings_.data_dir, 0700));
  ES_CHECK(make_directory(settings_.run_dir, 0755));
  // Lock both directories first: the containers in the run directory may belong to another daemon.
  for (const std::string& directory :
       std::set<std::string>{settings_.data_dir, settings_.run_dir}) {
    ES_TRY(locks_.emplace_back(), lock_directory(directory));
  }
  written_before_bytes_ = os::written_bytes(settings_.data_dir);
  return {};
}

uint64_t DataDirectory::written_bytes() const {
  return std::max(os::written_bytes(settings_.data_dir), written_before_bytes_) -
         written_before_bytes_;
}

Result<ports::Loaded> DataDirectory::open_store() {
  close_store();
  ES_CHECK(renewal_.finish());
  const bool was_made = store::was_created(settings_.store_dir());
  // Otherwise, a board that has lost its store would look like one that never joined, and would end
  // its tasks.
  if (!was_made && crypto::NodeIdentity::exists(settings_.data_dir)) {
    return corrupt("this node is in a cluster (" + settings_.data_dir +
                   "/node.pem), but its store in " + settings_.store_dir() +
                   " is gone, or lacks edge.made");
  }
  const bool is_new_key = !vault_.has_data_key();
  ES_TRY(aead_, vault_.data_key(!was_made));
  store::StoreOptions options = store_options(settings_.store_dir(), *aead_);
  // Raft waits for each write.
  options.on_thread_start = [] { cgroup::prefer_this_thread(cgroup::detect()); };
  options.before_open = [this]() -> Status {
    ES_CHECK(renewal_.finish());
    ES_TRY(aead_, vault_.data_key(false));
    return {};
  };
  options.before_commit = [this](const ports::Batch& batch) { return before_commit(batch); };
  store_ = std::make_unique<store::SqliteStore>(std::move(options));
  ES_TRY(ports::Loaded loaded, store_->load());
  ES_CHECK(reconcile_backup(loaded));
  renewal_.opened(is_new_key);
  ES_TRY(const auto membership, node::LocalNode::membership_on(loaded));
  if (membership) (void)renewal_.note(*membership);  // A read-only disk must not stop a start.
  return loaded;
}

void DataDirectory::renew_key_if_due() {
  if (!store_ || !renewal_.is_due() || std::exchange(is_renewing_, true)) return;
  store_->while_closed([this](const ports::Loaded& content) { return renew_key(content); },
                       [this](const Status& renewed) {
                         is_renewing_ = false;
                         if (renewed.ok()) return on_key_renewed();
                         log_.warn("cannot erase the secrets that this node had as a manager",
                                   {{"error", renewed.error()}});
                       });
}

// Runs on the store's thread. The node may have been promoted again meanwhile.
Status DataDirectory::renew_key(const ports::Loaded& content) {
  if (!renewal_.is_due() || !content.records.contains(node::kMembershipRecord)) return {};
  if (content.snapshot || !content.entries.empty() || content.hard_state.term != 0)
    return unavailable("the store still has the Raft log");
  ports::Batch batch;
  batch.records.insert(content.records.begin(), content.records.end());
  ES_CHECK(renewal_.renew([&](const std::string& directory, const crypto::Aead& key) {
    return create_store(directory, key, std::move(batch));
  }));
  log_.info("the store has a new key", {{"reason", "the old one may open a manager's secrets"}});
  ES_TRY(aead_, vault_.data_key(false));
  return backup().save(content.records.at(node::kMembershipRecord));
}

std::string DataDirectory::superseded_state() const {
  const std::string directory = settings_.data_dir + kSupersededDirectory;
  return os::exists(directory) ? directory : "";
}

Status DataDirectory::reconcile_backup(const ports::Loaded& loaded) const {
  ES_TRY(const auto stored, node::LocalNode::membership_on(loaded));
  const auto copy = backup().load();
  // A store that has just replaced a damaged one has given up the backup's Raft ID on purpose.
  if (stored && copy.ok() && stored->node == copy->node && stored->role == NodeRole::kWorker &&
      copy->role == NodeRole::kManager && stored->lost_raft_id < copy->raft_id)
    return corrupt("it lacks the promotion of this node, which may have voted since");
  // The backup may be damaged, or missing after an upgrade. A read-only disk must not stop a start.
  std::optional<std::string> record;
  if (stored) record = loaded.records.at(node::kMembershipRecord);
  static_cast<void>(backup().save(record).ok());
  return {};
}

store::StoreOptions DataDirectory::store_options(std::string directory,
                                                 const crypto::Aead& key) const {
  store::StoreOptions options;
  options.dir = std::move(directory);
  options.reserve_path = settings_.data_dir + "/reserve";
  options.aead = &key;
  options.post = post_;
  options.log = log_;
  options.geometry.alignment_bytes = settings_.store_alignment_bytes;
  return options;
}

// A manager that hears of a restore is about to delete its log, which may be newer than the backup.
// The copy has the layout of a data directory, so `backup create --data-dir` can read it.
void DataDirectory::set_aside_if_superseded(const std::string& record) const {
  const auto next = wire::decode<wire::Membership>(record);
  if (!next.ok() || next->restored_at == WallTime{}) return;
  const auto last = backup().load();
  if (!last.ok() || last->role != NodeRole::kManager || last->node != next->node ||
      last->restored_at == next->restored_at)
    return;
  const std::string aside = settings_.data_dir + kSupersededDirectory;
  const auto copy = [&]() -> Status {
    ES_CHECK(os::remove_tree(aside));
    ES_CHECK(os::make_directories(aside + "/store", 0700));
    ES_TRY(const os::FileHandle from, os::open_file(settings_.store_dir(), O_RDONLY));
    ES_TRY(const os::FileHandle to, os::open_file(aside + "/store", O_RDONLY));
    ES_CHECK(volumes::copy_tree(from.get(), to.get()));
    os::DirectoryReader names(settings_.data_dir);
    while (const dirent* entry = names ? names.next() : nullptr) {  // the keys are its small files
      const std::string name = std::string("/") + entry->d_name;
      if (const auto bytes = os::read_file(settings_.data_dir + name, os::kSmallFileBytes);
          bytes.ok())
        ES_CHECK(os::write_file_atomically(aside + name, *bytes, 0600));
    }
    return os::sync_file_system(to.get()) ? Status() : os::os_error("cannot sync " + aside);
  };
  if (const Status copied = copy(); !copied.ok())
    return log_.error("cannot keep the state from before the restore", {{"error", copied.error()}});
  log_.warn(
      "the state from before the restore is kept; `edgeswarm backup create --data-dir` can save it",
      {{"directory", aside}});
}

// Runs on the store's thread.
Status DataDirectory::before_commit(const ports::Batch& batch) {
  const auto record = batch.records.find(node::kMembershipRecord);
  if (record == batch.records.end()) return {};
  if (record->second) {
    set_aside_if_superseded(*record->second);
    ES_TRY(const auto membership, wire::decode<wire::Membership>(*record->second));
    // A demoted manager deletes its log, which has the cluster's secrets. So has a damaged store.
    if (batch.reset_log && membership.role == NodeRole::kWorker) ES_CHECK(remove_damaged_store());
    ES_CHECK(renewal_.note(membership));
    if (renewal_.is_due()) post_([this] { renew_key_if_due(); });
  }
  return backup().save(record->second);
}

// The new store appears complete or not at all: an empty one would mean that the node is in no
// cluster. If the daemon ends between the two renames, the next one finds no store, and gets here.
Result<ports::Loaded> DataDirectory::replace_store() {
  close_store();
  auto batch = rejoin_batch();
  if (!batch.ok())
    return batch.error().code == Errc::kIo ? batch.error() : with_remedy(batch.error().message);
  const std::string directory = settings_.store_dir();
  const bool has_store = os::exists(directory);
  if (has_store) ES_CHECK(remove_damaged_store());
  ES_CHECK(create_store(directory + ".new", *aead_, std::move(*batch)));
  if (has_store) ES_CHECK(os::rename_durably(directory, settings_.damaged_store_dir()));
  ES_CHECK(os::rename_durably(directory + ".new", directory));
  return open_store();
}

Result<ports::Batch> DataDirectory::rejoin_batch() {
  ES_TRY(aead_, vault_.data_key(false));
  if (!crypto::NodeIdentity::exists(settings_.data_dir)) return ports::Batch();  // in no cluster
  ES_TRY(wire::Membership membership, backup().load());
  return node::LocalNode::rejoined(std::move(membership));
}

Status DataDirectory::create_store(const std::string& directory, const crypto::Aead& key,
                                   ports::Batch batch) const {
  ES_CHECK(os::remove_tree(directory));
  store::StoreOptions options = store_options(directory, key);
  options.post = [](const std::function<void()>& completion) { completion(); };
  Status written;
  {
    store::SqliteStore created(std::move(options));
    ES_CHECK(created.load());
    created.write(std::move(batch), [&written](Status status) { written = std::move(status); });
  }  // waits for the store's thread
  return written;
}

Error DataDirectory::with_remedy(const std::string& damage) const {
  return corrupt(
      damage + "; to save what a manager can still read, run `edgeswarm backup create --data-dir " +
      settings_.data_dir + " FILE`; then move `store` and `node.pem` out of that " +
      "directory, start the daemon, and run `edgeswarm restore`, `init` or `join` " +
      "(this ends the node's tasks, and keeps its volumes and images)");
}

Status DataDirectory::remove_damaged_store() const {
  const std::string directory = settings_.damaged_store_dir();
  return os::exists(directory) ? os::remove_tree(directory) : Status();
}

// If the daemon ends before this is complete, the marker stays, and the next daemon continues.
// Without the marker, an identity without its store, or a store without its identity, would look
// like damage.
Status DataDirectory::erase() {
  close_store();
  // If the disk is full, continue without the marker: removing the data frees space.
  if (const Status marked = set_leave_marker(); !marked.ok())
    log_.warn("cannot write the leave marker", {{"error", marked.error()}});
  ES_CHECK(vault_.erase());
  ES_CHECK(os::remove_file(settings_.membership_backup_path()));
  ES_CHECK(HistoryFiles(settings_.data_dir).remove());
  ES_CHECK(os::remove_file(config::stored_channels_in(settings_.data_dir)));
  ES_CHECK(remove_damaged_store());
  ES_CHECK(renewal_.discard());
  ES_CHECK(os::remove_tree(settings_.data_dir + kSupersededDirectory));
  for (const std::string& logs : {settings_.disk_logs_dir(), settings_.saved_logs_dir()})
    static_cast<void>(os::remove_tree(logs).ok());
  ES_CHECK(os::remove_tree(settings_.store_dir()));
  // Its removal, and that of the store's directory next to it, become durable together.
  return remove_leave_marker();
}

// The data key of the empty store has been on the disk in clear, and a card may keep old blocks.
// Until the marker is removed, the next daemon erases everything, because the operator has not seen
// the unlock key yet.
Status DataDirectory::start_locked(std::string_view unlock_key) {
  ES_CHECK(erase());
  ES_CHECK(set_leave_marker());
  ES_CHECK(vault_.start_locked(unlock_key));
  ES_CHECK(open_store());
  return {};
}

bool DataDirectory::has_leave_marker() const { return os::exists(settings_.leave_marker_path()); }

Status DataDirectory::set_leave_marker() {
  if (has_leave_marker()) return {};
  return os::write_file_atomically(settings_.leave_marker_path(), {}, 0600);
}

Status DataDirectory::remove_leave_marker() {
  return os::remove_file(settings_.leave_marker_path());
}

}  // namespace es::daemon
