// The part of VolumeStore that prepares a volume for a container: it gets the files of its project or its image, or a tmpfs.
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "core/base/text.h"
#include "core/model/stack.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_calls.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/volumes/copy_tree.h"
#include "platform/linux/volumes/nfs_mount.h"
#include "platform/linux/volumes/tmpfs.h"
#include "platform/linux/volumes/volume_directory.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::volumes {

namespace {

bool is_empty(int directory) {
  os::DirectoryReader names(os::FileHandle(openat(directory, ".", O_RDONLY | O_CLOEXEC)));
  return names && names.next() == nullptr && errno == 0;
}

// A name that `to` has already stays in `from`.
Status move_entries(const std::string& from, const std::string& to) {
  ES_TRY(const os::FileHandle target, open_directory(to));
  os::DirectoryReader files(from);
  while (const dirent* one = files ? files.next() : nullptr) {
    if (!move_unless_taken(files.descriptor(), target.get(), one->d_name)) break;
  }
  return errno == 0 && fsync(target.get()) == 0 ? Status()
                                                : os::os_error("cannot move the files of " + from);
}

// The mounts of a stack carry its definition of the volume. Options say where the data is, so they
// must match; labels are applied. A volume that the stack has not made satisfies a definition without
// options, and keeps its labels.
Status apply_definition(const std::string& directory, const VolumeOptions& wanted, Volume& volume) {
  const std::string stack = label_value(wanted.labels, kStackLabel);
  const bool is_kept = wanted.labels.contains(kAnonymousLabel);  // its name says whose it is
  const std::string owner = is_kept ? stack : label_value(volume.labels, kStackLabel);
  if (stack.empty() || (owner != stack && wanted.driver.options.empty())) return {};
  if (wanted.driver.options != volume.options) {
    return conflict(
        "it exists with other driver_opts than stack " + stack +
        " defines; give it another name, or remove it with `edgeswarm volume rm --force " +
        volume.name + "` on this node");
  }
  if (owner != stack || volume.labels == wanted.labels || volume.set_aside) return {};
  volume.labels = wanted.labels;
  return save_volume(directory, volume);
}

// The files of the image are no data, so they become the base from which was_written() sees a change.
// Without that base, the volume counts as written.
void record_seed(const std::string& directory) {
  Result<layers::FileList> files = layers::list_files({directory + "/_data", {}});
  if (!files.ok()) return;
  for (auto& [path, file] : *files) {
    if (struct stat info{}; lstat((directory + "/_data" + path).c_str(), &info) == 0)
      file.modified_ns = int64_t{info.st_mtim.tv_sec} * seconds(1).ns + info.st_mtim.tv_nsec;
  }
  static_cast<void>(save_merge_record(directory, {0, {}, layers::print_file_list(*files)}).ok());
}

// Each scan reports the conflict, and the record of the merge may list 100,000 files.
Status note_conflict(const std::string& directory, const VolumeMerge& files) {
  const std::string path = files.first_conflict();
  if (os::read_small_file(directory + kConflictFile).value_or("") == path) return {};
  return path.empty() ? os::remove_file(directory + kConflictFile)
                      : os::write_file_atomically(directory + kConflictFile, path, 0600);
}

}  // namespace

