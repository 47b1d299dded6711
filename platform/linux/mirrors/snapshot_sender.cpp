#include "platform/linux/mirrors/snapshot_sender.h"

#include <fcntl.h>

#include <algorithm>

#include "platform/linux/mirrors/index_transfer.h"
#include "platform/linux/mirrors/record_reader.h"
#include "platform/linux/mirrors/volume_archive.h"

namespace es::mirrors {

namespace {

// An unused volume above this is archived. The margin is for what the estimate leaves out.
constexpr uint64_t kMaxEstimatedIndexBytes = kMaxIndexBytes / 10 * 9;

uint64_t count_blocks(const layers::RootedDir& root, const std::string& path, uint64_t size) {
  const auto blocks_in = [](uint64_t bytes) { return (bytes + kBlockBytes - 1) / kBlockBytes; };
  if (size < kMinTrackedFileBytes) return blocks_in(size);
  const Result<Node> node = Node::open(root, path);
  const Result<os::FileHandle> file = node.ok() ? node->reopen(O_RDONLY) : node.error();
  uint64_t count = 0;
  for (Extent data; file.ok() && data.end < size;) {
    data = next_extent(file->get(), data.end, size).value_or({data.end, size});
    count += blocks_in(data.end - data.begin);
  }
  return count;
}

Result<uint64_t> estimate_index_bytes(const layers::RootedDir& root,
                                      const os::Cancellation& cancellation) {
  const Result<Entries> entries = scan_tree(root, {}, cancellation);
  if (!entries.ok() && entries.error().code == Errc::kLimit) return uint64_t{UINT64_MAX};
  if (!entries.ok()) return entries.error();
  uint64_t bytes = IndexBudget(*entries).bytes();
  for (const auto& [path, entry] : *entries)
    bytes += count_blocks(root, path, entry.size) * sizeof(Block);
  return bytes;
}

// The inodes of the base show which files were renamed since, such as the recycled log of a database.
// They mean nothing in another copy of the volume, and a boot can give a disk another number.
Status adopt_inodes(const layers::RootedDir& root, Entries& entries) {
  ES_TRY(const Node node, Node::open(root, ""));
  const Inode own = entry_of(node.info).inode;
  const bool is_same_copy = entries[""].inode.number == own.number;
  for (auto& [path, entry] : entries)
    entry.inode = {own.device, is_same_copy ? entry.inode.number : 0};
  return {};
}

}  // namespace

Result<BaseIndexes> read_base_indexes(layers::ByteSource& request,
                                      const std::vector<std::string>& volumes) {
  BaseIndexes bases;
  for (RecordReader records(request);;) {
    ES_TRY(const LocatedRecord first, records.next());
    const Record& head = first.record;
    if (head.kind == Record::kCommit) break;
    if (head.kind != Record::kSnapshotIndex || head.data.size() != crypto::kHashKeyBytes ||
        std::ranges::count(volumes, head.path) == 0)
      return invalid("the request for a snapshot is malformed");
    std::vector<uint64_t> inodes;  // in the order of the paths
    const auto receive = [&]() -> Result<Record> {
      ES_TRY(LocatedRecord next, records.next());
      if (next.record.kind == Record::kIndexEntry) inodes.push_back(next.record.offset);
      return std::move(next.record);
    };
    TreeIndex& index = bases[head.path];
    index.key = head.data;
    ES_TRY(index.entries, receive_entries(receive));
    auto inode = inodes.begin();
    for (auto& [path, entry] : index.entries) entry.inode.number = *inode++;
  }
  ES_CHECK(layers::skip_all(request));
  return bases;
}

Status SnapshotSender::add_volume(const std::string& name, const std::string& directory) {
  ES_TRY(layers::RootedDir root, layers::RootedDir::open(directory));
  Source& source = sources_.emplace_back(Source{name, directory, std::move(root)});
  if (const auto base = bases_.extract(name)) {
    source.has_base = true;
    source.index = std::move(base.mapped());
    ES_CHECK(adopt_inodes(source.root, source.index.entries));
  }
  ES_TRY(source.index_bytes, estimate_index_bytes(source.root, cancellation_));
  const auto send_change = [this, &source](Record change) {
    return change.is_change() ? send_about(source, std::move(change)) : Status();
  };
  source.differ.emplace(source.root, source.index, send_change, cancellation_);
  // The merge record is read before the files, so it is never newer than they are.
  const std::string merged = merge_record_beside(directory);
  for (size_t at = 0; at < merged.size(); at += kMaxWriteBytes)
    ES_CHECK(send_about(source,
                        {.kind = Record::kMergeRecord, .data = merged.substr(at, kMaxWriteBytes)}));
  return {};
}

Status SnapshotSender::send(const Record& record) {
  if (spool_) return spool_->append(frame(record));
  output_ += frame(record);
  return output_.size() < kMaxWriteBytes / 2 ? Status() : flush();
}

Status SnapshotSender::send_about(const Source& source, Record record) {
  if (std::exchange(selected_, &source) != &source)
    ES_CHECK(send({.kind = Record::kSnapshotVolume, .path = source.name}));
  compress(record);
  return send(record);
}

Status SnapshotSender::flush() {
  const std::string bytes = std::exchange(output_, {});
  sent_bytes_ += bytes.size();
  for (size_t at = 0; at < bytes.size(); at += layers::kMaxChunkBytes)
    ES_CHECK(sink_(std::string_view(bytes).substr(at, layers::kMaxChunkBytes)));
  return {};
}

Result<bool> SnapshotSender::send_round() {
  bool is_whole = true;
  for (Source& source : sources_) {
    if (source.is_archived) continue;
    ES_TRY(const TreeDiffer::Round round, source.differ->run(false));
    is_whole = is_whole && round.is_whole;
  }
  return is_whole;
}

Status SnapshotSender::send_as_archive(Source& source) {
  source.is_archived = true;
  source.index.entries.clear();
  ES_CHECK(send_about(source, {.kind = Record::kArchive}));
  for (VolumeArchive archive(source.root, [] { return Status(); }, source.directory);;) {
    ES_TRY(const std::string_view chunk, archive.next());
    ES_CHECK(send({.kind = Record::kArchiveData, .data = std::string(chunk)}));
    if (chunk.empty()) return {};
  }
}

Result<bool> SnapshotSender::send_unused() {
  for (Source& source : sources_) {
    if (source.index_bytes > kMaxEstimatedIndexBytes) ES_CHECK(send_as_archive(source));
  }
  return send_round();
}

Status SnapshotSender::send_in_use(Writers& writers, const std::string& spool_path) {
  std::vector<TreeDiffer*> differs;
  for (Source& source : sources_) {
    if (source.is_archived || source.index_bytes > kMaxIndexBytes)
      return over_limit("volume " + source.name +
                        " has more than about 25 GB or 200,000 files, or a path that is too long; "
                        "a large volume is saved only while no task uses it");
    differs.push_back(&*source.differ);
  }
  // Rounds go directly to the reader for as long as it gains on the tasks.
  for (uint64_t previous_bytes = UINT64_MAX;;) {
    const uint64_t before = sent_bytes_;
    ES_CHECK(send_round());
    const uint64_t round_bytes = sent_bytes_ - before;
    if (round_bytes <= kSpoolMemoryBytes || round_bytes > previous_bytes / 2) break;
    previous_bytes = round_bytes;
  }
  spool_.emplace(spool_path);
  ES_CHECK(run_rounds(differs, [] { return Status(); }, false, writers));
  ES_CHECK(flush());
  return spool_->drain([this](std::string_view bytes) {
    sent_bytes_ += bytes.size();
    return sink_(bytes);
  });
}

Status SnapshotSender::send_index(const Source& source) {
  ES_CHECK(send({.kind = Record::kSnapshotIndex, .path = source.name, .data = source.index.key}));
  return send_entries(source.index.entries, [&](Record record) {
    if (record.kind == Record::kIndexEntry)
      record.offset = source.index.entries.at(record.path).inode.number;
    return send(record);
  });
}

Status SnapshotSender::finish(const Status& outcome) {
  spool_.reset();
  if (!outcome.ok()) {
    if (sent_bytes_ == 0) return outcome;
    ES_CHECK(send({.kind = Record::kError, .data = outcome.error().message}));
    return flush();
  }
  ES_CHECK(send({.kind = Record::kCommit}));
  for (const Source& source : sources_) {
    if (!source.has_base && !source.is_archived) ES_CHECK(send_index(source));
  }
  return flush();
}

}  // namespace es::mirrors
