#include "platform/linux/mirrors/tree_differ.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>

#include "core/wire/codec.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/wall_clock.h"

namespace es::mirrors {

namespace {

std::string parent_path(const std::string& path) {
  const size_t slash = path.rfind('/');
  return path.substr(0, slash == path.npos ? 0 : slash);
}

// A store to a mapped page sets the ctime only if the page is clean: writing it back protects it
// again. tmpfs never does that, and other file systems are not known to.
bool arm_change_time(int file) {
  struct statfs disk{};
  if (fstatfs(file, &disk) != 0) return false;
  const auto type = static_cast<uint32_t>(disk.f_type);
  if (type != EXT4_SUPER_MAGIC && type != XFS_SUPER_MAGIC && type != BTRFS_SUPER_MAGIC &&
      type != F2FS_SUPER_MAGIC)
    return false;
  // A write(2) sets the ctime before it copies. This waits for it, by taking the inode's lock.
  lseek(file, 0, SEEK_DATA);
  return sync_file_range(
             file, 0, 0,
             SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) == 0;
}

}  // namespace

struct TreeDiffer::FileDiff {
  const std::string& path;
  const std::vector<Block>& old_blocks;
  size_t next_old = 0;  // the first one that ends after `position`
  uint64_t position = 0;
  std::vector<Block> blocks = {};
  bool has_changes = false;

