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

#include "core/base/big_endian.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/checksum.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/shared/json/time_text.h"

namespace es::daemon {

namespace {

constexpr size_t kClusterDigits = 12;  // of its ID, as in short IDs
constexpr uint64_t kProgressBytes = 32 << 20;
// To read a base of 1 TB takes hours, so one above this size is checked only in each seventh run.
constexpr uint64_t kMaxAlwaysCheckedBytes = 256 << 20;
constexpr uint32_t kRunsPerCheck = 7;

// "20270131T030000Z". FAT allows no colon.
std::string compact_time(WallTime at) {
  std::string text =
      json::rfc3339(std::max(WallTime{at.ns - at.ns % seconds(1).ns}, WallTime{seconds(1).ns}));
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

// A file that cannot be read has no valid checksum either.
Result<bool> has_valid_checksum(int file, uint64_t size_bytes,
                                const std::function<Status()>& on_progress) {
  if (size_bytes <= wire::kBackupChecksumBytes) return false;
  posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  layers::Checksum checksum;
  layers::FilePart content(os::FileHandle(fcntl(file, F_DUPFD_CLOEXEC, 0)),
                           size_bytes - wire::kBackupChecksumBytes);
  for (uint64_t unreported_bytes = 0;;) {
    const Result<std::string_view> chunk = content.next();
    if (!chunk.ok()) return false;
    if (chunk->empty()) break;
    checksum.add(*chunk);
    if ((unreported_bytes += chunk->size()) < kProgressBytes) continue;
    unreported_bytes = 0;
    ES_CHECK(on_progress());
  }
  const Result<std::string> stored = os::read_rest(file, "the base", wire::kBackupChecksumBytes);
  return stored.ok() && read_big_endian(*stored) == checksum.value();
}

Status ignore_progress() { return {}; }

// Nothing can be restored with such a file. It stays if it is the only one, for whoever can repair it.
std::vector<BackupFile> damaged_full_files(const std::vector<BackupFile>& files) {
  std::vector<BackupFile> damaged;
  bool has_other = false;
  for (const BackupFile& file : files) {
    if (file.is_sound == false)
      damaged.push_back(file);
    else
      has_other = has_other || file.base == 0;
  }
  return has_other ? damaged : std::vector<BackupFile>();
}

}  // namespace

std::vector<BackupFile> BackupDirectory::Retention::removable(
    const std::vector<BackupFile>& files) const {
  return removable_files(files, expired_files(files, keep, keep_incomplete), kept_full_files);
}

std::vector<BackupFile> BackupDirectory::Retention::removable_at_best(
    std::vector<BackupFile> files) const {
  for (BackupFile& file : files) file.is_sound = file.is_sound.value_or(true);
  return removable(files);
}

BackupDirectory::BackupDirectory(wire::BackupDestination destination, OnRemoved on_removed)
    : destination_(std::move(destination)),
      on_removed_(std::move(on_removed)),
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

Status BackupDirectory::open_directory() {
  const std::string& path = destination_.spec.directory;
  directory_ = os::FileHandle(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory_ && errno == ENOENT)
    return precondition(path + " does not exist; connect and mount its disk, or create it there");
  return directory_ ? Status() : os::os_error("cannot open " + path);
}

Result<std::vector<wire::StoredBackup>> BackupDirectory::stored_files() {
  ES_CHECK(open_directory());
  ES_TRY(const std::vector<BackupFile> files, list());
  std::vector<wire::StoredBackup> stored;
  for (const BackupFile& file : files) stored.push_back({prefix_ + file.name(), file.size_bytes});
  return stored;
}

Result<os::FileHandle> BackupDirectory::open_at(const wire::StoredBackupRead& request) {
  const std::string& name = request.name;
  const auto parsed = name.starts_with(prefix_)
                          ? BackupFile::parse(std::string_view(name).substr(prefix_.size()))
                          : std::nullopt;
  if (!parsed || name.find('/') != name.npos) return not_found("it is no backup of this cluster");
  ES_CHECK(open_directory());
  os::FileHandle file(openat(directory_.get(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!file || lseek(file.get(), static_cast<off_t>(request.offset), SEEK_SET) < 0)
    return os::os_error("cannot read " + name);
  return file;
}

Status BackupDirectory::create(const std::string& data_dir) {
  const std::string& path = destination_.spec.directory;
  ES_CHECK(open_directory());
  ES_CHECK(check_disk(data_dir));
  is_on_volumes_disk_ = os::share_a_disk(path, data_dir + "/volumes");
  ES_CHECK(remove(partial_name_));  // a power cut may have left it
  file_ = os::FileHandle(
      openat(directory_.get(), partial_name_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  return file_ ? Status() : os::os_error("cannot create a file in " + path);
}

os::FileHandle BackupDirectory::open_stored(const BackupFile& file) const {
  const std::string name = prefix_ + file.name();
  return os::FileHandle(openat(directory_.get(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
}

Status BackupDirectory::check(BackupFile& file, const OnProgress& on_progress) {
  if (!is_sound_.contains(file.number)) {
    ES_TRY(const bool is_sound,
           has_valid_checksum(open_stored(file).get(), file.size_bytes, on_progress));
    is_sound_[file.number] = is_sound;
  }
  file.is_sound = is_sound_.at(file.number);
  return {};
}

Status BackupDirectory::check_successors(std::vector<BackupFile>& files, const Retention& retention,
                                         uint64_t max_bytes, const OnProgress& on_progress) {
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    if (file->base != 0 || file->is_sound.has_value() || file->size_bytes > max_bytes) continue;
    if (retention.removable(files).size() >= retention.removable_at_best(files).size()) break;
    ES_CHECK(check(*file, on_progress));
  }
  return {};
}

DiskSpace BackupDirectory::space_at_best(const std::vector<BackupFile>& files) const {
  std::map<uint32_t, uint64_t> freed;
  for (const auto& some : {on_full_disk().removable_at_best(files), damaged_full_files(files)}) {
    for (const BackupFile& file : some) freed[file.number] = file.size_bytes;
  }
  DiskSpace space = os::disk_space(file_.get());
  for (const auto& [number, bytes] : freed) space.available_bytes += static_cast<int64_t>(bytes);
  return space;
}

Result<wire::BackupOffer> BackupDirectory::make_offer(const OnProgress& on_progress) {
  ES_TRY(std::vector<BackupFile> files, list());
  number_ = files.empty() ? 1 : files.back().number + 1;
  std::optional<BackupFile> base = current_base(files);
  const uint64_t full_bytes = base ? base->size_bytes : 0;
  // Until somebody comes, a further difference is better than a full file that fails each night.
  const bool has_room = os::check_room(space_at_best(files), full_bytes, 0, Room::kLow).ok();
  const bool is_full = !base || (has_room && is_full_file_due(files));
  files.push_back({number_, {}, is_full ? 0 : base->number, 0, 0, destination_.is_manual, true});
  const uint32_t count = destination_.spec.keep;
  ES_CHECK(check_successors(files, {count, count, kKeptFullFiles}, UINT64_MAX, on_progress));
  files.pop_back();
  if (is_full && !os::check_room(os::disk_space(file_.get()), full_bytes, 0, Room::kLow).ok())
    ES_CHECK(check_successors(files, on_full_disk(), UINT64_MAX, on_progress));
  const bool is_check_due =
      !is_full && (full_bytes <= kMaxAlwaysCheckedBytes ||
                   (number_ - base->number) % kRunsPerCheck == 0 || !open_stored(*base));
  if (base && (is_check_due || is_sound_.contains(base->number)))
    ES_CHECK(check(*base, on_progress));

  ES_TRY(files, list());
  wire::BackupOffer offer{.room_bytes = space_at_best(files).spare_bytes(),
                          .is_on_volumes_disk = is_on_volumes_disk_};
  if (!base && !files.empty()) {
    offer.warning = "the base of " + prefix_ + files.back().name() + " is missing";
  } else if (base && base->is_sound == false) {
    offer.warning = "the base " + prefix_ + base->name() +
                    " is damaged, and the files that need it cannot be restored";
  } else if (!is_full) {
    base_ = open_stored(*base);
    base_number_ = base->number;
    offer.base = prefix_ + base->name();
    offer.base_bytes = base->size_bytes;
    offer.is_base_checked = base->is_sound.has_value();
    if (!has_room)
      offer.warning =
          "the disk has no room for another full file, so the differences keep growing; use a "
          "larger one";
  }
  return offer;
}

// Otherwise, the spare full file or those of failed runs could take the room of the next backup for ever.
Status BackupDirectory::make_room(uint64_t bytes) {
  ES_TRY(std::vector<BackupFile> files, list());
  ES_CHECK(check_successors(files, on_full_disk(), UINT64_MAX, ignore_progress));
  if (const auto base = std::ranges::find(files, base_number_, &BackupFile::number);
      base != files.end() && base->is_sound == false)
    return corrupt("the disk is full, and the base " + prefix_ + base->name() +
                   " is damaged; remove that file");
  ES_CHECK(remove_all(on_full_disk().removable(files)));
  if (os::check_room(os::disk_space(file_.get()), bytes, 0, Room::kLow).ok()) return {};
  ES_TRY(files, list());
  return remove_all(damaged_full_files(files));
}

Status BackupDirectory::append(std::string_view bytes) {
  is_synced_ = false;
  // Volumes or the system may be on this disk, too, so a backup never makes it low.
  const auto check_room = [&] {
    return os::check_room(os::disk_space(file_.get()), bytes.size(), 0, Room::kLow);
  };
  if (!check_room().ok()) {
    ES_CHECK(make_room(bytes.size()));
    if (const Status room = check_room(); !room.ok())
      return over_limit(room.error().message + ", and lower --keep");
  }
  return pacer_.write(file_.get(), bytes);
}

Result<os::FileHandle> BackupDirectory::open_at(const wire::BackupRead& request) {
  if (request.is_of_base && !base_) return invalid("there is no base");
  if (!request.is_of_base && !std::exchange(is_synced_, true)) {
    if (fsync(file_.get()) != 0) return os::os_error("cannot write the file");
    posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
  }
  os::FileHandle copy(fcntl((request.is_of_base ? base_ : file_).get(), F_DUPFD_CLOEXEC, 0));
  if (!copy || lseek(copy.get(), static_cast<off_t>(request.offset), SEEK_SET) < 0)
    return os::os_error("cannot read the file");
  return copy;
}

Result<std::vector<BackupFile>> BackupDirectory::list() const {
  os::DirectoryReader reader(
      os::FileHandle(openat(directory_.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)));
  std::vector<BackupFile> files;
  while (const dirent* entry = reader ? reader.next() : nullptr) {
    const std::string_view name = entry->d_name;
    if (!name.starts_with(prefix_)) continue;
    std::optional<BackupFile> file = BackupFile::parse(name.substr(prefix_.size()));
    if (!file) continue;
    if (struct stat info{}; fstatat(directory_.get(), entry->d_name, &info, 0) == 0)
      file->size_bytes = static_cast<uint64_t>(info.st_size);
    if (const auto checked = is_sound_.find(file->number); checked != is_sound_.end())
      file->is_sound = checked->second;
    files.push_back(*std::move(file));
  }
  if (errno != 0) return os::os_error("cannot list " + destination_.spec.directory);
  std::ranges::sort(files, {}, &BackupFile::number);
  return files;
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

Status BackupDirectory::remove_all(const std::vector<BackupFile>& files) const {
  for (const BackupFile& file : files) {
    ES_CHECK(remove(prefix_ + file.name()));
    ES_CHECK(sync());
    on_removed_(prefix_ + file.name());
  }
  return {};
}

Result<std::string> BackupDirectory::keep(const wire::BackupKeep& request) {
  ES_TRY(std::vector<BackupFile> files, list());
  if (request.is_differential && std::ranges::count(files, base_number_, &BackupFile::number) == 0)
    return invalid("the base was removed meanwhile");
  base_ = {};  // a file system in user space would only hide a file that is still open
  const BackupFile file{std::max(number_, files.empty() ? 1 : files.back().number + 1),
                        compact_time(destination_.started_at),
                        request.is_differential ? base_number_ : 0,
                        request.gaps,
                        0,
                        destination_.is_manual};
  ES_CHECK(rename_to(prefix_ + file.name()));
  files.push_back(file);
  files.back().is_sound = true;  // The leader has read it back.
  const uint32_t count = destination_.spec.keep;
  const Retention retention{request.gaps == 0 ? count : UINT32_MAX, count, kKeptFullFiles};
  // The leader waits for the name, so a large file that make_offer() has not foreseen waits for the next run.
  ES_CHECK(check_successors(files, retention, kMaxAlwaysCheckedBytes, ignore_progress));
  ES_CHECK(remove_all(retention.removable(files)));
  return prefix_ + file.name();
}

}  // namespace es::daemon
