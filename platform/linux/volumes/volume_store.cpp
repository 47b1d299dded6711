#include "platform/linux/volumes/volume_store.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/stack.h"
#include "core/ports/volumes.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/volumes/host_paths.h"
#include "platform/linux/volumes/tmpfs.h"
#include "platform/linux/volumes/volume_directory.h"

namespace es::volumes {

namespace {

constexpr const char* kHandedOverFile = "/handed-over";
constexpr const char* kStampFile = "/stamp";
constexpr const char* kRestoredFile = "/restored";
constexpr const char* kTrashPrefix = ".trash-";

// Each needs an inotify watch while its volume is unwritten.
constexpr int64_t kMaxUnwrittenDirectories = 256;

// The number of an inode is used again, but not with the same time of birth.
std::string inode_text(const std::string& path) {
  struct statx info{};
  statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info);
  return std::to_string(info.stx_ino) + "-" + std::to_string(info.stx_btime.tv_nsec) + " ";
}

// The mark keeps a directory bound when its last temporary file is gone.
Result<bool> was_written(const std::string& directory, const Volume& volume) {
  if (os::exists(directory + "/written")) return true;
  ES_TRY(const VolumeMerge files, VolumeMerge::open(directory));
  if (volume.labels.contains(kSingleFileLabel)) return files.is_written();
  const auto is_directory = [](const auto& one) {
    return one.second.kind == layers::TarEntry::Kind::kDirectory;
  };
  if (std::ranges::count_if(files.base(), is_directory) <= kMaxUnwrittenDirectories &&
      !files.is_written())
    return false;
  static_cast<void>(os::create_file(directory + "/written", {}, 0600).ok());
  return true;
}

// Unlike os::exists(), does not take a failure of the disk for a missing file.
Result<bool> is_present(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) return true;
  if (errno == ENOENT || errno == ENOTDIR) return false;
  return os::os_error("cannot access " + path);
}

Volume absent_volume(const std::string& name, const VolumeIndex::Entry& entry) {
  Volume volume{name, {}, {}, entry.created_at};
  if (entry.is_anonymous) volume.labels = {{kAnonymousLabel, ""}, {ports::kMissingVolumeLabel, ""}};
  return volume;
}

Status make_data_directory(const std::string& directory) {
  const std::string data = directory + "/_data";
  if (os::exists(data) || (mkdir(data.c_str(), 0700) == 0 && chmod(data.c_str(), 0755) == 0))
    return {};
  return os::os_error("cannot create " + data);
}

CopyRecord new_record() { return {{record_number(crypto::OsRandom().next())}}; }

}  // namespace

uint64_t read_stamp(const std::string& directory, WallTime* settled_before) {
  const std::string text = os::read_small_file(directory + kStampFile).value_or("");
  if (settled_before) settled_before->ns = leading_number<int64_t>(cut_at(text, ' ').second);
  return leading_number<uint64_t>(text);
}

// It is overwritten in place, which costs less than a new file, and works on a full disk.
Status write_stamp(const std::string& directory, uint64_t stamp, WallTime settled_before) {
  const std::string path = directory + kStampFile;
  std::string text = std::to_string(stamp) + " " + std::to_string(settled_before.ns);
  text.resize(41, ' ');
  if (!os::exists(path)) return os::write_file_atomically(path, text, 0600);
  ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
  return os::write_all(file.get(), text) && fsync(file.get()) == 0
             ? Status()
             : os::os_error("cannot write " + path);
}

// Stops at one more than the limit, which only a user who copies directories can exceed.
Result<std::vector<std::string>> VolumeStore::names() const {
  std::vector<std::string> found;
  os::DirectoryReader directory(directory_);
  if (!directory && errno == ENOENT) return found;
  while (found.size() <= kMaxVolumesPerNode) {
    const dirent* one = directory ? directory.next() : nullptr;
    if (one == nullptr && errno != 0) return os::os_error("cannot read " + directory_);
    if (one == nullptr) break;
    if (one->d_name[0] != '.') found.emplace_back(one->d_name);
  }
  std::ranges::sort(found);
  return found;
}

