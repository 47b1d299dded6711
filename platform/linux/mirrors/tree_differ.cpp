#include "platform/linux/mirrors/tree_differ.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>

#include "core/wire/codec.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/wall_clock.h"

namespace es::mirrors {

namespace {

// A round that has read this much pauses for half the time of each read that had to wait for the disk.
constexpr uint64_t kUnpacedReadBytes = 16 << 20;
constexpr Duration kMinDiskReadTime = milliseconds(2);
// While its disk has requests in flight, a file needs this many settling delays: one minute.
constexpr int kBusyDiskDelays = 30;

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

// A time in the future is as good as one in the past: the clock may be at 1970.
bool is_older_than(WallTime time, Duration age) {
  return std::abs(os::wall_now().ns / 2 - time.ns / 2) >= age.ns / 2;
}

// A write with O_DIRECT sets the ctime when it begins, and no system call waits for its end.
bool may_have_writes_in_flight(const Node& node, Duration settling_delay) {
  if (is_older_than(to_wall_time(node.info.st_ctim), settling_delay * kBusyDiskDelays))
    return false;
  const auto disk =
      os::read_block_counters(os::block_counters_file(os::resolved_path(node.handle.proc_path())));
  return disk && disk->requests_in_flight > 0;
}

}  // namespace

struct TreeDiffer::FileDiff {
  const std::string& path;
  int file;
  const std::vector<Block>& old_blocks;
  const std::vector<Mapping>* mappings;  // null: lseek(2) finds the data
  size_t next_mapping = 0;
  std::vector<Extent> unsettled = {};
  size_t next_old = 0;  // the first one that ends after `position`
  uint64_t position = 0;
  std::vector<Block> blocks = {};
  bool has_changes = false;
  std::optional<WallTime> rests_since = {};  // its ctime, if no change is expected

  const Block* old_block() {
    while (next_old < old_blocks.size() && old_blocks[next_old].end() <= position) ++next_old;
    return next_old < old_blocks.size() ? &old_blocks[next_old] : nullptr;
  }