Result<Mount> VolumeStore::attach(Mount mount, const std::string& rootfs,
                                  const StackContents& contents, const CopyUser& user) const {
  ES_TRY(Volume volume,
         create({mount.source, mount.volume.labels, mount.volume.driver.options}, user));
  const bool is_single_file = mount.volume.labels.contains(kSingleFileLabel);
  if (is_old_copy_of(volume, volume.name))
    return conflict("this copy was abandoned; to use it all the same, remove " +
                    directory_of(volume.name) + "/volume");
  ES_TRY(const VolumeMoveId move, handed_over(volume.name));
  if (!move.empty())
    return conflict("this node has handed it over to another; see `edgeswarm volume ls`");
  ES_CHECK(check_not_being_replaced(volume.name));
  ES_CHECK(apply_definition(directory_of(volume.name), mount.volume, volume));
  // An anonymous volume that is mounted by its name must outlive its first task.
  if (!mount.volume.labels.contains(kAnonymousLabel) && volume.labels.erase(kAnonymousLabel) > 0)
    ES_CHECK(save_volume(directory_of(volume.name), volume));
  // A full card must not keep the task away. The next start then writes the record.
  if (CopyRecord record = opened_record(volume, user); record != volume.record) {
    volume.record = std::move(record);
    static_cast<void>(save_volume(directory_of(volume.name), volume).ok());
  }
  // On the card, an anonymous volume cannot be absent, so its entry would be a needless write.
  if (volume.labels.contains(kAnonymousLabel) && !index_.contains(volume.name) &&
      os::device_of(directory_) != os::device_of(directory_.substr(0, directory_.rfind('/'))))
    (void)index_.add(volume.name, {volume.created_at, true});
  mount.type = MountType::kBind;
  mount.volume.labels = volume.labels;
  mount.volume.driver.options = volume.options;
  mount.source = volume.is_bind() ? volume.option("device") : data_path(volume.name);
  mount.read_only = mount.read_only || volume.has_flag("ro");
  if (volume.is_nfs()) {
    mount.source = nfs_path(volume.name);
    ES_CHECK(mount_nfs(volume, mount.source, resolver_));
  }
  if (volume.is_bind() || volume.is_nfs())
    return mount;  // perhaps on a file server that hangs: only the shim accesses it
  ES_CHECK(merge(volume.name, contents));
  if (is_single_file) {
    // A container that mounts the whole volume could have put a link to a file of the node there.
    mount.source += layers::kSingleFilePath;
    struct stat info{};
    if (lstat(mount.source.c_str(), &info) == 0 && S_ISREG(info.st_mode)) return mount;
    return invalid("its file is gone; remove the volume, and deploy the stack again");
  }
  ES_TRY(const os::FileHandle root, open_directory(rootfs));
  os::FileHandle source;
  if (!mount.volume.no_copy) {
    source = os::open_inside(root.get(), "./" + mount.target, O_RDONLY | O_DIRECTORY,
                             os::Links::kFollowed);
    if (!source && errno != ENOENT)
      return os::os_error("cannot open " + mount.target + " in the image");
  }
  const bool is_new_kept = binds_when_written(volume) && owner_of_kept_volume(volume.name) &&
                           os::DirectoryReader(data_path(volume.name)).next() == nullptr &&
                           !os::exists(directory_of(volume.name) + kMergeRecordFile);
  ES_CHECK(volume.is_tmpfs() ? mount_tmpfs(volume, source.get()) : fill(volume.name, source.get()));
  if (is_new_kept) record_seed(directory_of(volume.name));
  return mount;
}

Status VolumeStore::merge(const std::string& name, const StackContents& contents) const {
  const auto content = contents.by_volume.find(name);
  if (content == contents.by_volume.end()) return {};
  ES_TRY(VolumeMerge volume, VolumeMerge::open(directory_of(name)));
  // A full card must not keep the task away.
  const auto note = [&] { static_cast<void>(note_conflict(directory_of(name), volume).ok()); };
  if (volume.has_merged(content->second)) {
    note();
    return {};
  }
  // A deploy replaces the data once, and not again after a rollback or a restore.
  const uint64_t before_restore =
      leading_number<uint64_t>(os::read_small_file(directory_of(name) + kSerialFile).value_or(""));
  if (content->second.replaces &&
      content->second.serial > std::max(volume.highest_serial(), before_restore)) {
    ES_CHECK(move_data_aside(name, content->second.serial));
    ES_TRY(volume, VolumeMerge::open(directory_of(name)));
  }
  ES_CHECK(keep_displaced_files(name));
  ES_TRY(const std::string scratch, empty_scratch());
  const Status merged = volume.merge(content->second, contents.owner, scratch);
  Status removed = os::remove_tree(scratch);  // the disk may be full
  ES_CHECK(merged);
  note();
  static_cast<void>(keep_displaced_files(name).ok());  // The next scan tries again.
  return removed;
}

