#include "platform/linux/volumes/volume_merge.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include <algorithm>
#include <ranges>
#include <set>
#include "core/base/text.h"
#include "core/model/config_archive.h"
#include "core/model/merge_choices.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/layers/tree_archive.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::volumes {

namespace {

using layers::counts_as_data;
using layers::ListedFile;
using layers::parent_path;
using FileKind = layers::TarEntry::Kind;

MergedContent version_of(const ports::VolumeContent& content) {
  return {content.serial,
          content.image.empty() ? layers::digest_of(content.archive) : content.image};
}

int64_t modified_ns_of(const struct stat& info) {
  return int64_t{info.st_mtim.tv_sec} * 1'000'000'000 + info.st_mtim.tv_nsec;
}

// Programs often change the modes of directories, so those do not count.
bool is_same_version(const ListedFile& a, const ListedFile& b) {
  return a.kind == b.kind && a.digest == b.digest &&
         (a.mode == b.mode || a.kind == FileKind::kDirectory);
}

Status copy_content(const std::string& from, const std::string& to, os::WritePacer& pacer) {
  ES_TRY(os::FileHandle original, os::open_file(from, O_RDONLY));
  ES_TRY(const os::FileHandle copy, os::create_file(to, {}, 0600));
  for (layers::FilePart content(std::move(original));;) {
    ES_TRY(const std::string_view chunk, content.next());
    if (chunk.empty()) return {};
    ES_CHECK(pacer.write(copy.get(), chunk));
  }
}

// Pre: no container can reach `to`, or replace it.
Status set_attributes(const std::string& to, const struct stat& info,
                      std::optional<FileOwner> owner) {
  const FileOwner ids = owner.value_or(FileOwner{info.st_uid, info.st_gid});
  const timespec times[2] = {{0, UTIME_OMIT}, info.st_mtim};
  if (lchown(to.c_str(), ids.uid, ids.gid) != 0 ||
      (!S_ISLNK(info.st_mode) && chmod(to.c_str(), info.st_mode & 07777) != 0) ||
      utimensat(AT_FDCWD, to.c_str(), times, AT_SYMLINK_NOFOLLOW) != 0)
    return os::os_error("cannot set the attributes of " + to);
  return {};
}

// Copies a file or a link, or makes an empty directory.
Status stage(const std::string& from, const std::string& to, std::optional<FileOwner> owner,
             os::WritePacer& pacer) {
  struct stat info{};
  if (lstat(from.c_str(), &info) != 0) return os::os_error("cannot read " + from);
  if (S_ISREG(info.st_mode))
    ES_CHECK(copy_content(from, to, pacer));
  else if (S_ISDIR(info.st_mode)
               ? mkdir(to.c_str(), 0700) != 0
               : symlink(os::link_target(AT_FDCWD, from).c_str(), to.c_str()) != 0)
    return os::os_error("cannot create " + to);
  return set_attributes(to, info, owner);
}

// SQLite would apply the journal of one copy of a database to another one.
constexpr const char* kJournalSuffixes[] = {"-wal", "-shm", "-journal", ".wal"};

}  // namespace

struct VolumeMerge::Changes : MergePlan {
  std::set<std::string> saved =
      {};  // No release has these, whether or not a container has changed them.
  std::vector<std::string> given_up = {};  // The project has lost these, and they stay by choice.
};

Status save_merge_record(const std::string& directory, const MergeRecord& record) {
  return os::write_file_atomically(directory + kMergeRecordFile, wire::encode(record), 0600);
}

std::string merge_record_version(const std::string& directory) {
  return os::read_small_file(directory + kMergeRecordFile, 256).value_or("");
}