  // Like next_extent(), from `position` on.
  Result<Extent> next_data(uint64_t end) {
    if (mappings == nullptr) return next_extent(file, position, end);
    const std::vector<Mapping>& all = *mappings;
    while (next_mapping < all.size() && all[next_mapping].range.end <= position) ++next_mapping;
    if (next_mapping == all.size()) return Extent{end, end};
    Extent data = all[next_mapping].range;
    // Blocks must not be cut where only the place changes.
    for (size_t i = next_mapping + 1;
         i < all.size() && data.end < end && all[i].range.begin == data.end; ++i)
      data.end = all[i].range.end;
    return Extent{std::clamp(data.begin, position, end), std::min(data.end, end)};
  }
};

TreeDiffer::TreeDiffer(const layers::RootedDir& root, TreeIndex& index, RecordSink sink,
                       const os::Cancellation& cancellation, Duration settling_delay)
    : root_(root),
      index_(index),
      sink_(std::move(sink)),
      cancellation_(cancellation),
      settling_delay_(settling_delay),
      buffer_(2 * kMaxWriteBytes, '\0') {}

Result<TreeDiffer::Round> TreeDiffer::run(bool is_last, Instant deadline) {
  round_ = {};
  read_bytes_ = 0;
  index_.tracker->begin_round(settling_delay_);
  is_last_ = is_last;
  deadline_ = deadline;
  ES_TRY(const Entries found, scan_tree(root_, index_.entries, cancellation_));
  index_.entries[""].type = S_IFDIR;
  if (check_scan) ES_CHECK(check_scan(found));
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
  index_.tracker->end_round();
  return round_;
}

Status TreeDiffer::emit(Record record) {
  round_.has_changes = true;
  index_.generation.clear();
  return sink_ ? sink_(std::move(record)) : Status();
}

// A write sets the ctime before it changes the data.
Status TreeDiffer::emit(FileDiff& diff, Record record) {
  diff.has_changes = true;
  struct stat info{};
  record.is_unexplained = diff.rests_since && fstat(diff.file, &info) == 0 &&
                          to_wall_time(info.st_ctim) == *diff.rests_since;
  return emit(std::move(record));
}

Status TreeDiffer::check_time() const {
  if (os::steady_now() > deadline_) return Error{Errc::kTimeout, "the round took too long"};
  return cancellation_.check();
}

void TreeDiffer::touch_parent(const std::string& path) {
  Entry& parent = index_.entries[layers::parent_path(path)];
  parent.type = S_IFDIR;
  parent.attributes = {};
  parent.is_trusted = parent.is_settled = false;
}

bool TreeDiffer::has_room_for(const std::string& path) const {
  for (std::string above = path;; above = layers::parent_path(above)) {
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
    for (std::string below = path; !below.empty(); below = layers::parent_path(below))
      touch_parent(below);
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
  ES_CHECK(
      emit({.kind = Record::kRemove,
            .path = path,
            .is_unexplained = entry->second.inode.number == 0 && entry->second.type != kHardLink}));
  touch_parent(path);
  constexpr char kAfterSlash = '/' + 1;
  index_.entries.erase(index_.entries.lower_bound(path + '/'),
                       index_.entries.lower_bound(path + kAfterSlash));
  return index_.entries.erase(entry);
}

// Returns null if something that it needs has vanished.
Result<Entry*> TreeDiffer::create(const std::string& path, const Entry& found) {
  const auto parent = index_.entries.find(layers::parent_path(path));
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
  if (entry != nullptr &&
      (found.type == kHardLink ||
       (entry->is_trusted && entry->inode == found.inode && entry->changed_at == found.changed_at &&
        entry->size == found.size && !index_.tracker->was_written(*entry))))
    return {};
  ES_CHECK(check_time());
  const Result<Node> node = Node::open(root_, path);
  if (!node.ok() && node.error().code != Errc::kInvalid) return about_file(path, node.error());
  if (!node.ok() || node->type() != found.type) {
    round_.is_whole = false;
    if (entry != nullptr) entry->is_trusted = false;
    if (entry != nullptr) entry->epoch = 0;  // the writes of this round are forgotten at its end
    return {};
  }
  const bool is_at_rest = entry != nullptr && index_.is_at_rest(*entry, entry_of(node->info));
  if (entry == nullptr) {
    ES_TRY(entry, create(path, found));
    if (entry == nullptr) return {};
  }
  entry->inode = {node->info.st_dev, node->info.st_ino};
  entry->changed_at = to_wall_time(node->info.st_ctim);
  entry->modified_at = to_wall_time(node->info.st_mtim);
  entry->is_trusted = false;  // until all of it is read
  bool is_trusted = entry->inode == found.inode && entry->changed_at == found.changed_at &&
                    is_older_than(entry->changed_at, settling_delay_);
  if (found.type == S_IFREG) {
    const Result<os::FileHandle> file = node->reopen(O_RDONLY);
    if (!file.ok()) return about_file(path, file.error());
    is_trusted = is_trusted && !is_last_ && arm_change_time(file->get()) &&
                 !may_have_writes_in_flight(*node, settling_delay_);
    const Status read = update_content(path, file->get(), static_cast<uint64_t>(node->info.st_size),
                                       *entry, is_at_rest);
    // The mirror has what cannot be read, so the other files can go on.
    if (!read.ok() && !(is_at_rest && read.error().code == Errc::kIo && check_scan)) return read;
    if (!read.ok()) index_.unreadable = path;
  }
  Result<Attributes> attributes = node->attributes();
  if (!attributes.ok()) return about_file(path, attributes.error());
  entry->is_trusted = is_trusted;
  entry->is_settled = is_trusted || is_at_rest;
  // Reading a file is not a change.
  const WallTime accessed_at = std::exchange(attributes->accessed_at, {});
  const crypto::KeyedHash hash = crypto::keyed_hash(index_.key, wire::encode(*attributes));
  if (std::exchange(entry->attributes, hash) == hash) return {};
  attributes->accessed_at = accessed_at;
  return emit({.kind = Record::kSetAttributes, .path = path, .attributes = *std::move(attributes)});
}

Status TreeDiffer::update_content(const std::string& path, int file, uint64_t size, Entry& entry,
                                  bool is_at_rest) {
  if (size > kMaxFileBytes) return about_file(path, {Errc::kLimit, "it is larger than 128 TiB"});
  auto changes = sink_ ? index_.tracker->examine(file, size, entry) : std::nullopt;
  const bool is_tracked = changes && changes->is_tracked;
  if (is_tracked && changes->ranges.empty() && entry.size == size) return {};
  if (is_tracked) posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM);
  // A pass that begins with the mirror's index counts as a comparison, so it must read the cards.
  if (!sink_ || (is_at_rest && !is_last_ && index_.comparison.has_ended))
    posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  const std::shared_ptr<const Content> old = entry.content;
  FileDiff diff{path, file, old->blocks, changes ? &changes->mappings : nullptr};
  if (is_at_rest && !is_tracked) diff.rests_since = entry.changed_at;
  diff.blocks.reserve(old->blocks.size());
  budget_.give_back(old->bytes());
  if (std::exchange(entry.size, size) != size)
    ES_CHECK(emit(diff, {.kind = Record::kResize, .path = path, .length = size}));
  for (const Extent range : changes ? changes->ranges : std::vector<Extent>{{0, size}}) {
    ES_CHECK(keep_blocks(diff, range.begin));
    ES_CHECK(read_range(diff, range));
  }
  ES_CHECK(keep_blocks(diff, size));
  // A write sets the time of the copy, and drops its capabilities.
  if (diff.has_changes) entry.attributes = {};
  entry.epoch = changes ? changes->epoch : 0;
  Content content{std::move(diff.blocks)};
  content.blocks.shrink_to_fit();
  content.unsettled = std::move(diff.unsettled);
  if (entry.epoch != 0) content.mappings = std::move(changes->mappings);
  ES_CHECK(budget_.take(content.mappings.size() * sizeof(Mapping)));
  entry.content = std::make_shared<const Content>(std::move(content));
  return {};
}

// Pre: nothing has changed between the position and `end`.
Status TreeDiffer::keep_blocks(FileDiff& diff, uint64_t end) {
  const size_t count = diff.blocks.size();
  for (const Block* old; (old = diff.old_block()) != nullptr && old->end() <= end;) {
    diff.blocks.push_back(*old);
    diff.position = old->end();
  }
  diff.position = end;
  return budget_.take((diff.blocks.size() - count) * sizeof(Block));
}

Status TreeDiffer::read_range(FileDiff& diff, Extent range) {
  while (diff.position < range.end) {
    const Result<Extent> data = diff.next_data(range.end);
    if (!data.ok()) return about_file(diff.path, data.error());
    ES_CHECK(skip_hole(diff, data->begin));
    while (diff.position < data->end) ES_CHECK(read_data(diff, data->end));
  }
  return {};
}

Status TreeDiffer::read_data(FileDiff& diff, uint64_t end) {
  ES_CHECK(check_time());
  const auto wanted = static_cast<size_t>(
      std::min<uint64_t>(end - diff.position, kMaxWriteBytes - diff.position % kBlockBytes));
  const auto read_to = [&](char* to) {
    return pread(diff.file, to, wanted, static_cast<off_t>(diff.position));
  };
  const Extent range{diff.position, diff.position + wanted};
  const bool may_move = !is_last_ && diff.mappings != nullptr;
  const bool was_in_place = may_move && is_in_place(diff.file, range, *diff.mappings);
  const Instant begun = os::steady_now();
  const ssize_t got = read_to(buffer_.data());
  // What a mirror cannot read gets hashes that match nothing, so the owner sends it again.
  if (got < 0 && errno == EIO && !sink_) {
    for (size_t i = 0; i < wanted; ++i) buffer_[i] = index_.key[i % index_.key.size()];
    index_.unreadable = diff.path;
    return compare(diff, diff.position, {buffer_.data(), wanted});
  }
  if (got < 0) return about_file(diff.path, os::os_error("cannot read it"));
  if (got == 0) {
    diff.unsettled.push_back({diff.position, end});
    round_.is_whole = false;
    return skip_hole(diff, end);
  }
  const Duration taken = os::steady_now() - begun;
  const std::string_view bytes(buffer_.data(), static_cast<size_t>(got));
  // The blocks may have been away for just the time of the read; the second one is from the cache.
  char* const again = buffer_.data() + kMaxWriteBytes;
  if (may_move && !(was_in_place && is_in_place(diff.file, range, *diff.mappings) &&
                    read_to(again) == got && bytes == std::string_view(again, bytes.size())))
    diff.unsettled.push_back(range);
  if ((read_bytes_ += wanted) > kUnpacedReadBytes && !is_last_ && taken >= kMinDiskReadTime) {
    round_.paused = round_.paused + taken / 2;
    ES_CHECK(cancellation_.sleep(taken / 2));
  }
  return compare(diff, diff.position, bytes);
}

Status TreeDiffer::skip_hole(FileDiff& diff, uint64_t end) {
  const Block* const old = diff.old_block();
  const uint64_t begin = std::exchange(diff.position, end);
  if (begin == end || old == nullptr || old->offset() >= end) return {};
  return emit(
      diff,
      {.kind = Record::kPunchHole, .path = diff.path, .offset = begin, .length = end - begin});
}

// Adjacent blocks that have changed become one write.
Status TreeDiffer::compare(FileDiff& diff, uint64_t offset, std::string_view bytes) {
  size_t changed_from = 0;
  const auto write_until = [&](size_t end) -> Status {
    if (end == changed_from || !sink_) return {};
    return emit(diff, {.kind = Record::kWrite,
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