// Moves, mirrors and backups know only "_data", so the files that a merge has saved become a volume.
Status VolumeStore::keep_displaced_files(const std::string& name) const {
  const std::string saved = directory_of(name) + kReplacedDirectory;
  if (!os::exists(saved) || rmdir(saved.c_str()) == 0) return {};
  const Result<VolumeMerge> files = VolumeMerge::open(directory_of(name));
  const std::string first_name =
      name + ".replaced-" + std::to_string(files.ok() ? files->highest_serial() : 0);
  const SetAside why{SetAsideReason::kDisplaced, name};
  // An empty copy is from an attempt that was interrupted.
  const auto is_free = [&](const std::string& one) {
    return !holds_volume(directory_of(one)) ||
           (find(one).value_or({}).set_aside == why &&
            os::DirectoryReader(data_path(one)).next() == nullptr);
  };
  std::string copy = first_name;
  for (int number = 2; !is_free(copy); ++number) copy = first_name + "-" + std::to_string(number);
  ES_CHECK(create({copy, {}, {}, {}, why}));
  if (chmod(saved.c_str(), 0755) != 0) return os::os_error("cannot set the mode of " + saved);
  return os::rename_durably(saved, data_path(copy));
}

bool VolumeStore::has_project_data(const std::string& name) const {
  if (!os::exists(directory_of(name) + kMergeRecordFile)) return false;
  const Result<VolumeMerge> files = VolumeMerge::open(directory_of(name));
  return !files.ok() || (files->is_of_project() && files->is_written());
}

// The directory itself stays, because a mirror takes a new one for damage.
Status VolumeStore::move_data_aside(const std::string& name, uint64_t serial) const {
  if (os::DirectoryReader(data_path(name)).next() != nullptr) {
    ES_TRY(const Volume aside, create({name + ".replaced-" + std::to_string(serial),
                                       {},
                                       {},
                                       {},
                                       SetAside{SetAsideReason::kDisplaced, name}}));
    ES_CHECK(move_entries(data_path(name), data_path(aside.name)));
  }
  return save_merge_record(directory_of(name), {serial});
}

// `source`: a directory of an image, or -1. The copy is made where no task can see it, because
// another one may have mounted the volume already.
Status VolumeStore::fill(const std::string& name, int source) const {
  ES_CHECK(move_seed(name));
  ES_TRY(const os::FileHandle data, open_directory(data_path(name)));
  if (source < 0 || !is_empty(data.get())) return {};
  ES_CHECK(copy_attributes(source, data.get()));
  if (is_empty(source)) return {};
  if (os::device_of(data_path(name)) != os::device_of(directory_))
    return invalid(
        "it is on another disk, so it cannot get the files of the image; use volume-nocopy");
  ES_TRY(const std::string scratch, empty_scratch());
  ES_TRY(const os::FileHandle copy, open_directory(scratch));
  if (Status copied = copy_tree(source, copy.get()); !copied.ok()) {
    static_cast<void>(os::remove_tree(scratch).ok());  // the disk may be full
    return copied;
  }
  if (!os::sync_file_system(copy.get())) return os::os_error("cannot sync " + scratch);
  ES_CHECK(os::rename_durably(scratch, directory_of(name) + "/seed"));
  return move_seed(name);
}

// Also completes what an earlier daemon has begun. Never replaces a file of a task.
Status VolumeStore::move_seed(const std::string& name) const {
  const std::string seed = directory_of(name) + "/seed";
  if (!os::exists(seed)) return {};
  ES_CHECK(move_entries(seed, data_path(name)));
  return os::remove_tree(seed);
}

void VolumeStore::empty_tmpfs_except(const std::set<std::string>& used) const {
  const std::string prefix = os::resolved_path(directory_) + "/";
  for (const os::MountEntry& mount : os::parse_mountinfo(os::read_mountinfo())) {
    if (mount.type != "tmpfs" || !mount.mount_point.starts_with(prefix)) continue;
    const auto [name, rest] =
        cut_at(std::string_view(mount.mount_point).substr(prefix.size()), '/');
    if (rest != "_data" || used.contains(std::string(name))) continue;
    const Result<Volume> volume = read_record(std::string(name));
    if (volume.ok() && volume->is_tmpfs())
      umount2(mount.mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  }
}

Status VolumeStore::mount_tmpfs(const Volume& volume, int source) const {
  const std::string data = data_path(volume.name);
  if (os::device_of(data) != os::device_of(directory_of(volume.name))) return {};
  ES_TRY(const os::FileHandle memory, new_tmpfs(volume.option("o")));
  if (source >= 0) ES_CHECK(copy_tree(source, memory.get()));
  if (os::move_mount(memory.get(), "", AT_FDCWD, data.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0)
    return os::os_error("cannot mount a tmpfs at " + data);
  return {};
}

}  // namespace es::volumes
