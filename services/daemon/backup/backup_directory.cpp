#include "services/daemon/backup/backup_directory.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/os_error.h"
#include "services/shared/json/time_text.h"

namespace es::daemon {

namespace {

constexpr size_t kClusterDigits = 12;  // of its ID, as in short IDs
constexpr size_t kNumberDigits = 6;    // so that names sort by age
constexpr std::string_view kBackupSuffix = ".backup";
constexpr const char* kIncompleteName = "incomplete";

// "20270131T030000Z". FAT allows no colon.
std::string compact_time(WallTime at) {
  std::string text =
      json::rfc3339(std::max(WallTime{at.ns - at.ns % seconds(1).ns}, WallTime{seconds(1).ns}));
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

}  // namespace

BackupDirectory::BackupDirectory(wire::BackupDestination destination)
    : destination_(std::move(destination)),
      prefix_("edgeswarm-" + destination_.cluster.to_string().substr(0, kClusterDigits) + "-"),
      partial_name_(prefix_ + "partial") {}

BackupDirectory::~BackupDirectory() {
  if (file_) unlinkat(directory_.get(), partial_name_.c_str(), 0);
}

// Without its disk, a mount point is an ordinary directory of the file system above it.
Status BackupDirectory::check_disk(const std::string& data_dir) const {
  const std::string& path = destination_.spec.directory;
  struct stat own{};
  struct statfs disk{};
  if (fstat(directory_.get(), &own) != 0 || fstatfs(directory_.get(), &disk) != 0)
    return os::os_error("cannot examine " + path);
  const auto type = static_cast<unsigned>(disk.f_type);
  if (type == TMPFS_MAGIC || type == RAMFS_MAGIC)
    return precondition(path + " is in memory, not on a disk; mount its disk");
  if (destination_.spec.allows_system_disk) return {};
  for (const char* system_path : {"/", data_dir.c_str()}) {
    struct stat other{};
    if (stat(system_path, &other) != 0 || other.st_dev == own.st_dev)
      return precondition(path + " is on the board's system disk; connect and mount its own disk");
  }
  return {};
}

Status BackupDirectory::create(const std::string& data_dir) {
  const std::string& path = destination_.spec.directory;
  directory_ = os::FileHandle(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory_ && errno == ENOENT)
    return precondition(path + " does not exist; connect and mount its disk, or create it there");
  if (!directory_) return os::os_error("cannot open " + path);
  ES_CHECK(check_disk(data_dir));
  ES_CHECK(remove(partial_name_));  // a power cut may have left it
  file_ = os::FileHandle(
      openat(directory_.get(), partial_name_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  return file_ ? Status() : os::os_error("cannot create a file in " + path);
}

Status BackupDirectory::append(std::string_view bytes) {
  // Volumes or the system may be on this disk, too, so a backup never makes it low.
  if (const Status room = os::check_room(os::disk_space(file_.get()), bytes.size(), 0, Room::kLow);
      !room.ok())
    return over_limit(room.error().message + ", and lower --keep");
  return pacer_.write(file_.get(), bytes);
}

Result<os::FileHandle> BackupDirectory::reopen() {
  if (fsync(file_.get()) != 0) return os::os_error("cannot write the file");
  posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
  os::FileHandle copy(fcntl(file_.get(), F_DUPFD_CLOEXEC, 0));
  if (!copy || lseek(copy.get(), 0, SEEK_SET) != 0) return os::os_error("cannot read the file");
  return copy;
}

Result<std::multimap<uint64_t, std::string>> BackupDirectory::list() const {
  os::DirectoryReader reader(
      os::FileHandle(openat(directory_.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)));
  std::multimap<uint64_t, std::string> all;
  while (const dirent* entry = reader ? reader.next() : nullptr) {
    const std::string_view name = entry->d_name;
    if (!name.starts_with(prefix_) || !name.ends_with(kBackupSuffix)) continue;
    const auto [digits, rest] = cut_at(name.substr(prefix_.size()), '-');
    const auto number = whole_number<uint32_t>(digits);
    // A user may have renamed a backup in order to keep it.
    if (!number || rest.size() != compact_time({}).size() + kBackupSuffix.size()) continue;
    all.emplace(*number, name);
  }
  if (errno != 0) return os::os_error("cannot list " + destination_.spec.directory);
  return all;
}

Status BackupDirectory::sync() const {
  // Some network file systems cannot sync a directory.
  if (os::sync_directory(directory_.get()) || errno == EINVAL) return {};
  return os::os_error("cannot write " + destination_.spec.directory);
}

Status BackupDirectory::rename_to(const std::string& name) const {
  if (renameat(directory_.get(), partial_name_.c_str(), directory_.get(), name.c_str()) != 0)
    return os::os_error("cannot store " + name);
  return sync();
}

Status BackupDirectory::remove(const std::string& name) const {
  if (unlinkat(directory_.get(), name.c_str(), 0) == 0 || errno == ENOENT) return {};
  return os::os_error("cannot remove " + name);
}

// The number orders the backups, because their times may be those of a wrong clock.
Result<std::string> BackupDirectory::keep_verified() {
  ES_TRY(auto old, list());
  std::string number = std::to_string(old.empty() ? 1 : old.rbegin()->first + 1);
  if (number.size() < kNumberDigits) number.insert(0, kNumberDigits - number.size(), '0');
  std::string name =
      prefix_ + number + "-" + compact_time(destination_.started_at) + std::string(kBackupSuffix);
  ES_CHECK(rename_to(name));
  while (!old.empty() && old.size() >= destination_.spec.keep)
    ES_CHECK(remove(old.extract(old.begin()).mapped()));
  ES_CHECK(remove(prefix_ + kIncompleteName));
  ES_CHECK(sync());
  return name;
}

Result<std::string> BackupDirectory::keep_incomplete() {
  ES_CHECK(rename_to(prefix_ + kIncompleteName));
  return prefix_ + kIncompleteName;
}

}  // namespace es::daemon
