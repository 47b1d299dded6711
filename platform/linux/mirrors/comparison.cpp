#include "platform/linux/mirrors/comparison.h"

#include <fcntl.h>

#include <algorithm>
#include <span>

#include "core/base/utf8.h"
#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/file_events.h"
#include "platform/linux/mirrors/tree_differ.h"

namespace es::mirrors {

namespace {

// Of one record, and between two answers, so that the receiver does not fall behind: 4 MiB.
constexpr size_t kComparedBlocks = 512;

// Returns nothing if one cannot be read. It is the card that must have them, and not the cache. A
// summary that differs stands for all of its blocks.
std::optional<Blocks> differing_blocks(int file, const std::string& key,
                                       std::span<const Block> blocks) {
  Blocks differing;
  if (blocks.empty()) return differing;
  const uint64_t begin = blocks.front().chunk() * kChunkBytes;
  posix_fadvise(file, static_cast<off_t>(begin), static_cast<off_t>(blocks.back().end() - begin),
                POSIX_FADV_DONTNEED);
  std::string bytes;
  for (const Block& block : blocks) {
    if (block.is_summary()) {
      const Expansion found = expand(file, key, block);
      if (!found.is_readable) return std::nullopt;
      if (!found.is_intact) std::ranges::copy(found.blocks, std::back_inserter(differing));
      continue;
    }
    bytes.resize(block.length);
    const ssize_t size =
        pread(file, bytes.data(), bytes.size(), static_cast<off_t>(block.offset()));
    if (size < 0) return std::nullopt;
    if (size != block.length || crypto::keyed_hash(key, bytes) != block.hash)
      differing.push_back(block);
  }
  return differing;
}

// Returns the blocks of whole chunks from `chunk` on, for about kComparedBlocks, and advances it.
Blocks next_blocks(const IndexedFiles& files, const Entry& entry, uint64_t& chunk) {
  Blocks blocks;
  for (size_t count = 0; count < kComparedBlocks / (kChunkBytes / kBlockBytes); ++count) {
    const Blocks more = files.blocks_from(entry, chunk);
    if (more.empty() || (count > 0 && blocks.size() + more.size() > kComparedBlocks)) break;
    std::ranges::copy(more, std::back_inserter(blocks));
    chunk = more.front().chunk() + 1;
  }
  return blocks;
}

// Returns the file if it is a regular one with this size.
Result<os::FileHandle> open_sized(const Result<Node>& node, uint64_t size) {
  if (!node.ok() || static_cast<uint64_t>(node->info.st_size) != size)
    return invalid("it has another size");
  return node->reopen(O_RDONLY);
}

// Returns true if one of the blocks has changed, and the next round would not read it.
bool has_missed_change(const Node& node, TreeIndex& index, const std::string& path,
                       const Entry& entry, const Blocks& blocks) {
  const Result<os::FileHandle> file = node.reopen(O_RDONLY);
  if (!file.ok()) return false;
  const auto read = differing_blocks(file->get(), index.key, blocks);
  if (!read) index.unreadable = path;
  const Blocks differing = read.value_or(Blocks());
  struct stat info{};
  if (differing.empty() || fstat(file->get(), &info) != 0 ||
      Inode{info.st_dev, info.st_ino} != entry.inode)
    return false;
  if (entry.epoch == 0) return entry.is_trusted && to_wall_time(info.st_ctim) == entry.changed_at;
  const auto size = static_cast<uint64_t>(info.st_size);
  const auto changes =
      index.tracker->examine(file->get(), size, entry, index.files.layout_of(entry));
  return changes && std::ranges::any_of(differing, [&](const Block& block) {
           // Any write to the chunk of a summary explains that it differs.
           const auto summary = std::ranges::find_if(blocks, [&](const Block& one) {
             return one.is_summary() && one.chunk() == block.chunk();
           });
           const Extent range = summary == blocks.end()
                                    ? Extent{block.offset(), block.end()}
                                    : Extent{block.chunk() * kChunkBytes, summary->end()};
           return range.end <= size &&
                  std::ranges::none_of(changes->ranges, [&](const Extent& one) {
                    return one.begin < range.end && range.begin < one.end;
                  });
         });
}

// Returns true if the file has a newer change time, of which no event has told.
bool has_missed_event(const layers::RootedDir& root, const TreeIndex& index,
                      const Entries::Row& file, const Node& node) {
  const auto& [path, entry] = file;
  if (!index.events || index.needs_walk || !entry.is_trusted ||
      entry_of(node.info).changed_at == entry.changed_at)
    return false;
  const Suspects suspects = index.events->peek(root);
  return suspects.is_complete && !suspects.paths.contains(path) &&
         !suspects.inodes.contains(entry.inode);
}

// Only the receiver has the earlier data, and can tell whether a file at rest has turned blank.
Status send_evidence(const Node& node, const TreeIndex& index, const std::string& path,
                     const Entry& entry, const Blocks& blocks, const RecordSink& send) {
  const Result<os::FileHandle> file = node.reopen(O_RDONLY);
  if (!file.ok() || !index.mirror_fault.empty()) return {};
  for (const Block& block : differing_blocks(file->get(), index.key, blocks).value_or(Blocks())) {
    std::string bytes(block.length, '\0');
    struct stat info{};
    if (pread(file->get(), bytes.data(), bytes.size(), static_cast<off_t>(block.offset())) < 0 ||
        fstat(file->get(), &info) != 0 || !index.is_at_rest(entry, entry_of(info)))
      return {};
    ES_CHECK(send({.kind = Record::kWrite,
                   .path = path,
                   .offset = block.offset(),
                   .length = block.length,
                   .data = std::move(bytes),
                   .is_unexplained = true}));
  }
  return {};
}

// Has both nodes check these blocks. Returns true after a damage on the owner's disk.
Result<bool> compare_blocks(const layers::RootedDir& root, TreeIndex& index,
                            const Entries::Row& file, const Blocks& blocks,
                            const ComparedMirror& mirror, const os::Cancellation& cancellation) {
  const auto& [path, entry] = file;
  ES_CHECK(mirror.send({.kind = Record::kCompare,
                        .path = path,
                        .type = entry.type,
                        .length = entry.size,
                        .data = std::string(bytes_of_blocks(blocks))}));
  if (blocks.empty()) return false;
  const Result<Node> node = Node::open(root, path);
  if (!node.ok() || !has_missed_change(*node, index, path, entry, blocks)) return false;
  if (has_missed_event(root, index, file, *node)) {
    index.wanted_walk = WantedWalk::kAlways;  // which finds the file, and has it copied
    return false;
  }
  ES_CHECK(cancellation.sleep(kSettlingDelay));  // a write may still be on its way
  if (!has_missed_change(*node, index, path, entry, blocks)) return false;
  ES_CHECK(send_evidence(*node, index, path, entry, blocks, mirror.send));
  return true;
}

bool has_blocks(const Result<Node>& node, const TreeIndex& owner, const Entry& entry) {
  const Result<os::FileHandle> file = open_sized(node, entry.size);
  for (uint64_t chunk = 0; file.ok();) {
    const Blocks blocks = next_blocks(owner.files, entry, chunk);
    if (blocks.empty()) return true;
    if (differing_blocks(file->get(), owner.key, blocks) != Blocks()) break;
  }
  return false;
}

}  // namespace

Result<std::string> compare_part(const layers::RootedDir& root, TreeIndex& index,
                                 const ComparedMirror& mirror, Instant deadline,
                                 const os::Cancellation& cancellation) {
  ComparisonCursor& cursor = *index.comparison.cursor;
  uint64_t unanswered = 0;
  for (auto next = index.files.entries().rows({cursor.path});;) {
    if (!next || unanswered >= kComparedBlocks) {
      unanswered = 0;
      ES_CHECK(index.spill->status());
      ES_TRY(const std::string path, mirror.ask());
      if (!path.empty() && index.mirror_fault.empty())
        index.mirror_fault = "\"" + path + "\" had changed on the mirror's disk";
      if (!next) index.comparison.cursor.reset();
      if (!next || os::steady_now() >= deadline) return std::string();
    }
    const auto& [path, entry] = *next;
    if (path != cursor.path) cursor = {path};
    const Blocks blocks = next_blocks(index.files, entry, cursor.chunk);
    if (entry.is_assumed) {
      ES_CHECK(mirror.fetch_blocks(path));
      unanswered += entry.size / kBlockBytes;
    } else {
      ES_TRY(const bool is_damaged,
             compare_blocks(root, index, *next, blocks, mirror, cancellation));
      if (is_damaged) return "has changed \"" + shortened(path) + "\" without a trace";
    }
    for (const Block& block : blocks)
      unanswered += block.is_summary() ? kChunkBytes / kBlockBytes : 1;
    ++unanswered;
    if (!entry.is_assumed && !index.files.blocks_from(entry, cursor.chunk).empty()) continue;
    ++next;
    if (next) cursor = {next->first};
  }
}

bool matches(const layers::RootedDir& mirror, const std::string& key, const Record& expected) {
  if (!is_clean_path(expected.path)) return false;
  const Result<Node> node = Node::open(mirror, expected.path);
  if (!node.ok() || (expected.type != kHardLink && node->type() != expected.type)) return false;
  if (expected.type != S_IFREG) return true;
  const Blocks blocks = blocks_in(expected.data);
  const Result<os::FileHandle> file = open_sized(node, expected.length);
  return file.ok() && std::ranges::count(blocks, 0, &Block::end) == 0 &&
         differing_blocks(file->get(), key, blocks) == Blocks();
}

Result<std::string> first_difference(const layers::RootedDir& mirror, const TreeIndex& owner,
                                     const IsSaved& is_saved,
                                     const os::Cancellation& cancellation) {
  // Against an empty index, a scan finds each file.
  TreeIndex nothing{.spill = owner.spill};
  ES_TRY(const Scan scan, scan_tree(mirror, nothing, {.is_last = true}, cancellation));
  FileFinder finder(mirror);
  auto found = scan.found.rows();
  for (const auto& [path, entry] : owner.files.entries().rows()) {
    ES_CHECK(cancellation.check());
    ES_CHECK(owner.spill->status());
    if (!found || found->first != path) return "/" + (found ? std::min(found->first, path) : path);
    const Entry& own = found->second;
    if (own.type != entry.type || own.target != entry.target || own.size != entry.size ||
        (entry.type == S_IFREG && !is_saved(path, own) &&
         !has_blocks(finder.open(path), owner, entry)))
      return "/" + path;
    ++found;
  }
  ES_CHECK(owner.spill->status());
  return found ? "/" + found->first : std::string();
}

}  // namespace es::mirrors