// A damaged record is like none: that changes no file.
Result<VolumeMerge> VolumeMerge::open(const std::string& directory) {
  ES_TRY(layers::RootedDir data, layers::RootedDir::open(directory + "/_data"));
  VolumeMerge merge(directory, std::move(data));
  Result<std::string> record =
      os::read_file(directory + kMergeRecordFile, layers::kMaxFileListBytes);
  if (!record.ok() && record.error().code == Errc::kIo) return record.error();
  if (!record.ok()) {
    merge.has_record_ = os::DirectoryReader(directory + "/_data").next() == nullptr;
    return merge;
  }
  const auto decoded = wire::decode<MergeRecord>(std::exchange(*record, {}));
  if (!decoded.ok()) return merge;
  Result<layers::FileList> base = layers::parse_file_list(decoded->files);
  if (!base.ok()) return merge;
  merge.has_record_ = true;
  merge.highest_serial_ = decoded->highest_serial;
  merge.last_merge_ = decoded->last_merge;
  merge.base_ = std::move(*base);
  return merge;
}

// A file or a link in the place of a parent is not missing.
bool VolumeMerge::is_missing(const std::string& path) const {
  return !os::open_inside(data_.descriptor(), "." + path, O_PATH | O_NOFOLLOW,
                          os::Links::kRefused) &&
         errno == ENOENT;
}

