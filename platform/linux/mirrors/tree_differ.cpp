#include "platform/linux/mirrors/tree_differ.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include "core/wire/codec.h"
#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/file_events.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/wall_clock.h"

namespace es::mirrors {

namespace {

// A store to a mapped page sets the ctime only if the page is clean: writing it back protects it again.
// A file system in memory never cleans a page.
bool arm_change_time(int file) {
  if (struct statfs disk{}; fstatfs(file, &disk) != 0 ||
                            static_cast<uint32_t>(disk.f_type) == TMPFS_MAGIC ||
                            static_cast<uint32_t>(disk.f_type) == RAMFS_MAGIC)
    return false;
  // A write(2) sets the ctime before it copies. This waits for it, by taking the inode's lock.
  lseek(file, 0, SEEK_DATA);
  return sync_file_range(
             file, 0, 0,
             SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) == 0;
}

// A time in the future is as good as one in the past: the clock may be at 1970.
bool is_older_than(WallTime time, Duration age) {
  return std::abs(os::wall_now().ns / 2 - time.ns / 2) >= age.ns / 2;
}

}  // namespace

class TreeDiffer::Round {
 public:
  Round(TreeDiffer& differ, Scan scan, Instant deadline)
      : differ_(differ),
        index_(differ.index_),
        files_(index_.files),
        scan_(std::move(scan)),
        round_{index_, differ.sink_, differ.cancellation_, differ.is_last_, deadline} {}

  Result<RoundResult> run() {
    if (!files_.entries().contains("")) files_.put("", {{.type = S_IFDIR}});
    if (differ_.check_scan) ES_CHECK(differ_.check_scan(scan_));
    if (scan_.is_walk) files_.unlisted = PagedTexts(index_.spill);
    if (differ_.renames_directories) ES_CHECK(rename_directories());
    ES_CHECK(rename_moved());
    ES_CHECK(remove_stale());
    for (const auto& [path, found] : scan_.found.rows()) {
      if (found.type == S_IFDIR) directories_.put(path, found);
      ES_CHECK(found.type == S_IFDIR || found.type == kHardLink ? add_name(path, found)
                                                                : update(path, found));
    }
    // Last, because a change in a directory sets its time.
    for (const auto& [path, found] : directories_.rows()) {
      if (files_.find(path).value_or(Entry()).type == S_IFDIR) ES_CHECK(update(path, found));
    }
    ES_CHECK(index_.spill->status());
    return round_.result;
  }

 private:
  void touch_parent(const std::string& path) {
    const std::string name = layers::parent_path(path);
    if (touched_ == name) return;
    touched_ = name;
    Entry parent = files_.find(name).value_or(Entry{{.type = S_IFDIR}});
    if (!directories_.contains(name)) directories_.put(name, parent);
    parent.attributes = {};
    parent.is_trusted = parent.is_settled = false;
    files_.put(name, parent);
  }

  void miss(const std::string& path) {
    round_.result.is_whole = false;
    index_.missed_paths.put(path);
  }

  bool has_room_for(const std::string& path) const {
    for (std::string above = path;; above = layers::parent_path(above)) {
      const std::optional<Entry> entry = files_.find(above);
      if (entry || above.empty()) return entry && above != path && entry->type == S_IFDIR;
    }
  }

  // The mirror has the file under its old name until the pass commits, so this comes before a rename.
  Result<std::optional<Entry>> find_with_blocks(const std::string& path) {
    std::optional<Entry> entry = files_.find(path);
    if (!entry || !entry->is_assumed || !differ_.fetch_blocks) return entry;
    ES_CHECK(differ_.fetch_blocks(path));
    return files_.find(path);
  }