Result<std::vector<Volume>> VolumeStore::list() const {
  std::vector<Volume> volumes;
  ES_TRY(const std::vector<std::string> all, names());
  for (const std::string& name : all) {
    if (holds_volume(directory_of(name))) volumes.push_back(find(name).value_or({name, {}, {}}));
  }
  for (const auto& [name, entry] : index_.entries()) {
    if (!std::ranges::binary_search(all, name)) volumes.push_back(absent_volume(name, entry));
  }
  return volumes;
}

// A disk that has dropped off the bus stays mounted, and fails every read.
Result<std::vector<VolumeSummary>> VolumeStore::summarize() const {
  auto expected = index_.entries();
  auto present = summarize_present();
  const bool is_disk_gone = os::device_of(directory_) != os::device_of(directory_ + "/..") &&
                            !present.ok() && present.error().code == Errc::kIo;
  if (!present.ok() && (!is_disk_gone || expected.empty())) return present;
  std::vector<VolumeSummary> all = std::move(present).value_or({});
  for (const VolumeSummary& volume : all) {
    const auto known = expected.extract(volume.name);
    // On a full card, the volume is only unprotected.
    const VolumeIndex::Entry entry{volume.created_at,
                                   owner_of_kept_volume(volume.name).has_value()};
    if (volume.is_bindable && (!known || known.mapped() != entry))
      (void)index_.add(volume.name, entry);
  }
  for (const auto& [name, entry] : expected) {
    if (is_disk_gone || !entry.is_anonymous || !holds_volume(directory_of(name)))
      all.push_back({.name = name, .created_at = entry.created_at, .is_absent = true});
  }
  std::ranges::sort(all, {}, &VolumeSummary::name);
  return all;
}

Result<std::vector<VolumeSummary>> VolumeStore::summarize_present() const {
  // An earlier version or an interrupted merge may have left such files. On a full card, they wait.
  for (const std::string& name : names().value_or({}))
    static_cast<void>(keep_displaced_files(name).ok());
  ES_TRY(const std::vector<std::string> all, names());
  if (all.size() > kMaxVolumesPerNode)
    return over_limit(directory_ + " has too many volumes; remove unused ones");
  std::vector<VolumeSummary> summaries;
  for (const std::string& name : all) {
    if (!check_volume_name(name).ok()) continue;
    ES_TRY(const bool has_record, is_present(directory_of(name) + "/volume"));
    ES_TRY(const bool has_data, is_present(data_path(name)));
    if (!has_record && !has_data) continue;
    Result<Volume> record = read_record(name);
    if (!record.ok() && record.error().code != Errc::kCorrupt) return record.error();
    const Volume volume = std::move(record).value_or({name, {}, {}});  // its data is still there
    if (ends_with_its_task(volume)) continue;
    ES_TRY(const VolumeMoveId move, handed_over(name));
    summaries.push_back(summary_of(volume, move));
    summaries.back().is_absent = volume.is_bind() && !check_has_disk(volume.option("device")).ok();
    summaries.back().stamp = read_stamp(directory_of(name));
    summaries.back().traits.conflict =
        os::read_small_file(directory_of(name) + kConflictFile).value_or("");
    if (!binds_when_written(volume) || !has_data || volume.set_aside) continue;
    ES_TRY(summaries.back().is_bindable, was_written(directory_of(name), volume));
  }
  return summaries;
}

Result<Volume> VolumeStore::find(const std::string& name) const {
  if (check_volume_name(name).ok()) {
    if (holds_volume(directory_of(name))) return read_record(name);
    if (const auto entry = index_.find(name)) return absent_volume(name, *entry);
  }
  return not_found("get " + shortened(name) + ": no such volume");
}

Result<Volume> VolumeStore::read_record(const std::string& name) const {
  const std::string record = directory_of(name) + "/volume";
  ES_TRY(const bool has_record, is_present(record));
  if (!has_record) return Volume{name, {}, {}};  // copied here from Docker
  ES_TRY(const std::string bytes, os::read_small_file(record));
  auto volume = wire::decode<Volume>(bytes);
  if (!volume.ok())
    return corrupt(record + " is damaged; remove this file to use the volume without its options");
  volume->name = name;
  return volume;
}

