#include "platform/linux/mirrors/damage.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include <climits>
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/mirrors/tree_walk.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::mirrors {

namespace {

// Of overwritten data, and again of removed files. A card cannot write more in the 5 s for which
// ext4 may lose the times of files.
constexpr uint64_t kMaxKeptBytes = 64 << 20;
constexpr size_t kCardSectorBytes = 512;

// Erased flash reads as all zeros or all ones.
bool is_blank_sector(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == bytes.npos ||
         bytes.find_first_not_of('\xff') == bytes.npos;
}

constexpr size_t kMaxNamedPaths = 3;
constexpr uint64_t kMaxBootScanFiles = 200'000;

// Returns an empty text without paths. `paths` may have only the first few of `count`.
std::string about_paths(const char* what, std::vector<std::string> paths, size_t count = 0) {
  count = std::max(count, paths.size());
  paths.resize(std::min(count, kMaxNamedPaths));
  for (std::string& path : paths) path = "\"" + shortened(path, 60) + "\"";
  if (count == 0) return {};
  return what + joined_with(paths, ", ") +
         (count > kMaxNamedPaths ? " and " + std::to_string(count - kMaxNamedPaths) + " more" : "");
}

uint64_t count_entries_in(const IndexedFiles& files, const std::string& directory) {
  uint64_t count = 0;
  for (const auto& [path, entry] : files.entries().rows(KeyRange::below(directory)))
    count += entry.type != S_IFSOCK && path.find('/', directory.size() + 1) == path.npos ? 1 : 0;
  return count;
}

}  // namespace

std::shared_ptr<const BootDirectories> scan_directories(const std::string& data_path,
                                                        const os::Cancellation& cancellation) {
  const auto root = layers::RootedDir::open(data_path);
  if (!root.ok()) return nullptr;
  Entries directories(std::make_shared<Spill>(data_path + "/.."));
  TreeWalk files(*root, directories.spill());
  for (uint64_t count = 0; count < kMaxBootScanFiles && cancellation.check().ok(); ++count) {
    const Result<const WalkedFile*> file = files.next();
    if (!file.ok()) break;
    if (*file == nullptr) return std::make_shared<const BootDirectories>(std::move(directories));
    const auto& [path, info] = **file;
    if (S_ISDIR(info.st_mode)) directories.put(path, entry_of(info));
    if (path.empty() || S_ISSOCK(info.st_mode)) continue;
    Entry parent = directories.find(layers::parent_path(path)).value_or(Entry());
    ++parent.size;
    directories.put(layers::parent_path(path), parent);
  }
  return nullptr;
}

std::string find_lost_files(const layers::RootedDir& root, TreeIndex& index, const Scan& scan,
                            const BootDirectories* at_boot) {
  if (!scan.is_walk) return {};  // an event explains each file that is gone
  const auto rests_as = [&](const std::string& path, const std::optional<Entry>& seen) {
    const std::optional<Entry> known = index.files.find(path);
    return seen && known && index.is_at_rest(*known, *seen);
  };
  // The scan has read the times of a directory before its names, so they are read again. The time of an
  // unlisted directory may include a removal whose event was missed.
  const auto rests = [&](const std::string& path) {
    if (index.files.unlisted.contains(path) || !rests_as(path, scan.at(path, index))) return false;
    const Result<Node> node = Node::open(root, path);
    return node.ok() && rests_as(path, entry_of(node->info));
  };
  const auto had_lost_files_at_boot = [&](const std::string& path) {
    const std::optional<Entry> seen =
        at_boot != nullptr ? at_boot->entries.find(path) : std::nullopt;
    return rests_as(path, seen) && seen->size < count_entries_in(index.files, path);
  };
  std::vector<std::string> lost;
  size_t lost_count = 0;
  std::optional<std::string> parent;
  bool is_unexplained = false;  // that a file has left `parent`
  for (const auto& [path, nothing] : scan.gone.rows()) {
    if (parent != layers::parent_path(path)) {
      parent = layers::parent_path(path);
      is_unexplained = rests(*parent) || had_lost_files_at_boot(*parent);
    }
    // A socket holds no data, and tar leaves it out.
    if (!is_unexplained || index.files.find(path).value_or(Entry()).type == S_IFSOCK) continue;
    if (++lost_count <= kMaxNamedPaths) lost.push_back(path);
  }
  for (const auto& [path, entry] : scan.found.rows()) {
    if (index.files.entries().contains(path)) continue;
    const std::optional<Entry> known = index.files.find(layers::parent_path(path));
    if (known && known->inode.number == 0 && rests(layers::parent_path(path)))
      index.mirror_fault = about_paths("the mirror's disk had lost ", {path});
  }
  return about_paths("has lost ", std::move(lost), lost_count);
}

bool is_copy_of_mirrored(const TreeIndex& mirrored, const Scan& scan,
                         const BootDirectories* at_boot, bool is_on_new_disk) {
  const Entries& entries = mirrored.files.entries();
  const auto is_unchanged = [](const Entry& known, const std::optional<Entry>& seen) {
    return seen && seen->modified_at == known.modified_at;
  };
  // On the same disk, a user may have put older data there, so only an exact copy counts.
  if (!is_on_new_disk) {
    auto row = entries.rows();
    while (row && (row->second.type == kHardLink
                       ? !scan.gone.contains(row->first)
                       : is_unchanged(row->second, scan.at(row->first, mirrored))))
      ++row;
    return !row;
  }
  // Tasks may have changed any file since the last pass, both before the copy and after it.
  const std::optional<Entry> top =
      at_boot != nullptr ? at_boot->entries.find("") : scan.at("", mirrored);
  if (entries.size() <= 1 || is_unchanged(entries.find("").value_or(Entry()), top)) return true;
  if (at_boot != nullptr && top.value_or(Entry()).size == 0) return false;
  return scan.gone.size() < entries.size() - 1;
}

WallTime settled_time_of(const std::vector<const IndexedFiles*>& group) {
  WallTime after_all;
  WallTime first_unsettled{INT64_MAX};
  for (const IndexedFiles* files : group) {
    after_all = std::max(after_all, files->latest_change() + Duration{1});
    for (const auto& [path, nothing] : files->untrusted().rows()) {
      const Entry entry = files->find(path).value_or(Entry());
      if (!entry.is_settled) first_unsettled = std::min(first_unsettled, entry.changed_at);
    }
  }
  return std::min(after_all, first_unsettled);
}

Result<std::string> UnexplainedChanges::reserve(std::string name, uint64_t bytes,
                                                uint64_t& total_bytes) {
  if (total_bytes + bytes + kBlockBytes > kMaxKeptBytes) return std::string();
  if (overwritten_bytes_ + removed_bytes_ == 0 && os::exists(directory_)) {
    ES_CHECK(os::remove_tree(directory_ + ".1"));
    ES_CHECK(os::rename_durably(directory_, directory_ + ".1"));
  }
  total_bytes += bytes + kBlockBytes;
  is_dirty_ = true;
  ES_CHECK(os::make_directories(directory_, 0700));
  std::ranges::replace(name, '/', '%');
  return directory_ + "/" + name.substr(name.size() - std::min<size_t>(name.size(), NAME_MAX));
}

Status UnexplainedChanges::examine_range(const Record& change, int file, uint64_t offset,
                                         std::string_view now) {
  std::string old(now.size(), '\0');
  if (pread(file, old.data(), old.size(), static_cast<off_t>(offset)) <= 0) return {};
  Evidence& evidence = files_[change.path];
  bool loses_data = false;
  for (size_t at = 0; at < now.size(); at += kCardSectorBytes) {
    const std::string_view before = std::string_view(old).substr(at, kCardSectorBytes);
    const std::string_view after = now.substr(at, kCardSectorBytes);
    if (before == after) continue;
    loses_data = loses_data || !is_blank_sector(before);
    evidence.has_new_data = evidence.has_new_data || !is_blank_sector(after);
    evidence.has_blanked =
        evidence.has_blanked || (is_blank_sector(after) && !is_blank_sector(before));
  }
  if (!loses_data) return {};
  ES_TRY(const std::string path,
         reserve(change.path + "@" + std::to_string(offset), old.size(), overwritten_bytes_));
  if (path.empty()) {
    ES_CHECK(finish_round());
    return damage_error(about_paths("has other data in ", {change.path}), false);
  }
  if (!os::exists(path)) ES_CHECK(os::create_file(path, old, 0600));
  return {};
}

Status UnexplainedChanges::examine(const Record& change, const os::Cancellation& cancellation) {
  ES_CHECK(cancellation.check());
  const Result<Node> node = Node::open(root_, change.path);
  if (!node.ok()) return {};
  if (change.kind == Record::kRemove && node->type() == S_IFDIR) {
    os::DirectoryReader names(node->handle.proc_path() + "/.");
    while (const dirent* one = names ? names.next() : nullptr)
      ES_CHECK(examine({.kind = Record::kRemove, .path = change.path + "/" + one->d_name},
                       cancellation));
  }
  const Result<os::FileHandle> file = node->reopen(O_RDONLY);
  const auto size = static_cast<uint64_t>(node->info.st_size);
  if (!file.ok() || size == 0) return {};
  if (change.kind == Record::kWrite)
    return examine_range(change, file->get(), change.offset, change.data);
  if (change.kind == Record::kRemove) {
    ES_TRY(const std::string path, reserve(change.path, size, removed_bytes_));
    const bool is_kept = path.empty() ||
                         linkat(AT_FDCWD, node->handle.proc_path().c_str(), AT_FDCWD, path.c_str(),
                                AT_SYMLINK_FOLLOW) == 0 ||
                         errno == EEXIST;
    return is_kept ? Status() : os::os_error("cannot keep " + path);
  }
  // A hole, or a shorter file, counts as zeros.
  const bool is_hole = change.kind == Record::kPunchHole;
  const uint64_t end = is_hole ? std::min(size, change.offset + change.length) : size;
  for (uint64_t at = is_hole ? change.offset : change.length; at < end;) {
    ES_TRY(const Extent data, next_extent(file->get(), at, end));
    at = std::min(data.end, data.begin + kMaxWriteBytes);
    ES_CHECK(examine_range(change, file->get(), data.begin,
                           std::string(static_cast<size_t>(at - data.begin), '\0')));
  }
  return {};
}

Status UnexplainedChanges::finish_round() {
  std::vector<std::string> blanked;
  for (const auto& [path, evidence] : std::exchange(files_, {})) {
    if (evidence.has_blanked && !evidence.has_new_data) blanked.push_back(path);
  }
  if (!blanked.empty())
    return damage_error(about_paths("has erased a part of ", std::move(blanked)), true);
  return !std::exchange(is_dirty_, false) || os::sync_file_system(root_.descriptor())
             ? Status()
             : os::os_error("cannot sync " + directory_);
}

}  // namespace es::mirrors