  const Block* old_block() {
    while (next_old < old_blocks.size() && old_blocks[next_old].end() <= position) ++next_old;
    return next_old < old_blocks.size() ? &old_blocks[next_old] : nullptr;
  }
};

TreeDiffer::TreeDiffer(const layers::RootedDir& root, TreeIndex& index, RecordSink sink,
                       const os::Cancellation& cancellation, Duration settling_delay)
    : root_(root),
      index_(index),
      sink_(std::move(sink)),
      cancellation_(cancellation),
      settling_delay_(settling_delay),
      buffer_(kMaxWriteBytes, '\0') {}

Result<TreeDiffer::Round> TreeDiffer::run(bool is_last, Instant deadline) {
  round_ = {};
  is_last_ = is_last;
  deadline_ = deadline;
  ES_TRY(const Entries found, scan_tree(root_, index_.entries, cancellation_));
  index_.entries[""].type = S_IFDIR;
  ES_CHECK(rename_moved(found));
  ES_CHECK(remove_stale(found));
  budget_ = IndexBudget(index_.entries);
  for (const auto& [path, entry] : found) {
    if (entry.type != S_IFDIR || !index_.entries.contains(path)) ES_CHECK(update(path, entry));
  }
  // Last, because a change in a directory sets its time.
  for (const auto& [path, entry] : found) {
    if (entry.type == S_IFDIR && index_.entries.contains(path)) ES_CHECK(update(path, entry));
  }
  return round_;
}

Status TreeDiffer::emit(Record record) {
  round_.has_changes = true;
  index_.generation.clear();
  return sink_ ? sink_(std::move(record)) : Status();
}

Status TreeDiffer::check_time() const {
  if (os::steady_now() > deadline_) return Error{Errc::kTimeout, "the round took too long"};
  return cancellation_.check();
}

void TreeDiffer::touch_parent(const std::string& path) {
  Entry& parent = index_.entries[parent_path(path)];
  parent.type = S_IFDIR;
  parent.attributes = {};
  parent.is_trusted = false;
}

bool TreeDiffer::has_room_for(const std::string& path) const {
  for (std::string above = path;; above = parent_path(above)) {
    const auto entry = index_.entries.find(above);
    if (entry != index_.entries.end()) return above != path && entry->second.type == S_IFDIR;
  }
}

// An equal inode is only a hint: the content is compared afterwards, like any other.
Status TreeDiffer::rename_moved(const Entries& found) {
  Entries& entries = index_.entries;
  std::map<Inode, std::string> gone;
  for (const auto& [path, entry] : entries) {
    const auto now = found.find(path);
    if (entry.type == S_IFREG && entry.inode.number != 0 &&
        (now == found.end() || now->second.inode != entry.inode))
      gone.try_emplace(entry.inode, path);
  }
  for (const auto& [path, entry] : entries) {
    const auto first = entry.type == kHardLink ? entries.find(entry.target) : entries.end();
    if (first != entries.end()) gone.erase(first->second.inode);
  }
  for (const auto& [path, entry] : found) {
    const auto old = gone.find(entry.inode);
    if (entry.type != S_IFREG || old == gone.end() || !has_room_for(path)) continue;
    ES_CHECK(emit({.kind = Record::kRename, .path = path, .target = old->second}));
    (entries[path] = std::move(entries[old->second])).is_trusted = false;
    entries.erase(entries.find(old->second));
    touch_parent(old->second);
    for (std::string below = path; !below.empty(); below = parent_path(below)) touch_parent(below);
    gone.erase(old);
  }
  return round_.has_changes ? emit({.kind = Record::kBarrier}) : Status();
}

Status TreeDiffer::remove_stale(const Entries& found) {
  Entries& entries = index_.entries;
  for (auto old = std::next(entries.begin()); old != entries.end();) {
    const auto now = found.find(old->first);
    // The first name of a file comes before its hard links.
    if (now != found.end() && now->second.type == old->second.type &&
        now->second.target == old->second.target &&
        (old->second.type != kHardLink || entries.contains(old->second.target))) {
      ++old;
    } else {
      ES_TRY(old, remove(old));
    }
  }
  return {};
}

Result<Entries::iterator> TreeDiffer::remove(Entries::iterator entry) {
  const std::string& path = entry->first;
  ES_CHECK(emit({.kind = Record::kRemove, .path = path}));
  touch_parent(path);
  constexpr char kAfterSlash = '/' + 1;
  index_.entries.erase(index_.entries.lower_bound(path + '/'),
                       index_.entries.lower_bound(path + kAfterSlash));
  return index_.entries.erase(entry);
}

// Returns null if something that it needs has vanished.
Result<Entry*> TreeDiffer::create(const std::string& path, const Entry& found) {
  const auto parent = index_.entries.find(parent_path(path));
  if (parent == index_.entries.end() ||
      (found.type == kHardLink && !index_.entries.contains(found.target))) {
    round_.is_whole = false;
    return nullptr;
  }
  ES_CHECK(budget_.take(IndexBudget::bytes_of(path, found)));
  ES_CHECK(
      emit({.kind = Record::kCreate, .path = path, .target = found.target, .type = found.type}));
  touch_parent(path);
  Entry& entry = index_.entries[path];
  entry.type = found.type;
  entry.target = found.target;
  return &entry;
}

Status TreeDiffer::update(const std::string& path, const Entry& found) {
  const auto known = index_.entries.find(path);
  Entry* entry = known == index_.entries.end() ? nullptr : &known->second;
  if (entry == nullptr && (found.type == kHardLink || found.type == S_IFDIR)) {
    ES_CHECK(create(path, found));
    return {};
  }
  if (entry != nullptr && (found.type == kHardLink ||
                           (entry->is_trusted && entry->inode == found.inode &&
                            entry->changed_at == found.changed_at && entry->size == found.size)))
    return {};
  ES_CHECK(check_time());
  const Result<Node> node = Node::open(root_, path);
  if (!node.ok() && node.error().code != Errc::kInvalid) return about_file(path, node.error());
  if (!node.ok() || node->type() != found.type) {
    round_.is_whole = false;
    if (entry != nullptr) entry->is_trusted = false;
    return {};
  }
  if (entry == nullptr) {
    ES_TRY(entry, create(path, found));
    if (entry == nullptr) return {};
  }
  entry->inode = {node->info.st_dev, node->info.st_ino};
  entry->changed_at = to_wall_time(node->info.st_ctim);
  entry->is_trusted = false;  // until all of it is read
  // A time in the future is as good as one in the past: the clock may be at 1970.
  bool is_trusted =
      entry->inode == found.inode && entry->changed_at == found.changed_at &&
      std::abs(os::wall_now().ns / 2 - entry->changed_at.ns / 2) >= settling_delay_.ns / 2;
  if (found.type == S_IFREG) {
    const Result<os::FileHandle> file = node->reopen(O_RDONLY);
    if (!file.ok()) return about_file(path, file.error());
    is_trusted = is_trusted && !is_last_ && arm_change_time(file->get());
    ES_CHECK(update_content(path, file->get(), static_cast<uint64_t>(node->info.st_size), *entry));
  }
  Result<Attributes> attributes = node->attributes();
  if (!attributes.ok()) return about_file(path, attributes.error());
  entry->is_trusted = is_trusted;
  // Reading a file is not a change.
  const WallTime accessed_at = std::exchange(attributes->accessed_at, {});
  const crypto::KeyedHash hash = crypto::keyed_hash(index_.key, wire::encode(*attributes));
  if (std::exchange(entry->attributes, hash) == hash) return {};
  attributes->accessed_at = accessed_at;
  return emit({.kind = Record::kSetAttributes, .path = path, .attributes = *std::move(attributes)});
}

Status TreeDiffer::update_content(const std::string& path, int file, uint64_t size, Entry& entry) {
  if (size > kMaxFileBytes) return about_file(path, {Errc::kLimit, "it is larger than 128 TiB"});
  FileDiff diff{path, entry.blocks};
  diff.blocks.reserve(entry.blocks.size());
  budget_.give_back(entry.blocks.size() * sizeof(Block));
  if (std::exchange(entry.size, size) != size) {
    diff.has_changes = true;
    ES_CHECK(emit({.kind = Record::kResize, .path = path, .length = size}));
  }
  while (diff.position < size) {
    const Result<Extent> extent = next_extent(file, diff.position, size);
    if (!extent.ok()) return about_file(path, extent.error());
    ES_CHECK(skip_hole(diff, extent->begin));
    while (diff.position < extent->end) {
      ES_CHECK(check_time());
      const auto wanted = static_cast<size_t>(std::min<uint64_t>(
          extent->end - diff.position, buffer_.size() - diff.position % kBlockBytes));
      const ssize_t got = pread(file, buffer_.data(), wanted, static_cast<off_t>(diff.position));
      if (got < 0) return about_file(path, os::os_error("cannot read it"));
      if (got == 0) round_.is_whole = false;
      ES_CHECK(got == 0 ? skip_hole(diff, size)
                        : compare(diff, diff.position, {buffer_.data(), static_cast<size_t>(got)}));
    }
  }
  // A write sets the time of the copy, and drops its capabilities.
  if (diff.has_changes) entry.attributes = {};
  entry.blocks = std::move(diff.blocks);
  entry.blocks.shrink_to_fit();
  return {};
}

Status TreeDiffer::skip_hole(FileDiff& diff, uint64_t end) {
  const Block* const old = diff.old_block();
  const uint64_t begin = std::exchange(diff.position, end);
  if (begin == end || old == nullptr || old->offset() >= end) return {};
  diff.has_changes = true;
  return emit(
      {.kind = Record::kPunchHole, .path = diff.path, .offset = begin, .length = end - begin});
}

// Adjacent blocks that have changed become one write.
Status TreeDiffer::compare(FileDiff& diff, uint64_t offset, std::string_view bytes) {
  size_t changed_from = 0;
  const auto write_until = [&](size_t end) -> Status {
    if (end == changed_from || !sink_) return {};
    diff.has_changes = true;
    return emit({.kind = Record::kWrite,
                 .path = diff.path,
                 .offset = offset + changed_from,
                 .length = end - changed_from,
                 .data = std::string(bytes.substr(changed_from, end - changed_from))});
  };
  for (size_t at = 0; at < bytes.size();) {
    const std::string_view part = bytes.substr(at, kBlockBytes - diff.position % kBlockBytes);
    const Block block{static_cast<uint32_t>(diff.position),
                      static_cast<uint16_t>(diff.position >> 32),
                      static_cast<uint16_t>(part.size()), crypto::keyed_hash(index_.key, part)};
    if (const Block* const old = diff.old_block(); old != nullptr && *old == block) {
      ES_CHECK(write_until(at));
      changed_from = at + part.size();
    }
    ES_CHECK(budget_.take(sizeof block));
    diff.blocks.push_back(block);
    diff.position += part.size();
    at += part.size();
  }
  return write_until(bytes.size());
}

}  // namespace es::mirrors
