#include "platform/linux/mirrors/index_transfer.h"

#include <algorithm>

namespace es::mirrors {

namespace {

constexpr size_t kBlocksPerRecord = 4'096;
// On a file system with blocks of 1 KiB, with each second one a hole, and to spare.
constexpr size_t kMaxBlocksPerChunk = 2'048;

Error malformed_index() { return corrupt("the other node has sent a malformed reply"); }

Status send_blocks(const IndexedFiles& files, const Entry& entry, const RecordSink& send) {
  std::string bytes;
  for (Blocks blocks = files.blocks_from(entry, 0); !blocks.empty();) {
    bytes += bytes_of_blocks(blocks);
    blocks = blocks.back().end() >= entry.size
                 ? Blocks()
                 : files.blocks_from(entry, blocks.front().chunk() + 1);
    if (blocks.empty() || bytes.size() >= kBlocksPerRecord * sizeof(Block))
      ES_CHECK(send({.kind = Record::kIndexBlocks, .data = std::exchange(bytes, {})}));
  }
  return {};
}

// Reads the blocks that follow the record of a file, and returns the record after them.
Result<Record> receive_content(const RecordSource& receive, IndexedFiles& files, Entry& entry) {
  Blocks chunk;
  const auto store = [&] {
    if (!chunk.empty()) files.add_blocks(entry, std::exchange(chunk, {}));
  };
  for (uint64_t end = 0;;) {
    ES_TRY(Record record, receive());
    if (record.kind != Record::kIndexBlocks) {
      store();
      return record;
    }
    if (record.data.empty() || record.data.size() % sizeof(Block) != 0) return malformed_index();
    for (const Block& block : blocks_in(record.data)) {
      if (block.end() <= end || block.end() > std::min(entry.size, kMaxFileBytes))
        return malformed_index();
      if (!chunk.empty() && chunk.front().chunk() != block.chunk()) store();
      const bool fits = block.is_summary()
                            ? chunk.empty()
                            : block.offset() >= std::max(end, block.chunk() * kChunkBytes) &&
                                  (chunk.empty() || !chunk.front().is_summary());
      if (!fits || chunk.size() == kMaxBlocksPerChunk) return malformed_index();
      chunk.push_back(block);
      end = block.end();
    }
    ES_CHECK(files.entries().spill()->status());
  }
}

Entry entry_from(const Record& record, std::optional<uint64_t> device) {
  Entry entry{{.size = record.length,
               .type = record.type,
               .modified_at = record.attributes.modified_at,
               .is_linked = record.type == kHardLink,
               .is_assumed = record.is_assumed && !device},
              record.target};
  std::ranges::copy(record.data, entry.attributes.begin());
  if (!device) return entry;
  entry.inode = {*device, record.offset};
  entry.changed_at = record.changed_at;
  entry.is_trusted = record.changed_at != WallTime();
  return entry;
}

}  // namespace

Status send_entries(const TreeIndex& index, const RecordSink& send, bool has_identities) {
  for (const auto& [path, entry] : index.files.entries().rows()) {
    ES_CHECK(
        send({.kind = Record::kIndexEntry,
              .path = path,
              .target = entry.target,
              .type = entry.type,
              .offset = has_identities ? entry.inode.number : 0,
              .length = entry.size,
              .data = {entry.attributes.begin(), entry.attributes.end()},
              .attributes = {.modified_at = entry.modified_at},
              .is_assumed = entry.is_assumed,
              .changed_at = has_identities && entry.is_trusted ? entry.changed_at : WallTime()}));
    ES_CHECK(send_blocks(index.files, entry, send));
  }
  ES_CHECK(index.spill->status());
  return send({.kind = Record::kDone});
}

Status receive_entries(const RecordSource& receive, TreeIndex& index,
                       std::optional<uint64_t> device) {
  IndexedFiles& files = index.files;
  ES_TRY(Record record, receive());
  for (std::optional<std::string> previous; record.kind != Record::kDone;) {
    if (record.kind != Record::kIndexEntry || record.data.size() != sizeof(crypto::KeyedHash) ||
        !is_clean_path(record.path) || record.path <= previous ||
        (record.path.empty() && record.type != S_IFDIR))
      return malformed_index();
    Entry entry = entry_from(record, device);
    previous = std::move(record.path);
    ES_TRY(record, receive_content(receive, files, entry));
    files.put(*previous, entry);
    if (std::optional<Entry> first = entry.is_linked ? files.find(entry.target) : std::nullopt) {
      first->is_linked = true;
      files.put(entry.target, *first);
    }
    ES_CHECK(index.spill->status());
  }
  return {};
}

Status receive_blocks(const RecordSource& receive, const std::string& path, TreeIndex& index) {
  Entry entry = index.files.find(path).value_or(Entry());
  index.files.erase_blocks(entry, 0);
  ES_TRY(const Record head, receive());
  if (head.kind != Record::kIndexEntry || head.path != path) return malformed_index();
  entry.size = head.length;
  const Result<Record> last = receive_content(receive, index.files, entry);
  entry.is_assumed = !last.ok() || last->kind != Record::kDone;
  entry.is_trusted = false;  // so the next round compares it
  index.files.put(path, entry);
  if (!last.ok()) return last.error();
  return entry.is_assumed ? malformed_index() : index.spill->status();
}

}  // namespace es::mirrors
