#include "services/client/backup/saved_volumes.h"

#include <zstd.h>

#include "core/base/printable.h"
#include "core/base/unset_bytes.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "services/client/backup/snapshot_replay.h"

namespace es::client::backup {

namespace {

// The changed blocks of later rounds interrupt one long write many times.
constexpr size_t kCachedWrites = 16;

// The tar archive in a run of mirrors::Record::kArchiveData.
class ArchiveData final : public layers::ByteSource {
 public:
  using NextRecord = std::function<Result<mirrors::LocatedRecord>()>;

  explicit ArchiveData(NextRecord next_record) : next_record_(std::move(next_record)) {}

  Result<std::string_view> next() override {
    if (has_ended_) return std::string_view();
    ES_TRY(mirrors::LocatedRecord next, next_record_());
    chunk_ = std::move(next.record.data);
    has_ended_ = chunk_.empty();
    return std::string_view(chunk_);
  }

 private:
  const NextRecord next_record_;
  std::string chunk_;
  bool has_ended_ = false;
};

// Reads the writes of one volume.
class WriteCache {
 public:
  WriteCache(BackupReader& file, const ListedPart& listed, uint32_t base_part)
      : file_(file), listed_(listed), base_part_(base_part) {}

  Result<const mirrors::Record*> operator()(const WriteLocation& location) {
    for (const auto& [cached, write] : writes_) {
      if (cached.is_in_base == location.is_in_base && cached.frame.begin == location.frame.begin)
        return &write;
    }
    const Range range{location.frame.begin, location.frame.end - location.frame.begin};
    BackupReader* const base = file_.base();
    const auto data = location.is_in_base ? base->open(base->parts()[base_part_], range)
                                          : file_.open(listed_, range);
    ES_TRY(mirrors::LocatedRecord write, mirrors::RecordReader(*data).next());
    ES_CHECK(mirrors::unpack_change(write.record));
    if (writes_.size() == kCachedWrites) writes_.pop_front();
    return &std::as_const(writes_.emplace_back(location, std::move(write.record)).second);
  }

 private:
  BackupReader& file_;
  const ListedPart& listed_;
  const uint32_t base_part_;
  std::deque<std::pair<WriteLocation, mirrors::Record>> writes_;
};

// Makes a zstd frame of each chunk.
class CompressedChunks final : public layers::ByteSource {
 public:
  explicit CompressedChunks(std::unique_ptr<layers::ByteSource> from) : from_(std::move(from)) {
    ES_ASSERT(context_ != nullptr);
  }

  Result<std::string_view> next() override {
    ES_TRY(const std::string_view chunk, chunks_.next());
    if (chunk.empty()) return chunk;
    resize_unset(frame_, ZSTD_compressBound(chunk.size()));
    const size_t size = ZSTD_compressCCtx(context_.get(), frame_.data(), frame_.size(),
                                          chunk.data(), chunk.size(), 1);
    ES_ASSERT(!ZSTD_isError(size));
    return std::string_view(frame_).substr(0, size);
  }

 private:
  const std::unique_ptr<layers::ByteSource> from_;
  layers::JoinedChunks chunks_{*from_};
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context_{ZSTD_createCCtx(),
                                                                    ZSTD_freeCCtx};
  std::string frame_;
};

// The data of the files in a backup, as it is stored, and as it was read.
struct WrittenBytes {
  uint64_t stored = 0;
  uint64_t plain = 0;