Result<std::string> VolumeStore::empty_scratch() const {
  std::string scratch = directory_ + "/.scratch";
  ES_CHECK(os::make_directories(directory_, 0700));
  ES_CHECK(os::remove_tree(scratch));
  ES_CHECK(os::make_directories(scratch, 0700));
  return scratch;
}

Result<Volume> VolumeStore::create(Volume volume, const std::optional<CopyUser>& first_user) const {
  ES_CHECK(check_volume(volume));
  if (holds_volume(directory_of(volume.name))) {
    ES_TRY(Volume found, find(volume.name));
    ES_TRY(const bool has_data, is_present(data_path(volume.name)));
    // Users remove the data to start again, and fsck may. That makes a new volume, which must not
    // replace the mirrors of the old one.
    if (!has_data && found.options.empty()) {
      found.created_at = os::wall_now();
      found.record = new_record();
      ES_CHECK(os::remove_file(directory_of(volume.name) + kMergeRecordFile));
      ES_CHECK(save_volume(directory_of(volume.name), found));
    }
    ES_CHECK(make_data_directory(directory_of(volume.name)));
    return found;
  }
  if (index_.contains(volume.name)) {
    return unavailable(
        "it is missing in " + directory_ +
        "; connect its disk, or to start without its data, run `edgeswarm volume rm --force " +
        volume.name + "` on this node");
  }
  ES_CHECK(check_can_add(volume));
  if (volume.is_bind()) ES_CHECK(check_device_not_abandoned(volume));
  if (volume.is_tmpfs()) ES_CHECK(new_tmpfs(volume.option("o")));
  volume.created_at = os::wall_now();
  volume.record = new_record();
  if (first_user) volume.record = opened_record(volume, *first_user);
  ES_TRY(const std::string scratch, empty_scratch());
  ES_CHECK(make_data_directory(scratch));
  ES_CHECK(save_volume(scratch, volume));
  ES_CHECK(os::rename_durably(scratch, directory_of(volume.name)));
  return volume;
}

Status VolumeStore::check_can_add(const Volume& volume) const {
  if (is_bindable(volume)) ES_CHECK(check_has_disk(directory_));
  ES_CHECK(os::make_directories(directory_, 0700));
  if (os::device_of(directory_) != os::device_of(directory_ + "/.."))
    ES_CHECK(check_keeps_owners(directory_));
  ES_TRY(const std::vector<std::string> all, names());
  if (all.size() >= kMaxVolumesPerNode)
    return over_limit("this node has reached its limit of " + std::to_string(kMaxVolumesPerNode) +
                      " volumes; remove unused ones with `volume prune`");
  return {};
}

Status VolumeStore::move_in(const std::string& directory, const Volume& volume) const {
  ES_CHECK(check_volume(volume));
  if (holds_volume(directory_of(volume.name)))
    return conflict("this node already has a volume " + volume.name);
  ES_CHECK(check_can_add(volume));
  ES_CHECK(os::remove_file(directory + kHandedOverFile));
  ES_CHECK(os::remove_file(directory + kRestoredFile));
  ES_CHECK(save_volume(directory, volume));
  return os::rename_durably(directory, directory_of(volume.name));
}

Status VolumeStore::move_out(const std::string& name, const std::string& directory) const {
  ES_CHECK(os::make_directories(directory.substr(0, directory.rfind('/')), 0700));
  // The tasks of the volume may not have synced what they wrote.
  ES_TRY(const os::FileHandle data, open_directory(data_path(name)));
  if (!os::sync_file_system(data.get())) return os::os_error("cannot sync " + data_path(name));
  ES_CHECK(index_.remove(name));
  return os::rename_durably(directory_of(name), directory);
}

bool VolumeStore::is_restored(const std::string& name) const {
  return os::read_small_file(directory_of(name) + kRestoredFile)
      .value_or("")
      .starts_with(inode_text(data_path(name)));
}

bool VolumeStore::has_data_of(const std::string& name, const std::string& replacement) const {
  return os::read_small_file(directory_of(name) + kRestoredFile).value_or("") ==
         inode_text(data_path(name)) + replacement;
}

