#include "platform/linux/mirrors/tree_scan.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/file_events.h"
#include "platform/linux/mirrors/tree_walk.h"
#include "platform/linux/os/wall_clock.h"

namespace es::mirrors {

namespace {

// If more files with several names have changed, a round walks, which needs no memory for them.
constexpr size_t kMaxLinkedInodes = 30'000;

class TreeScan {
 public:
  TreeScan(const layers::RootedDir& root, TreeIndex& index, ScanOptions options,
           const os::Cancellation& cancellation)
      : root_(root), index_(index), options_(options), cancellation_(cancellation) {}

  // Returns nothing if the volume has turned out to be large, and `stops_if_large` is set.
  Result<std::optional<Scan>> walk(bool stops_if_large) {
    TreeWalk files(root_, index_.spill);
    auto known = index_.files.entries().rows();
    uint64_t device = 0;
    for (uint64_t count = 0, bytes = 0;; ++count) {
      ES_TRY(const WalkedFile* const file, files.next());
      for (; known && (file == nullptr || known->first < file->path); ++known)
        scan_.gone.put(known->first);
      if (file == nullptr) return std::optional(std::move(scan_));
      if (count == 0) device = file->info.st_dev;
      // The events are those of one file system.
      if (file->info.st_dev != device) index_.needs_walk = true;
      if (stops_if_large) bytes += entry_of(file->info).size;
      if (stops_if_large && index_.is_large(count, bytes)) return std::optional<Scan>();
      const bool is_known = known && known->first == file->path;
      ES_CHECK(take(file->path, file->info, is_known ? &known->second : nullptr));
      if (is_known) ++known;
    }
  }

  // Returns nothing if a walk is needed after all.
  Result<std::optional<Scan>> examine(const Suspects& suspects) {
    scan_.is_walk = false;
    PagedTexts paths = index_.missed_paths;
    ES_TRY(const bool has_all_names, add_suspects(suspects, paths));
    if (!has_all_names) return std::optional<Scan>();
    for (const auto& [path, nothing] : paths.rows()) {
      struct stat info{};
      ES_TRY(const bool exists, finder_.stat(path, info));
      const std::optional<Entry> known = index_.files.find(path);
      if (exists) ES_CHECK(take(path, info, known ? &*known : nullptr));
      if (!exists && known) scan_.gone.put(path);
    }
    return std::optional(std::move(scan_));
  }

  // Returns the first file whose change the walk has found, and that none of the events from before and
  // during the walk explains; empty: there is none, or the events are incomplete.
  Result<std::string> find_missed(const Scan& walked, const Suspects& before,
                                  const Suspects& during) {
    PagedTexts paths = index_.missed_paths;
    for (const Suspects* suspects : {&before, &during}) {
      ES_TRY(const bool has_all_names, add_suspects(*suspects, paths));
      if (!has_all_names || !suspects->is_complete) return std::string();
    }
    // A file that has changed again since the walk may have an event that is still to come.
    struct stat info{};
    for (const auto& [path, nothing] : walked.gone.rows()) {
      ES_TRY(const bool is_explained, paths.contains(path) ? true : finder_.stat(path, info));
      if (!is_explained) return path;
    }
    for (const auto& [path, found] : walked.found.rows()) {
      // The kernel reports no use of a pipe or a device.
      const std::optional<Entry> known = index_.files.find(path);
      if (paths.contains(path) ||
          (known && (!known->is_trusted || known->changed_at == found.changed_at ||
                     (found.type != S_IFREG && found.type != S_IFDIR))))
        continue;
      ES_TRY(const bool exists, finder_.stat(path, info));
      if (exists && entry_of(info).changed_at == found.changed_at) return path.empty() ? "." : path;
    }
    return std::string();
  }

 private:
  // Returns false if too many files with several names have changed.
  Result<bool> add_suspects(const Suspects& suspects, PagedTexts& paths) {
    for (const auto& [path, is_tree] : suspects.paths) {
      paths.put(path);
      if (is_tree) ES_CHECK(add_tree(path, paths));
    }
    // The event of a file that was closed a moment ago may not be there yet.
    for (const std::string& path : index_.open_paths) paths.put(path);
    // They have not changed without an event, but a walk could rely on them once they are read again.
    if (!options_.is_last) {
      for (const auto& [path, nothing] : index_.files.untrusted().rows()) paths.put(path);
    }
    return add_other_names(suspects.inodes, paths);
  }

