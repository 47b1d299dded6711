#include "platform/linux/mirrors/snapshot_sender.h"

#include <fcntl.h>

#include <algorithm>

#include "platform/linux/mirrors/index_transfer.h"
#include "platform/linux/mirrors/record_reader.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/mount_identity.h"

namespace es::mirrors {

namespace {

// The inodes of the base show which files were renamed since, such as the recycled log of a database, and
// its ctimes show which need no reading. Both mean nothing in another copy of the volume. The ctimes also
// prove nothing on a new mount, because a power cut or a pulled disk can keep a write and lose its time.
Status adopt_identities(const layers::RootedDir& root, bool is_same_mount, IndexedFiles& files) {
  ES_TRY(const Node node, Node::open(root, ""));
  const Inode own = entry_of(node.info).inode;
  const Inode saved = files.find("").value_or(Entry()).inode;
  if (saved == own && is_same_mount) return {};
  const bool is_same_copy = saved.number == own.number;
  for (auto [path, entry] : files.entries().rows()) {
    entry.inode = {own.device, is_same_copy ? entry.inode.number : 0};
    entry.is_trusted = entry.is_trusted && is_same_copy && is_same_mount;
    if (!entry.is_trusted) entry.changed_at = {};
    files.put(path, entry);
  }
  return {};
}

}  // namespace

Result<BaseIndexes> read_base_indexes(layers::ByteSource& request,
                                      const std::vector<std::string>& volumes,
                                      const SnapshotHost& host) {
  BaseIndexes bases;
  for (RecordReader records(request);;) {
    ES_TRY(const LocatedRecord first, records.next());
    const Record& head = first.record;
    if (head.kind == Record::kCommit) break;
    if (head.kind != Record::kSnapshotIndex || head.data.size() != crypto::kHashKeyBytes ||
        std::ranges::count(volumes, head.path) == 0 || bases.contains(head.path))
      return invalid("the request for a snapshot is malformed");
    const auto receive = [&]() -> Result<Record> {
      ES_TRY(LocatedRecord next, records.next());
      return std::move(next.record);
    };
    BaseIndex& base =
        bases[head.path] = {TreeIndex::with_key(head.data, host.directory), head.offset};
    ES_CHECK(receive_entries(receive, base.index, os::device_of(host.directory)));
  }
  ES_CHECK(layers::skip_all(request));
  return bases;
}

Status SnapshotSender::add_volume(const std::string& name, const std::string& directory) {
  ES_TRY(layers::RootedDir root, layers::RootedDir::open(directory));
  // The merge record is read before the files, so it is never newer than they are.
  return add_volume(name, std::move(root), merge_record_beside(directory));
}

Status SnapshotSender::add_volume(const std::string& name, layers::RootedDir root,
                                  std::string merge_record) {
  Source& source = sources_.emplace_back(Source{name, std::move(root)});
  source.index.spill->set_directory(host_.directory);
  const uint64_t mount = os::mount_identity(source.root.descriptor());
  if (host_.boot != 0 && mount != 0) source.mount = host_.boot + mount;
  if (const auto base = bases_.extract(name)) {
    source.index = std::move(base.mapped().index);
    ES_CHECK(adopt_identities(source.root, source.mount != 0 && base.mapped().mount == source.mount,
                              source.index.files));
    source.base = source.index.files;
  }
  const auto send_change = [this, &source](Record change) {
    return change.is_change() ? send_about(source, std::move(change)) : Status();
  };
  source.differ.emplace(source.root, source.index, send_change, cancellation_);
  source.merge_record = std::move(merge_record);
  return {};
}

bool SnapshotSender::is_saved(const std::string& name, const std::string& path,
                              const Entry& found) const {
  const std::optional<IndexedFiles>& base = std::ranges::find(sources_, name, &Source::name)->base;
  const std::optional<Entry> known = base ? base->find(path) : std::nullopt;
  return known && known->is_as_read(found);
}

Status SnapshotSender::send(const Record& record) {
  if (spool_) return spool_->append(frame(record));
  append_frame(record, output_);
  return output_.size() < kMaxWriteBytes / 2 ? Status() : flush();
}

Status SnapshotSender::send_about(const Source& source, Record record) {
  if (std::exchange(selected_, &source) != &source)
    ES_CHECK(send({.kind = Record::kSnapshotVolume, .path = source.name}));
  compressor_.compress(record);
  return send(record);
}

Status SnapshotSender::flush() {
  sent_bytes_ += output_.size();
  Status sent;
  for (size_t at = 0; sent.ok() && at < output_.size(); at += layers::kMaxChunkBytes)
    sent = sink_(std::string_view(output_).substr(at, layers::kMaxChunkBytes));
  output_.clear();
  return sent;
}

Result<bool> SnapshotSender::send_unused() {
  bool is_whole = true;
  for (Source& source : sources_) {
    const std::string merged = std::exchange(source.merge_record, {});
    for (size_t at = 0; at < merged.size(); at += kMaxWriteBytes)
      ES_CHECK(send_about(
          source, {.kind = Record::kMergeRecord, .data = merged.substr(at, kMaxWriteBytes)}));
    const Result<RoundResult> round = source.differ->run(false);
    if (!round.ok() && sources_.size() > 1 && round.error().code != Errc::kUnavailable)
      return prefixed(unreadable_volume_text(source.name), round.error());
    if (!round.ok()) return round.error();
    is_whole = is_whole && round->is_whole;
  }
  return is_whole;
}

Status SnapshotSender::send_in_use(Writers& writers, const std::string& spool_path) {
  std::vector<TreeDiffer*> differs;
  differs.reserve(sources_.size());
  for (Source& source : sources_) differs.push_back(&*source.differ);
  // Rounds go directly to the reader for as long as it gains on the tasks.
  for (uint64_t previous_bytes = UINT64_MAX;;) {
    const uint64_t before = sent_bytes_;
    ES_CHECK(send_unused());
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
  ES_CHECK(send({.kind = Record::kSnapshotIndex,
                 .path = source.name,
                 .offset = source.mount,
                 .data = source.index.key}));
  return send_entries(source.index, [&](const Record& record) { return send(record); }, true);
}

Status SnapshotSender::finish(const Status& outcome, bool sends_indexes) {
  spool_.reset();
  if (!outcome.ok()) {
    if (sent_bytes_ == 0) return outcome;
    ES_CHECK(send({.kind = Record::kError, .data = outcome.error().message}));
    return flush();
  }
  ES_CHECK(send({.kind = Record::kCommit}));
  for (const Source& source : sources_) {
    if (sends_indexes && !source.base) ES_CHECK(send_index(source));
  }
  return flush();
}

}  // namespace es::mirrors