// All records come before the first exchange. After a power cut, they keep tasks and passes away
// from a group that is half restored, and tell the next attempt which exchanges have happened.
Status VolumeStore::replace(const Labels& replacements) const {
  Labels due = replacements;
  std::erase_if(due, [&](const auto& one) { return !find(one.second).value_or({}).set_aside; });
  for (const auto& [name, replacement] : due) {
    ES_CHECK(check_volume_name(name));
    if (has_data_of(name, replacement)) continue;
    ES_CHECK(os::write_file_atomically(directory_of(name) + kRestoredFile,
                                       inode_text(data_path(replacement)) + replacement, 0600));
  }
  for (const auto& [name, replacement] : due) {
    ES_CHECK(exchange_data(name, replacement));
    // The user has chosen this data, so its next generation descends from all that the volume has had.
    ES_TRY(Volume volume, read_record(name));
    volume.record.lineage = snapshot_of(volume.record.lineage, read_stamp(directory_of(name)));
    for (CopyUser& user : volume.record.users) user.image = 0;
    ES_CHECK(save_volume(directory_of(name), volume));
  }
  for (const auto& [name, replacement] : due)
    ES_CHECK(set_aside(replacement, replaced_volume_name(name, replacement),
                       {SetAsideReason::kReplaced, name}));
  return {};
}

Status VolumeStore::check_not_being_replaced(const std::string& name) const {
  const std::string record = os::read_small_file(directory_of(name) + kRestoredFile).value_or("");
  const std::string replacement(cut_at(record, ' ').second);
  if (!find(replacement).value_or({}).set_aside) return {};
  return unavailable("its restore from volume " + replacement +
                     " was interrupted, and goes on when this node reaches a leader");
}

Status VolumeStore::exchange_data(const std::string& name, const std::string& replacement) const {
  // FUSE may refuse to exchange two names. The old data then waits under a third one, which tells the
  // next attempt how far this one has come.
  const std::string waiting = directory_of(replacement) + "/exchanged";
  if (!has_data_of(name, replacement) && !os::exists(waiting)) {
    ES_TRY(const VolumeMerge files, VolumeMerge::open(directory_of(name)));
    if (files.highest_serial() > 0)
      ES_CHECK(os::write_file_atomically(directory_of(name) + kSerialFile,
                                         std::to_string(files.highest_serial()), 0600));
    ES_CHECK(os::remove_file(directory_of(name) + kMergeRecordFile));
    ES_CHECK(os::remove_file(directory_of(name) + kConflictFile));
    if (renameat2(AT_FDCWD, data_path(name).c_str(), AT_FDCWD, data_path(replacement).c_str(),
                  RENAME_EXCHANGE) != 0) {
      if (errno != EINVAL) return os::os_error("cannot replace " + data_path(name));
      ES_CHECK(os::rename_durably(data_path(name), waiting));
    }
  }
  if (os::exists(waiting)) {
    if (!os::exists(data_path(name)))
      ES_CHECK(os::rename_durably(data_path(replacement), data_path(name)));
    ES_CHECK(os::rename_durably(waiting, data_path(replacement)));
  }
  ES_TRY(const os::FileHandle data, open_directory(data_path(name)));
  if (!os::sync_file_system(data.get())) return os::os_error("cannot sync " + data_path(name));
  if (const std::string base = directory_of(replacement) + kMergeRecordFile; os::exists(base))
    ES_CHECK(os::rename_durably(base, directory_of(name) + kMergeRecordFile));
  return {};
}

// A damaged file still means that the volume was given up.
Result<VolumeMoveId> VolumeStore::handed_over(const std::string& name) const {
  const Result<std::string> text = os::read_small_file(directory_of(name) + kHandedOverFile);
  if (text.ok()) return VolumeMoveId::parse(*text).value_or(VolumeMoveId{{0, 1}});
  if (text.error().code != Errc::kNotFound) return text.error();
  return VolumeMoveId();
}

Status VolumeStore::set_handed_over(const std::string& name, VolumeMoveId move) const {
  const std::string path = directory_of(name) + kHandedOverFile;
  return move.empty() ? os::remove_file(path)
                      : os::write_file_atomically(path, move.to_string(), 0600);
}