  Status check_time() const {
    if (options_.deadline != kNever && os::steady_now() > options_.deadline)
      return Error{Errc::kTimeout, "the round took too long"};
    return cancellation_.check();
  }

  Status add_tree(const std::string& top, PagedTexts& paths) const {
    for (const auto& [path, entry] : index_.files.entries().rows(KeyRange::below(top)))
      paths.put(path);
    for (TreeWalk files(root_, index_.spill, top);;) {
      ES_CHECK(check_time());
      ES_TRY(const WalkedFile* const file, files.next());
      if (file == nullptr) return {};
      paths.put(file->path);
    }
  }

  // Returns nothing unless the file exists, and has several names.
  Result<std::optional<struct stat>> stat_linked(const std::string& path) {
    ES_CHECK(check_time());
    struct stat info{};
    ES_TRY(const bool exists, finder_.stat(path, info));
    return exists && entry_of(info).is_linked ? std::optional(info) : std::nullopt;
  }

  // Which name of a file has its content depends on all of them, so they are examined together.
  Result<bool> add_other_names(const std::set<Inode>& suspects, PagedTexts& paths) {
    std::set<Inode> linked = suspects;
    for (const auto& [path, nothing] : paths.rows()) {
      const std::optional<Entry> known = index_.files.find(path);
      if (known && known->is_linked) linked.insert(known->inode);
      ES_TRY(const std::optional<struct stat> info, stat_linked(path));
      if (info) linked.insert(entry_of(*info).inode);
      if (linked.size() > kMaxLinkedInodes) return false;
    }
    if (linked.empty()) return true;
    for (const Inode inode : linked) {
      for (const std::string& name : index_.files.names_of(inode)) paths.put(name);
    }
    std::map<Inode, uint64_t> name_counts;
    std::set<Inode> sought = suspects;  // they have names that are not in `paths`
    for (const auto& [path, nothing] : paths.rows()) {
      ES_TRY(const std::optional<struct stat> info, stat_linked(path));
      if (!info) continue;
      const Inode inode = entry_of(*info).inode;
      if (++name_counts[inode] < info->st_nlink)
        sought.insert(inode);
      else
        sought.erase(inode);
    }
    // A file that had one name may have got another. This reads the index, and not the volume.
    for (auto row = index_.files.entries().rows(); row && !sought.empty(); ++row) {
      if (sought.contains(row->second.inode)) paths.put(row->first);
    }
    return true;
  }

