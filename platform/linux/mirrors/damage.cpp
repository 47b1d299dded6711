#include "platform/linux/mirrors/damage.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include <climits>
#include "core/base/text.h"
#include "core/base/utf8.h"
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

// Returns an empty text without paths.
std::string about_paths(const char* what, std::vector<std::string> paths) {
  constexpr size_t kMaxNamed = 3;
  const size_t count = paths.size();
  paths.resize(std::min(count, kMaxNamed));
  for (std::string& path : paths) path = "\"" + shortened(path, 60) + "\"";
  return count == 0
             ? ""
             : what + joined_with(paths, ", ") +
                   (count > kMaxNamed ? " and " + std::to_string(count - kMaxNamed) + " more" : "");
}

Entries directories_of(const Entries& entries) {
  Entries directories;
  for (const auto& [path, entry] : entries) {
    if (entry.type == S_IFDIR) directories[path] = entry;
    if (!path.empty() && entry.type != S_IFSOCK) ++directories[layers::parent_path(path)].size;
  }
  return directories;
}

}  // namespace

BootDirectories scan_directories(const std::string& data_path,
                                 const os::Cancellation& cancellation) {
  const auto root = layers::RootedDir::open(data_path);
  const Result<Entries> found = root.ok() ? scan_tree(*root, {}, cancellation) : root.error();
  return found.ok() ? std::make_shared<const Entries>(directories_of(*found)) : nullptr;
}

std::string find_lost_files(const layers::RootedDir& root, TreeIndex& index, const Entries& found,
                            const Entries* at_boot) {
  const auto rests_in = [&](const Entries& scan, const std::string& path) {
    return scan.contains(path) && index.entries.contains(path) &&
           index.is_at_rest(index.entries.at(path), scan.at(path));
  };
  // The scan has read the times of a directory before its names, so they are read again.
  const auto rests = [&](const std::string& path) {
    if (!rests_in(found, path)) return false;
    const Result<Node> node = Node::open(root, path);
    return node.ok() && index.is_at_rest(index.entries.at(path), entry_of(node->info));
  };
  Entries mirrored = at_boot != nullptr ? directories_of(index.entries) : Entries();
  std::vector<std::string> lost;
  for (const auto& [path, entry] : index.entries) {
    // A socket holds no data, and tar leaves it out.
    if (found.contains(path) || entry.type == S_IFSOCK) continue;
    const std::string parent = layers::parent_path(path);
    if (rests(parent) || (at_boot != nullptr && rests_in(*at_boot, parent) &&
                          at_boot->at(parent).size < mirrored[parent].size))
      lost.push_back(path);
  }
  for (const auto& [path, entry] : found) {
    if (!index.entries.contains(path) && rests(layers::parent_path(path)) &&
        index.entries.at(layers::parent_path(path)).inode.number == 0)
      index.mirror_fault = about_paths("the mirror's disk had lost ", {path});
  }
  return about_paths("has lost ", std::move(lost));
}

bool is_copy_of_mirrored(const Entries& mirrored, const Entries& found, const Entries* at_boot,
                         bool is_on_new_disk) {
  const auto is_unchanged_in = [&](const Entries& scan, const std::string& path) {
    return scan.contains(path) && mirrored.contains(path) &&
           scan.at(path).modified_at == mirrored.at(path).modified_at;
  };
  // On the same disk, a user may have put older data there, so only an exact copy counts.
  if (!is_on_new_disk)
    return std::ranges::all_of(
        mirrored, [&](const auto& file) { return is_unchanged_in(found, file.first); });
  // Tasks may have changed any file since the last pass, both before the copy and after it.
  if (mirrored.size() <= 1 || is_unchanged_in(at_boot != nullptr ? *at_boot : found, ""))
    return true;
  if (at_boot != nullptr && at_boot->at("").size == 0) return false;
  return std::ranges::any_of(mirrored, [&](const auto& file) {
    return !file.first.empty() && found.contains(file.first);
  });
}

WallTime settled_time_of(const std::vector<const Entries*>& group) {
  WallTime after_all;
  WallTime first_unsettled{INT64_MAX};
  for (const Entries* entries : group) {
    for (const auto& [path, entry] : *entries) {
      after_all = std::max(after_all, entry.changed_at + Duration{1});
      if (!entry.is_settled && entry.type != kHardLink)
        first_unsettled = std::min(first_unsettled, entry.changed_at);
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
  return !std::exchange(is_dirty_, false) || syncfs(root_.descriptor()) == 0
             ? Status()
             : os::os_error("cannot sync " + directory_);
}

}  // namespace es::mirrors