// The files of a volume with o=bind are the user's, and stay where they are when it is set aside.
Status VolumeStore::check_device_not_abandoned(const Volume& volume) const {
  const std::string device = normalized_path(volume.option("device"));
  ES_TRY(const std::vector<Volume> all, list());
  for (const Volume& other : all) {
    if (!is_old_copy_of(other, volume.name) || !other.is_bind() ||
        normalized_path(other.option("device")) != device)
      continue;
    return conflict(device +
                    " holds an abandoned copy; move its files away if they are outdated, " +
                    "then run `edgeswarm volume rm " + other.name + "` on this node");
  }
  return {};
}

// The record comes first, so that `volume prune` never sees the new name without it.
Status VolumeStore::set_aside(const std::string& name, const std::string& new_name,
                              const SetAside& why) const {
  ES_CHECK(check_volume_name(name));
  ES_CHECK(check_volume_name(new_name));
  ES_CHECK(index_.remove(name));  // the next scan adds it again if it stays
  if (!holds_volume(directory_of(name)) || holds_volume(directory_of(new_name))) return {};
  Result<Volume> record = read_record(name);
  if (!record.ok() && record.error().code != Errc::kCorrupt) return record.error();
  Volume volume = std::move(record).value_or({name, {}, {}});
  volume.labels.erase(kAnonymousLabel);
  volume.set_aside = why;
  volume.record = new_record();
  ES_CHECK(save_volume(directory_of(name), volume));
  ES_CHECK(set_handed_over(name, {}));
  ES_CHECK(os::remove_file(directory_of(name) + kRestoredFile));
  return os::rename_durably(directory_of(name), directory_of(new_name));
}

Status VolumeStore::keep_anonymous() const {
  ES_TRY(const std::vector<std::string> all, names());
  for (const std::string& name : all) {
    if (!check_volume_name(name).ok()) continue;
    Result<Volume> volume = read_record(name);
    if (volume.ok() && volume->labels.erase(kAnonymousLabel) > 0)
      ES_CHECK(save_volume(directory_of(name), *volume));
  }
  return {};
}

Result<uint64_t> VolumeStore::empty_trash(const std::vector<std::string>& directories) const {
  const int64_t before = os::disk_space(directory_).available_bytes;
  Status status;
  for (const std::string& trash : directories) {
    if (const Status removed = os::remove_tree(trash); !removed.ok())
      status =
          Error{Errc::kIo, "files of a volume remain in " + trash + ": " + removed.error().message};
  }
  for (const std::string& name : os::list_names(directory_).value_or({})) {
    if (name.starts_with(kTrashPrefix))
      static_cast<void>(os::remove_tree(directory_ + "/" + name).ok());
  }
  ES_CHECK(status);
  return static_cast<uint64_t>(std::max(os::disk_space(directory_).available_bytes, before) -
                               before);
}

Result<std::string> VolumeStore::discard(const std::string& name) const {
  if (!check_volume_name(name).ok()) return std::string();
  ES_CHECK(index_.remove(name));
  if (!holds_volume(directory_of(name))) return std::string();
  umount2(data_path(name).c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);  // a tmpfs
  umount2(nfs_path(name).c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  rmdir(nfs_path(name).c_str());
  // It creates nothing, so that it works on a full disk. A mount point or an immutable file can make
  // an earlier directory stay.
  std::string trash;
  for (int number = 0; trash.empty() || os::exists(trash); ++number)
    trash = directory_ + "/" + kTrashPrefix + std::to_string(number);
  ES_CHECK(os::rename_durably(directory_of(name), trash));
  return trash;
}

Status VolumeStore::complete_record(const std::string& name, WallTime created_at,
                                    const CopyRecord& from_leader) const {
  if (!holds_volume(directory_of(name))) return {};
  ES_TRY(Volume volume, read_record(name));
  CopyRecord record = completed_by(volume.record, from_leader);
  if (volume.created_at != created_at || record == volume.record) return {};
  volume.record = std::move(record);
  return save_volume(directory_of(name), volume);
}

}  // namespace es::volumes