  // Pre: the paths come in their order.
  Status take(const std::string& path, const struct stat& info, const Entry* known) {
    ES_CHECK(check_time());
    Entry entry = entry_of(info);
    if (entry.type == S_IFCHR || entry.type == S_IFBLK) entry.target = std::to_string(info.st_rdev);
    if (entry.type == S_IFLNK) {
      // To read a link counts as an access.
      ES_TRY(entry.target, known != nullptr && known->type == S_IFLNK && known->is_as_read(entry)
                               ? known->target
                               : finder_.link_target(path));
      if (entry.target.empty() && known != nullptr) scan_.gone.put(path);
      if (entry.target.empty()) return {};
    }
    if (entry.is_linked) link_to_first_name(path, entry);
    if (known != nullptr && known->type == entry.type && known->target == entry.target &&
        is_unchanged(path, *known, entry))
      return {};
    const uint64_t bytes =
        std::min(static_cast<uint64_t>(info.st_blocks) * 512, entry.size + 4'095);
    if (entry.type != kHardLink && (known == nullptr || entry.size > known->size))
      scan_.new_bytes += bytes - std::min(bytes, known != nullptr ? known->size : 0);
    scan_.new_files += known == nullptr && entry.type != kHardLink ? 1 : 0;
    scan_.found.put(path, entry);
    return {};
  }

  // The number of an inode may have been used again during the scan, so the type is compared, too.
  void link_to_first_name(const std::string& path, Entry& entry) {
    const std::string key = entry.inode.key() + bytes_of(entry.type);
    std::optional<std::string> first = first_names_.find(key);
    if (!first) return first_names_.put(key, path);
    entry.type = kHardLink;
    entry.target = *std::move(first);
    entry.size = 0;
  }

  bool is_unchanged(const std::string& path, const Entry& known, const Entry& now) {
    if (now.type == kHardLink) return known.inode == now.inode && !scan_.found.contains(now.target);
    if (known.is_assumed && known.inode.number == 0) return assume(path, known, now);
    // FAT and FUSE give a file another inode when it has left the cache, so that does not count.
    if (index_.still_paths.contains(path))
      return known.size == now.size && known.modified_at == now.modified_at &&
             known.changed_at == now.changed_at && known.is_linked == now.is_linked &&
             !scan_.open_inodes.contains(now.inode.device, now.inode.number);
    return known.is_as_read(now) &&
           (known.epoch == 0 || !index_.tracker->was_written(known, index_.files.layout_of(known)));
  }

  // A power cut can keep a write and lose its time. That needs an open file, so the others can wait for
  // the comparison.
  bool assume(const std::string& path, Entry known, const Entry& now) {
    if (known.size != now.size || !index_.is_at_rest(known, now) ||
        index_.open_paths.contains(path) || (now.is_linked && !index_.open_paths.empty()))
      return false;
    known.inode = now.inode;
    known.changed_at = now.changed_at;
    known.is_linked = now.is_linked;
    known.is_trusted = known.is_settled = true;
    index_.files.put(path, known);
    return true;
  }

  const layers::RootedDir& root_;
  TreeIndex& index_;
  const ScanOptions options_;
  const os::Cancellation& cancellation_;
  FileFinder finder_{root_};
  Scan scan_{index_.spill};
  PagedTexts first_names_{index_.spill};
};

// Walks the tree, although the events are complete. Returns nothing if another walk is needed.
Result<std::optional<Scan>> check_events(const layers::RootedDir& root, TreeIndex& index,
                                         const Suspects& suspects, WantedWalk wanted,
                                         const std::function<TreeScan()>& new_scan) {
  Result<std::optional<Scan>> walked = new_scan().walk(false);
  // The mirror has what cannot be read, and a move may be the only way off such a card.
  if (!walked.ok() && walked.error().code == Errc::kIo && wanted == WantedWalk::kIfReadable) {
    index.remarks.push_back("it cannot be walked: " + walked.error().message);
    return new_scan().examine(suspects);
  }
  if (!walked.ok()) return walked;
  ES_TRY(const std::string missed,
         new_scan().find_missed(**walked, suspects, index.events->peek(root)));
  if (missed.empty()) return walked;
  index.missed_path = missed;
  index.remarks.push_back(missed_event_text(missed));
  // The tracker forgets a write after each pass, also if no round has examined its file.
  index.tracker->forget_writes();
  index.events = FileEvents::open(root).value_or(nullptr);
  return std::optional<Scan>();
}

}  // namespace

std::string missed_event_text(const std::string& path) {
  return "\"" + shortened(path) + "\" had changed without an event";
}

std::optional<Entry> Scan::at(const std::string& path, const TreeIndex& index) const {
  std::optional<Entry> entry = found.find(path);
  return entry || gone.contains(path) ? entry : index.files.find(path);
}

Result<Scan> scan_tree(const layers::RootedDir& root, TreeIndex& index, ScanOptions options,
                       const os::Cancellation& cancellation) {
  const auto new_scan = [&] { return TreeScan(root, index, options, cancellation); };
  const WantedWalk wanted = std::exchange(index.wanted_walk, WantedWalk::kNo);
  if (index.events && !index.events->watches(root)) {
    index.remarks.emplace_back("its watch has ended");
    index.events.reset();
  }
  if (!index.events) {
    ES_TRY(std::optional<Scan> small, new_scan().walk(!options.is_last));
    if (small) return *std::move(small);
    index.events = FileEvents::open(root).value_or(nullptr);
    index.needs_walk = true;
  }
  const WallTime begun = os::wall_now();
  Suspects suspects = index.events ? index.events->take(root) : Suspects{.is_complete = false};
  const bool was_complete = !std::exchange(index.needs_walk, false) && suspects.is_complete;
  // The first walk after a restart also needs the files that were open before it.
  const std::set<std::string> open_paths = suspects.open_paths;
  index.open_paths.merge(suspects.open_paths);
  Result<std::optional<Scan>> scan = std::optional<Scan>();
  if (was_complete) {
    scan = wanted == WantedWalk::kNo ? new_scan().examine(suspects)
                                     : check_events(root, index, suspects, wanted, new_scan);
  }
  if (scan.ok() && !*scan) scan = new_scan().walk(false);
  index.open_paths = open_paths;
  index.missed_paths = PagedTexts(index.spill);
  if (!scan.ok()) index.needs_walk = true;
  if (!scan.ok()) return scan.error();
  if (suspects.is_complete && suspects.inodes.empty()) (*scan)->searched_at = begun;
  return **std::move(scan);
}

}  // namespace es::mirrors