  // Compression costs a tenth of the processor time of a restore, so it must save more than that.
  bool shrinks() const { return stored < plain - plain / 5; }
};

Error missing_in_base(const SavedVolume& volume) {
  return invalid("the base lacks volume " + volume.name);
}

// Returns the part to which the changes of the volume apply.
Result<const ListedPart*> base_part_of(const BackupReader* base, const SavedVolume& volume) {
  if (base == nullptr || volume.base_part >= base->parts().size()) return missing_in_base(volume);
  const ListedPart& listed = base->parts()[volume.base_part];
  if (!listed.end.error.empty() || !listed.end.ranges.contains(volume.name) ||
      !std::ranges::contains(listed.part.volumes, volume.name, &SavedVolume::name))
    return missing_in_base(volume);
  return &listed;
}

// Returns the files that the volume has in the base, without their data.
Result<SavedTree> indexed_tree(BackupReader* base, const SavedVolume& volume) {
  SavedTree tree;
  if (volume.base_part == 0) return tree;
  ES_TRY(const ListedPart* const listed, base_part_of(base, volume));
  const auto index = base->open(*listed, listed->end.ranges.at(volume.name));
  for (mirrors::RecordReader records(*index);;) {
    ES_TRY(const mirrors::LocatedRecord next, records.next());
    if (next.record.kind == 0) return tree;
    if (next.record.kind == mirrors::Record::kIndexEntry) ES_CHECK(tree.add_indexed(next.record));
  }
}

// Applies the changes that the part has for one volume to `tree`.
Result<SnapshotReplay::Volume> replay_volume(BackupReader& file, const ListedPart& listed,
                                             const std::string& name, SavedTree tree,
                                             SnapshotReplay::Purpose purpose,
                                             WrittenBytes& written) {
  SnapshotReplay replay(listed.part.volumes, purpose);
  SnapshotReplay::Volume& volume = replay.volume(name);
  volume.tree = std::move(tree);
  const auto data = file.open(listed);
  for (mirrors::RecordReader records(*data);;) {
    ES_TRY(mirrors::LocatedRecord next, records.next());
    if (next.record.kind == 0) break;
    if (next.record.kind == mirrors::Record::kWrite) {
      written.stored += next.record.data.size();
      written.plain += next.record.length;
    }
    ES_CHECK(replay.add(std::move(next)));
  }
  if (!replay.is_committed()) return invalid("the data from its node is cut off");
  return std::move(volume);
}

}  // namespace

Result<Ranges> check_volumes(const Part& part, layers::ByteSource& data, BackupReader* base) {
  SnapshotReplay replay(part.volumes, SnapshotReplay::Purpose::kCheck);
  for (const SavedVolume& volume : part.volumes) {
    ES_TRY(replay.volume(volume.name).tree, indexed_tree(base, volume));
  }
  mirrors::RecordReader records(data);
  const auto replay_next = [&]() -> Result<mirrors::LocatedRecord> {
    ES_TRY(mirrors::LocatedRecord next, records.next());
    // Only the data of an archive is used again.
    const uint32_t kind = next.record.kind;
    if (kind != 0 && kind != mirrors::Record::kArchiveData) {
      ES_CHECK(replay.add(std::move(next)));
      return mirrors::LocatedRecord{{.kind = kind}, {}};
    }
    if (kind != 0) ES_CHECK(replay.add(next));
    return next;
  };
  for (;;) {
    ES_TRY(const mirrors::LocatedRecord next, replay_next());
    if (next.record.kind == 0) return replay.finish_check();
    if (next.record.kind != mirrors::Record::kArchive) continue;
    ArchiveData archive(replay_next);
    ES_CHECK(mirrors::check_volume_archive(archive));
  }
}

Result<std::unique_ptr<layers::ByteSource>> open_volume(BackupReader& file,
                                                        const ListedPart& listed,
                                                        const SavedVolume& volume,
                                                        ArchiveForm form) {
  using enum SnapshotReplay::Purpose;
  WrittenBytes written;
  SnapshotReplay::Volume saved{SavedTree()};
  if (BackupReader* const base = file.base(); volume.base_part != 0) {
    ES_TRY(const ListedPart* const base_part, base_part_of(base, volume));
    auto in_base = replay_volume(*base, *base_part, volume.name, {}, kReadBase, written);
    if (!in_base.ok())
      return prefixed("this backup needs its base " +
                          one_line(file.parts().front().part.base->file) +
                          ", which cannot be read: ",
                      in_base.error());
    saved = std::move(*in_base);
    if (!saved.tree) return missing_in_base(volume);
  }
  ES_TRY(saved, replay_volume(file, listed, volume.name, std::move(*saved.tree), kRead, written));
  if (saved.tree) {
    auto archive = std::move(*saved.tree)
                       .into_archive(std::move(saved.merge_record),
                                     WriteCache(file, listed, volume.base_part));
    if (form == ArchiveForm::kPlain || !written.shrinks()) return archive;
    return {std::make_unique<CompressedChunks>(std::move(archive))};
  }
  const std::shared_ptr<layers::ByteSource> data =
      file.open(listed, {*saved.archive_position, listed.end.size_bytes - *saved.archive_position});
  const auto next_record = [data, records = mirrors::RecordReader(*data)]() mutable {
    return records.next();
  };
  return {std::make_unique<ArchiveData>(next_record)};
}

}  // namespace es::client::backup
