#include "services/daemon/data_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <set>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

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
  const std::string path = directory + "/daemon.lock";
  os::FileHandle lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock && errno == EROFS) lock = os::FileHandle(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock) return os::os_error("cannot open " + path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return Error{Errc::kConflict, "another edgeswarm daemon is using " + directory +
                                    "; give this one its own --data-dir and --run-dir"};
}

}  // namespace

Status DataDirectory::acquire() {
  ES_CHECK(make_directory(settings_.data_dir, 0700));
  ES_CHECK(make_directory(settings_.run_dir, 0755));
  // Lock both directories first: the containers in the run directory may belong to another daemon.
  for (const std::string& directory :
       std::set<std::string>{settings_.data_dir, settings_.run_dir}) {
    ES_TRY(os::FileHandle lock, lock_directory(directory));
    locks_.push_back(std::move(lock));
  }
  return {};
}

Result<ports::Loaded> DataDirectory::open_store() {
  close_store();
  const bool was_made = store::was_created(settings_.store_dir());
  // Otherwise, a board that has lost its store would look like one that never joined, and would end
  // its tasks.
  if (!was_made && crypto::NodeIdentity::exists(settings_.data_dir)) {
    return corrupt("this node is in a cluster (" + settings_.data_dir +
                   "/node.pem), but its store in " + settings_.store_dir() +
                   " is gone: restore it, or remove " + settings_.data_dir + " and join again");
  }
  ES_TRY(aead_, vault_.data_key(!was_made));
  store::StoreOptions store_options;
  store_options.dir = settings_.store_dir();
  store_options.aead = &*aead_;
  store_options.post = post_;
  store_options.log = log_;
  store_options.geometry.alignment_bytes = settings_.store_alignment_bytes;
  store_ = std::make_unique<store::SqliteStore>(std::move(store_options));
  return store_->load();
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