// Owners and modes do not count, because many images change them at each start.
bool VolumeMerge::matches(const std::string& path, const ListedFile& file) const {
  const auto location = data_.locate(path.substr(1));
  if (!location.ok()) return false;
  const int parent = location->parent.get();
  const os::FileHandle found(
      openat(parent, location->name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat info{};
  if (fstat(found.get(), &info) != 0) return false;
  if (file.kind == FileKind::kDirectory) return S_ISDIR(info.st_mode);
  if (file.kind == FileKind::kSymlink) {
    layers::StringSource target(os::link_target(found.get(), ""));
    return S_ISLNK(info.st_mode) && layers::content_digest(target).value() == file.digest;
  }
  if (!S_ISREG(info.st_mode) || static_cast<uint64_t>(info.st_size) != file.size_bytes)
    return false;
  if (file.modified_ns != 0 && file.modified_ns == modified_ns_of(info)) return true;
  auto opened = os::open_file(found.proc_path(), O_RDONLY | O_NONBLOCK);
  if (!opened.ok()) return false;
  layers::FilePart content(std::move(*opened), file.size_bytes);
  return layers::content_digest(content).value_or("") == file.digest;
}

MergePlan VolumeMerge::plan(const layers::FileList& project) const {
  MergePlan plan;
  std::vector<std::string> changed_data;
  for (const auto& [path, file] : project) {
    const auto base = base_.find(path);
    const bool is_new = base == base_.end();
    const bool is_same = !is_new && is_same_version(base->second, file);
    if (is_same && !base->second.is_left_out) continue;
    const bool is_directory = file.kind == FileKind::kDirectory;
    if (is_new ? has_record_ && is_missing(path)
               : !is_same && !is_directory && base->second.kind != FileKind::kDirectory &&
                     matches(path, base->second))
      plan.taken.push_back(path);
    else if (!matches(path, file) && !(is_directory && is_missing(path)))
      plan.left_out.push_back(path);
    else
      continue;
    if (counts_as_data(path, file)) changed_data.push_back(path);
  }
  for (const auto& [path, file] : base_) {
    if (project.contains(path) || !matches(path, file)) continue;
    (file.kind == FileKind::kDirectory ? plan.obsolete : plan.dropped).push_back(path);
  }
  const auto was_data = [&](const std::string& path) {
    return counts_as_data(path, base_.at(path));
  };
  if ((changed_data.empty() && std::ranges::none_of(plan.dropped, was_data)) ||
      !has_written_file([this](const std::string& path) { return is_data(path); }))
    return plan;

  std::ranges::copy_if(plan.dropped, std::back_inserter(plan.obsolete), was_data);
  std::ranges::sort(plan.obsolete);
  std::erase_if(plan.dropped, was_data);
  // A database may not tolerate a new directory without its data files.
  std::set<std::string> data_directories;
  for (const std::string& path : changed_data) {
    for (std::string up = parent_path(path); !up.empty() && is_missing(up); up = parent_path(up))
      data_directories.insert(up);
  }
  for (std::string& path : std::exchange(plan.taken, {})) {
    if (!data_directories.contains(path))
      (counts_as_data(path, project.at(path)) ? plan.left_out : plan.taken)
          .push_back(std::move(path));
  }
  std::ranges::sort(plan.left_out);
  return plan;
}

// Asks `counts` about each path that a container has created, changed or deleted. A volume that cannot
// be read counts, too.
bool VolumeMerge::has_written_file(const std::function<bool(const std::string&)>& counts) const {
  layers::TreeArchive tree(os::FileHandle(openat(data_.descriptor(), ".", O_RDONLY | O_CLOEXEC)),
                           "");
  for (auto member = tree.next_member(); !member.ok() || *member; member = tree.next_member()) {
    if (!member.ok()) return true;
    const std::string& found = (*member)->entry.path;
    const std::string path = found.ends_with('/') ? parent_path(found) : found;
    const auto base = base_.find(path);
    if (!path.empty() && (base == base_.end() || !matches(path, base->second)) && counts(path))
      return true;
  }
  return std::ranges::any_of(
      base_, [&](const auto& one) { return is_missing(one.first) && counts(one.first); });
}

bool VolumeMerge::is_written() const {
  return has_written_file([](const std::string&) { return true; });
}

// Returns true if the file at this path is data, or was data when it arrived.
bool VolumeMerge::is_data(const std::string& path) const {
  if (const auto base = base_.find(path); base != base_.end() && counts_as_data(path, base->second))
    return true;
  const os::FileHandle found =
      os::open_inside(data_.descriptor(), "." + path, O_PATH | O_NOFOLLOW, os::Links::kRefused);
  struct stat info{};
  if (!found || fstat(found.get(), &info) != 0 || !S_ISREG(info.st_mode)) return false;
  auto opened = os::open_file(found.proc_path(), O_RDONLY | O_NONBLOCK);
  if (!opened.ok()) return true;
  layers::FilePart head(std::move(*opened), layers::kDataHeadBytes);
  ListedFile file;
  file.is_data = layers::is_data_file(path, head.next().value_or(""));
  return counts_as_data(path, file);
}

std::string VolumeMerge::first_conflict() const {
  const auto found = std::ranges::find_if(base_, [](const auto& one) {
    return one.second.is_left_out && may_conflict(one.first, one.second);
  });
  return found == base_.end() ? std::string() : found->first;
}

Result<VolumeMerge::Changes> VolumeMerge::decide(const ports::VolumeContent& content,
                                                 const layers::FileList& project) const {
  ES_TRY(MergeChoices choices, wire::decode<MergeChoices>(content.choices));
  // A fresh checkout lacks what git ignores, so only a client's word empties a source.
  if (content.choices.empty() && std::ranges::all_of(project, [](const auto& one) {
        return one.second.kind == FileKind::kDirectory;
      }))
    choices.kept = {""};
  Changes changes{plan(project)};
  // A rollback takes back what the later deploys have added.
  const auto is_later = [&](const std::string& path) {
    return base_.at(path).serial > content.serial;
  };
  // A rollback must not apply an earlier choice to what a container has changed since.
  const bool is_new = content.serial > highest_serial_;
  if (is_new && content.on_conflict == ConflictChoice::kBoard)
    std::ranges::set_intersection(changes.dropped, choices.chosen,
                                  std::back_inserter(changes.given_up));
  std::erase_if(changes.dropped,
                [&](const std::string& path) { return !is_later(path) && choices.keeps(path); });
  if (is_new) apply_choice(content.on_conflict, choices, project, changes);
  if (is_new && choices.lacks_way_back)
    changes.saved.insert(changes.dropped.begin(), changes.dropped.end());
  // A database may need the empty directories that have arrived with its data files.
  const auto is_file = [&](const std::string& path) {
    return base_.at(path).kind != FileKind::kDirectory;
  };
  if (std::ranges::none_of(changes.obsolete, is_file))
    std::ranges::copy_if(changes.obsolete | std::views::reverse,
                         std::back_inserter(changes.dropped), is_later);
  return changes;
}

// A file that stays by choice is recorded as if it had arrived, so it conflicts again only when the project
// changes it. No choice replaces a directory of a container.
void VolumeMerge::apply_choice(ConflictChoice choice, const MergeChoices& choices,
                               const layers::FileList& project, Changes& changes) const {
  if (choice == ConflictChoice::kNone) return;
  const auto can_displace = [&](const std::string& path) {
    const auto location = data_.locate(path.substr(1));
    struct stat info{};
    return location.ok() &&
           fstatat(location->parent.get(), location->name.c_str(), &info, AT_SYMLINK_NOFOLLOW) ==
               0 &&
           !S_ISDIR(info.st_mode);
  };
  const auto is_chosen = [&](const std::string& path) {
    return std::ranges::binary_search(choices.chosen, path);
  };
  const auto drop_journals = [&](const std::string& path) {
    for (const char* suffix : kJournalSuffixes) {
      const std::string journal = path + suffix;
      if (!can_displace(journal)) continue;
      changes.saved.insert({path, journal});
      if (!project.contains(journal) || !is_chosen(journal)) changes.dropped.push_back(journal);
    }
  };
  std::erase_if(changes.left_out, [&](const std::string& path) {
    if (!may_conflict(path, project.at(path)) && !is_chosen(path)) return false;
    if (choice == ConflictChoice::kBoard) return true;
    if (!is_missing(path) && !can_displace(path)) return false;
    changes.taken.push_back(path);
    if (is_chosen(path)) drop_journals(path);
    return true;
  });
  std::ranges::sort(changes.taken);
  for (const std::string& path : changes.obsolete) {
    if (!is_chosen(path)) continue;
    (choice == ConflictChoice::kBoard ? changes.given_up : changes.dropped).push_back(path);
    if (choice == ConflictChoice::kProject) drop_journals(path);
  }
}

bool VolumeMerge::has_merged(const ports::VolumeContent& content) const {
  return last_merge_ == version_of(content);
}

// Call this before the file at `path` loses its name. It compares the file again, because another
// container may have written to it since the plan. Earlier versions have left data files over without
// a mark.
Status VolumeMerge::displace(const std::string& path, bool must_save) const {
  if (const auto base = base_.find(path); base != base_.end() && !must_save) {
    const ListedFile& file = base->second;
    const bool is_in_release = file.standing == layers::Standing::kDelivered ||
                               (file.standing == layers::Standing::kUnknown && !file.is_data);
    if (is_in_release && matches(path, file)) return {};
  }
  ES_TRY(const layers::RootedDir::Location old, data_.locate(path.substr(1)));
  ES_CHECK(os::make_directories(directory_ + kReplacedDirectory, 0700));
  ES_TRY(const layers::RootedDir saved, layers::RootedDir::open(directory_ + kReplacedDirectory));
  ES_TRY(const layers::RootedDir::Location aside, saved.create_parents(path.substr(1)));
  if (linkat(old.parent.get(), old.name.c_str(), aside.parent.get(), aside.name.c_str(), 0) != 0)
    return os::os_error("cannot set " + path.substr(1) + " aside");
  return {};
}

// A directory stays if a container has put something into it.
Status VolumeMerge::remove(const std::string& path, bool must_save) {
  const auto base = base_.find(path);
  const bool is_file = base == base_.end() || base->second.kind != FileKind::kDirectory;
  if (!is_missing(path)) {
    if (is_file) ES_CHECK(displace(path, must_save));
    const auto location = data_.locate(path.substr(1));
    const bool is_gone = location.ok() && unlinkat(location->parent.get(), location->name.c_str(),
                                                   is_file ? 0 : AT_REMOVEDIR) == 0;
    if (is_file && !is_gone) return os::os_error("cannot remove " + path.substr(1));
  }
  base_.erase(path);
  return {};
}

// A replaced file keeps its owner, whom a container may have chosen.
Status VolumeMerge::install(const std::string& path, const std::string& staged, bool must_save,
                            ListedFile& file) const {
  ES_TRY(const layers::RootedDir::Location location, data_.create_parents(path.substr(1)));
  const int parent = location.parent.get();
  struct stat info{};
  if (fstatat(parent, location.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) {
    if (S_ISDIR(info.st_mode)) return {};
    ES_CHECK(displace(path, must_save));
    std::ignore = lchown(staged.c_str(), info.st_uid, info.st_gid);
  }
  if (lstat(staged.c_str(), &info) != 0 ||
      renameat(AT_FDCWD, staged.c_str(), parent, location.name.c_str()) != 0)
    return os::os_error("cannot write " + path.substr(1));
  file.modified_ns = modified_ns_of(info);
  return {};
}

Status VolumeMerge::merge(const ports::VolumeContent& content, std::optional<FileOwner> owner,
                          const std::string& scratch) {
  const std::string source = content.image.empty() ? scratch + "/" + kArchiveRoot : content.path;
  if (content.image.empty())
    ES_CHECK(layers::unpack_tree(content.archive, scratch, kMaxFillArchiveBytes));
  ES_TRY(layers::FileList project, layers::list_files({source, {}}));
  ES_TRY(const Changes changes, decide(content, project));
  struct stat top{};
  const bool is_directory = lstat(source.c_str(), &top) == 0 && S_ISDIR(top.st_mode);
  if (has_record_ && !last_merge_) {
    // Otherwise, the files of an interrupted first merge would count as those of a container.
    ES_CHECK(save_merge_record(directory_, {highest_serial_}));
    if (is_directory) ES_CHECK(set_attributes(directory_ + "/_data", top, owner));
  }
  const auto staged = [&](size_t index) { return scratch + "/" + std::to_string(index); };
  os::WritePacer pacer;
  for (size_t i = 0; i < changes.taken.size(); ++i) {
    ES_CHECK(stage(is_directory ? source + changes.taken[i] : source, staged(i), owner, pacer));
    ES_CHECK(pacer.changed(data_.descriptor(), os::WritePacer::Change::kFile));
  }
  if (!os::sync_file_system(data_.descriptor())) return os::os_error("cannot sync " + scratch);
  for (const std::string& path : changes.dropped)
    ES_CHECK(remove(path, changes.saved.contains(path)));
  for (size_t i = 0; i < changes.taken.size(); ++i) {
    const std::string& path = changes.taken[i];
    ES_CHECK(install(path, staged(i), changes.saved.contains(path), project.at(path)));
  }
  for (const std::string& path : changes.given_up) base_.erase(path);
  // Data files that were left out are judged again, together, at each merge.
  for (const std::string& path : changes.left_out) project.at(path).is_left_out = true;
  std::erase_if(project, [&](const auto& one) {
    return one.second.kind == FileKind::kDirectory
               ? is_missing(one.first)
               : counts_as_data(one.first, one.second) && one.second.is_left_out;
  });
  if (!os::sync_file_system(data_.descriptor())) return os::os_error("cannot sync " + directory_);
  return record(content, std::move(project));
}

// `project` has the files that the volume has got, or counts as having got.
Status VolumeMerge::record(const ports::VolumeContent& content, layers::FileList project) {
  for (auto& [path, file] : base_) file.standing = layers::Standing::kLeftOver;
  while (!project.empty()) {
    auto one = project.extract(project.begin());
    const auto [base, is_new] = base_.try_emplace(one.key());
    ListedFile& file = one.mapped();
    file.standing = layers::Standing::kDelivered;
    file.serial = is_new ? content.serial : std::min(base->second.serial, content.serial);
    if (is_same_version(base->second, file) && !base->second.is_left_out)
      file.modified_ns = base->second.modified_ns;
    base->second = std::move(file);
  }
  highest_serial_ = std::max(highest_serial_, content.serial);
  last_merge_ = version_of(content);
  return save_merge_record(directory_,
                           {highest_serial_, last_merge_, layers::print_file_list(base_)});
}

}  // namespace es::volumes