  // One record moves a directory with all that is in it. A directory whose entry has come from the
  // mirror has no inode, so its time of modification is the hint, which a rename does not change.
  Status rename_directories() {
    PagedTexts left(index_.spill);  // the old paths, by their hints
    const auto note_if_left = [&](const std::string& path, Inode now) {
      const std::optional<Entry> old = files_.find(path);
      if (!old || old->type != S_IFDIR || old->inode == now || path.empty()) return;
      if (old->inode.number != 0) left.put(old->inode.key(), path);
    };
    for (const auto& [path, found] : scan_.found.rows()) note_if_left(path, found.inode);
    for (const auto& [path, nothing] : scan_.gone.rows()) {
      note_if_left(path, {});
      const Entry old = files_.find(path).value_or(Entry());
      if (old.type == S_IFDIR && old.inode.number == 0 && !left.contains(bytes_of(old.modified_at)))
        left.put(bytes_of(old.modified_at), path);
    }
    for (auto row = scan_.found.rows(); row && left.size() > 0; ++row) {
      const auto& [path, found] = *row;
      if (found.type != S_IFDIR) continue;
      const std::optional<std::string> from = left.find(found.inode.key()).or_else([&] {
        return left.find(bytes_of(row->second.modified_at));
      });
      if (from && has_room_for(path) && !path.starts_with(*from + "/") && has_left_whole(*from))
        ES_CHECK(rename_directory(*from, path, found.inode, left));
    }
    return {};
  }

  // Returns true if no file of the directory is still at its place, or has just been put there.
  bool has_left_whole(const std::string& directory) const {
    for (const KeyRange& range : {KeyRange::only(directory), KeyRange::below(directory)}) {
      for (const auto& [path, entry] : files_.entries().rows(range)) {
        if (!scan_.gone.contains(path) &&
            scan_.found.find(path).value_or(entry).inode == entry.inode)
          return false;
      }
    }
    return files_.find(directory).value_or(Entry()).type == S_IFDIR;
  }

  Status rename_directory(const std::string& from, const std::string& to, Inode inode,
                          PagedTexts& left) {
    ES_CHECK(round_.emit({.kind = Record::kRename, .path = to, .target = from}));
    has_renamed_ = true;
    for (const KeyRange& range : {KeyRange::only(from), KeyRange::below(from)}) {
      for (const auto& row : files_.entries().rows(range)) {
        ES_CHECK(round_.check_time());
        const std::string path = to + row.first.substr(from.size());
        ES_TRY(std::optional<Entry> entry, find_with_blocks(row.first));
        // Without an inode, it may be another file, so its times must not show it as at rest.
        if (entry->inode.number == 0) entry->modified_at = {};
        if (path == to) entry->inode = inode;
        if (entry->type == S_IFDIR && entry->inode.number != 0) left.put(entry->inode.key(), path);
        files_.take_out(row.first);
        files_.put(path, *entry);
        if (!scan_.found.contains(path)) scan_.gone.put(path);
      }
    }
    touched_.reset();
    touch_parents(from, to);
    return {};
  }

  void touch_parents(const std::string& from, const std::string& to) {
    touch_parent(from);
    for (std::string below = to; !below.empty(); below = layers::parent_path(below))
      touch_parent(below);
  }

  // An equal inode is only a hint: the content is compared afterwards, like any other.
  Status rename_moved() {
    if (files_.entries().size() == 1) return {};
    PagedTexts left(index_.spill);  // the old paths, by inode
    const auto note_if_left = [&](const std::string& path, Inode now) {
      const std::optional<Entry> old = files_.find(path);
      if (old && old->type == S_IFREG && !old->is_linked && old->inode.number != 0 &&
          old->inode != now)
        left.put(old->inode.key(), path);
    };
    for (const auto& [path, nothing] : scan_.gone.rows()) note_if_left(path, {});
    for (const auto& [path, found] : scan_.found.rows()) note_if_left(path, found.inode);
    for (auto row = scan_.found.rows(); row && left.size() > 0; ++row) {
      const auto& [path, found] = *row;
      const std::optional<std::string> from = left.find(found.inode.key());
      if (found.type != S_IFREG || !from || !has_room_for(path)) continue;
      ES_CHECK(rename(*from, path));
      left.erase(KeyRange::only(found.inode.key()));
    }
    return round_.result.has_changes ? round_.emit({.kind = Record::kBarrier}) : Status();
  }

  Status rename(const std::string& from, const std::string& to) {
    ES_TRY(std::optional<Entry> entry, find_with_blocks(from));
    ES_CHECK(round_.emit({.kind = Record::kRename, .path = to, .target = from}));
    has_renamed_ = true;
    files_.take_out(from);
    files_.put(to, *entry);
    touch_parents(from, to);
    return {};
  }

