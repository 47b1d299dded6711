#include "platform/linux/mirrors/comparison.h"

#include <fcntl.h>

#include <algorithm>
#include <cstring>
#include <span>

#include "core/base/utf8.h"
#include "platform/linux/mirrors/tree_differ.h"

namespace es::mirrors {

namespace {

// Of one record, and between two answers, so that the receiver does not fall behind: 4 MiB.
constexpr size_t kComparedBlocks = 512;

// Returns nothing if one cannot be read. It is the card that must have them, and not the cache.
std::optional<std::vector<Block>> differing_blocks(int file, const std::string& key,
                                                   std::span<const Block> blocks) {
  std::vector<Block> differing;
  if (blocks.empty()) return differing;
  posix_fadvise(file, static_cast<off_t>(blocks.front().offset()),
                static_cast<off_t>(blocks.back().end() - blocks.front().offset()),
                POSIX_FADV_DONTNEED);
  std::string bytes;
  for (const Block& block : blocks) {
    bytes.resize(block.length);
    const ssize_t size =
        pread(file, bytes.data(), bytes.size(), static_cast<off_t>(block.offset()));
    if (size < 0) return std::nullopt;
    if (size != block.length || crypto::keyed_hash(key, bytes) != block.hash)
      differing.push_back(block);
  }
  return differing;
}

bool has_file(const layers::RootedDir& mirror, const std::string& key, const Record& expected,
              std::span<const Block> blocks) {
  const Result<Node> node = Node::open(mirror, expected.path);
  if (!node.ok() || (expected.type != kHardLink && node->type() != expected.type)) return false;
  if (expected.type != S_IFREG) return true;
  const Result<os::FileHandle> file = node->reopen(O_RDONLY);
  return file.ok() && static_cast<uint64_t>(node->info.st_size) == expected.length &&
         differing_blocks(file->get(), key, blocks) == std::vector<Block>();
}

// Returns true if one of the blocks has changed, and the next round would not read it.
bool has_missed_change(const Node& node, TreeIndex& index, const std::string& path,
                       std::span<const Block> blocks) {
  const Result<os::FileHandle> file = node.reopen(O_RDONLY);
  if (!file.ok()) return false;
  const Entry& entry = index.entries.at(path);
  const auto read = differing_blocks(file->get(), index.key, blocks);
  if (!read) index.unreadable = path;
  const std::vector<Block> differing = read.value_or(std::vector<Block>());
  struct stat info{};
  if (differing.empty() || fstat(file->get(), &info) != 0 ||
      Inode{info.st_dev, info.st_ino} != entry.inode)
    return false;
  if (entry.epoch == 0) return entry.is_trusted && to_wall_time(info.st_ctim) == entry.changed_at;
  const auto size = static_cast<uint64_t>(info.st_size);
  const auto changes = index.tracker->examine(file->get(), size, entry);
  return changes && std::ranges::any_of(differing, [&](const Block& block) {
           return block.end() <= size &&
                  std::ranges::none_of(changes->ranges, [&](const Extent& one) {
                    return one.begin < block.end() && block.offset() < one.end;
                  });
         });
}

// Only the receiver has the earlier data, and can tell whether a file at rest has turned blank.
Status send_evidence(const Node& node, const TreeIndex& index, const std::string& path,
                     std::span<const Block> blocks, const RecordSink& send) {
  const Result<os::FileHandle> file = node.reopen(O_RDONLY);
  if (!file.ok() || !index.mirror_fault.empty()) return {};
  for (const Block& block :
       differing_blocks(file->get(), index.key, blocks).value_or(std::vector<Block>())) {
    std::string bytes(block.length, '\0');
    struct stat info{};
    if (pread(file->get(), bytes.data(), bytes.size(), static_cast<off_t>(block.offset())) < 0 ||
        fstat(file->get(), &info) != 0 || !index.is_at_rest(index.entries.at(path), entry_of(info)))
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

}  // namespace

Result<std::string> compare_part(const layers::RootedDir& root, TreeIndex& index,
                                 const ComparedMirror& mirror, Instant deadline,
                                 const os::Cancellation& cancellation) {
  ComparisonCursor& cursor = *index.comparison.cursor;
  size_t unanswered = 0;
  for (auto next = index.entries.lower_bound(cursor.path);;) {
    const bool is_at_end = next == index.entries.end();
    if (is_at_end || unanswered >= kComparedBlocks) {
      unanswered = 0;
      ES_TRY(const std::string path, mirror.ask());
      if (!path.empty() && index.mirror_fault.empty())
        index.mirror_fault = "\"" + path + "\" had changed on the mirror's disk";
      if (is_at_end) index.comparison.cursor.reset();
      if (is_at_end || os::steady_now() >= deadline) return std::string();
    }
    const auto& [path, entry] = *next;
    if (path != cursor.path) cursor = {path};
    const std::vector<Block>& all = entry.content->blocks;
    const auto first = std::ranges::lower_bound(all, cursor.offset, {}, &Block::offset);
    const std::span blocks(first, std::min<size_t>(kComparedBlocks, all.end() - first));
    ES_CHECK(mirror.send(
        {.kind = Record::kCompare,
         .path = path,
         .type = entry.type,
         .length = entry.size,
         .data = std::string(reinterpret_cast<const char*>(blocks.data()), blocks.size_bytes())}));
    if (const Result<Node> node = Node::open(root, path);
        node.ok() && has_missed_change(*node, index, path, blocks)) {
      ES_CHECK(cancellation.sleep(kSettlingDelay));  // a write may still be on its way
      if (has_missed_change(*node, index, path, blocks)) {
        ES_CHECK(send_evidence(*node, index, path, blocks, mirror.send));
        return "has changed \"" + shortened(path) + "\" without a trace";
      }
    }
    unanswered += blocks.size() + 1;
    cursor.offset = blocks.empty() ? 0 : blocks.back().end();
    if (first + std::ssize(blocks) == all.end() && ++next != index.entries.end())
      cursor = {next->first};
  }
}

bool matches(const layers::RootedDir& mirror, const std::string& key, const Record& expected) {
  if (!is_clean_path(expected.path)) return false;
  std::vector<Block> blocks(std::min(expected.data.size() / sizeof(Block), kComparedBlocks));
  expected.data.copy(reinterpret_cast<char*>(blocks.data()), blocks.size() * sizeof(Block));
  return has_file(mirror, key, expected, blocks);
}

Result<std::string> first_difference(const layers::RootedDir& mirror, const TreeIndex& owner,
                                     const os::Cancellation& cancellation) {
  ES_TRY(const Entries found, scan_tree(mirror, {}, cancellation));
  for (const auto& [path, entry] : found) {
    if (!owner.entries.contains(path) || owner.entries.at(path).target != entry.target)
      return "/" + path;
  }
  for (const auto& [path, entry] : owner.entries) {
    ES_CHECK(cancellation.check());
    if (!has_file(mirror, owner.key, {.path = path, .type = entry.type, .length = entry.size},
                  entry.content->blocks))
      return "/" + path;
  }
  return std::string();
}

}  // namespace es::mirrors