  // The removals are in the order of their paths. A directory thus comes before its files, whose removal
  // could not be applied again, and the first name of a file comes before its hard links.
  Status remove_stale() {
    auto gone = scan_.gone.rows();
    for (auto found = scan_.found.rows(); (gone || found) && files_.entries().size() > 1;) {
      const bool is_gone = gone && (!found || gone->first < found->first);
      const std::string& path = is_gone ? gone->first : found->first;
      const std::optional<Entry> old = files_.find(path);
      if (old &&
          (is_gone || old->type != found->second.type || old->target != found->second.target ||
           (old->type == kHardLink && has_lost_first_name(*old, found->second))))
        ES_CHECK(remove(path, *old));
      is_gone ? ++gone : ++found;
    }
    return {};
  }

  // A rename may have put another file in the place of the first name.
  bool has_lost_first_name(const Entry& link, const Entry& found) const {
    return !files_.entries().contains(link.target) || (has_renamed_ && link.inode != found.inode);
  }

  Status remove(const std::string& path, const Entry& old) {
    const bool is_unexplained =
        old.type != kHardLink && (old.inode.number == 0 || !index_.missed_path.empty());
    ES_CHECK(
        round_.emit({.kind = Record::kRemove, .path = path, .is_unexplained = is_unexplained}));
    touched_.reset();
    touch_parent(path);
    files_.remove(path);
    return {};
  }

  // Returns false if something that it needs has vanished.
  Result<bool> create(const std::string& path, const Entry& found) {
    const std::string parent = layers::parent_path(path);
    if ((touched_ != parent && files_.find(parent).value_or(Entry()).type != S_IFDIR) ||
        (found.type == kHardLink && !files_.entries().contains(found.target))) {
      miss(path);
      return false;
    }
    ES_CHECK(round_.emit(
        {.kind = Record::kCreate, .path = path, .target = found.target, .type = found.type}));
    touch_parent(path);
    return true;
  }

  // For a hard link, or a directory, whose attributes follow later.
  Status add_name(const std::string& path, const Entry& found) {
    const bool is_known = files_.entries().contains(path);
    if (is_known && found.type == S_IFDIR) return {};
    ES_TRY(const bool exists, is_known ? true : create(path, found));
    Entry entry{{.type = found.type, .is_linked = found.is_linked}, found.target};
    if (found.type == kHardLink) entry.inode = found.inode;
    if (exists) files_.put(path, entry);
    return {};
  }

  Status update(const std::string& path, const Entry& found) {
    ES_CHECK(round_.check_time());
    ES_TRY(std::optional<Entry> entry, find_with_blocks(path));
    index_.still_paths.erase(KeyRange::only(path));
    if (found.type == S_IFDIR && !scan_.is_walk) files_.unlisted.put(path);
    // A file that has moved with its directory is as it was.
    if (has_renamed_ && entry && entry->is_as_read(found) && entry->is_linked == found.is_linked &&
        !index_.tracker->was_written(*entry, files_.layout_of(*entry)))
      return {};
    const Result<Node> node = finder_.open(path);
    if (!node.ok() && node.error().code != Errc::kInvalid) return about_file(path, node.error());
    if (!node.ok() || node->type() != found.type) {
      miss(path);
      if (!entry) return {};
      entry->is_trusted = false;
      entry->epoch = 0;  // the writes of this round are forgotten at its end
      files_.put(path, *entry);
      return {};
    }
    const bool is_at_rest = entry && index_.is_at_rest(*entry, entry_of(node->info));
    if (!entry) {
      ES_TRY(const bool exists, create(path, found));
      if (!exists) return {};
      entry = Entry{{.type = found.type}, found.target};
    }
    const Status read = read_file(path, found, *node, is_at_rest, *entry);
    files_.put(path, *entry);
    return read;
  }

  // A write with O_DIRECT sets the ctime when it begins, and no system call waits for its end.
  bool may_have_writes_in_flight(const std::string& path, const Node& node) const {
    const WallTime changed_at = to_wall_time(node.info.st_ctim);
    if (is_older_than(changed_at, differ_.settling_delay_ * kBusyDiskDelays) ||
        (scan_.searched_at && changed_at + differ_.settling_delay_ < *scan_.searched_at &&
         !index_.open_paths.contains(path)))
      return false;
    const auto disk = os::read_block_counters(
        os::block_counters_file(os::resolved_path(node.handle.proc_path())));
    return disk && disk->requests_in_flight > 0;
  }

  Status read_file(const std::string& path, const Entry& found, const Node& node, bool is_at_rest,
                   Entry& entry) {
    const Entry now = entry_of(node.info);
    entry.inode = now.inode;
    entry.changed_at = now.changed_at;
    entry.modified_at = now.modified_at;
    // With the scan's value, the index has all names of each file that it calls linked.
    entry.is_linked = found.is_linked;
    entry.is_trusted = false;  // until all of it is read
    bool is_still = now.changed_at == found.changed_at &&
                    is_older_than(now.changed_at, differ_.settling_delay_);
    bool is_trusted = is_still && now.inode == found.inode;
    os::FileHandle file;
    if (found.type == S_IFREG && differ_.assumes && differ_.assumes(now)) {
      entry.size = now.size;
      entry.is_assumed = true;
    } else if (found.type == S_IFREG) {
      Result<os::FileHandle> opened = node.reopen(O_RDONLY);
      if (!opened.ok()) return about_file(path, opened.error());
      file = *std::move(opened);
      const bool is_reliable = has_reliable_change_times(file.get());
      is_still = is_still && !round_.is_last && arm_change_time(file.get());
      is_trusted = is_trusted && is_still && is_reliable && !may_have_writes_in_flight(path, node);
      is_still = is_still && !is_reliable &&
                 !scan_.open_inodes.contains(now.inode.device, now.inode.number);
      const Status read =
          update_content(round_, {path, file.get(), now.size, is_at_rest, is_trusted}, entry);
      // The mirror has what cannot be read, so the other files can go on.
      if (!read.ok() && !(is_at_rest && read.error().code == Errc::kIo && differ_.check_scan))
        return read;
      if (!read.ok()) index_.unreadable = path;
      if (read.ok() && is_still) index_.still_paths.put(path);
    }
    Result<Attributes> attributes = node.attributes(file);
    if (!attributes.ok()) return about_file(path, attributes.error());
    entry.is_trusted = is_trusted;
    entry.is_settled = is_trusted || is_at_rest;
    // Reading a file is not a change.
    const WallTime accessed_at = std::exchange(attributes->accessed_at, {});
    const crypto::KeyedHash hash = crypto::keyed_hash(index_.key, wire::encode(*attributes));
    if (std::exchange(entry.attributes, hash) == hash) return {};
    attributes->accessed_at = accessed_at;
    return round_.emit(
        {.kind = Record::kSetAttributes, .path = path, .attributes = *std::move(attributes)});
  }

  const TreeDiffer& differ_;
  TreeIndex& index_;
  IndexedFiles& files_;
  Scan scan_;
  DiffRound round_;
  FileFinder finder_{differ_.root_};
  Entries directories_{index_.spill};   // that have changed, as the scan has seen them
  std::optional<std::string> touched_;  // the directory that touch_parent() has had last
  bool has_renamed_ = false;
};

TreeDiffer::TreeDiffer(const layers::RootedDir& root, TreeIndex& index, RecordSink sink,
                       const os::Cancellation& cancellation, Duration settling_delay)
    : root_(root),
      index_(index),
      sink_(std::move(sink)),
      cancellation_(cancellation),
      settling_delay_(settling_delay) {
  index.still_paths = PagedTexts(index.spill);
}

// The scan has used the events up, so the next one must walk unless this round ends well.
Result<const Scan*> TreeDiffer::prepare(ScanOptions options) {
  if (!prepared_) {
    index_.tracker->begin_round(settling_delay_);
    ES_TRY(prepared_, scan_tree(root_, index_, options, cancellation_));
    needs_walk_ = std::exchange(index_.needs_walk, true);
  }
  return &*prepared_;
}

Result<RoundResult> TreeDiffer::run(bool is_last, Instant deadline) {
  is_last_ = is_last;
  ES_CHECK(prepare({is_last, deadline}));
  ES_TRY(const RoundResult result, Round(*this, *std::exchange(prepared_, {}), deadline).run());
  index_.needs_walk = needs_walk_;
  index_.tracker->end_round();
  return result;
}

bool TreeDiffer::has_lost_track() const {
  return index_.tracker->has_lost_track() || (index_.events && index_.events->has_lost_track());
}

}  // namespace es::mirrors
