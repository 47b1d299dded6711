#include "services/client/backup/snapshot_replay.h"

#include "core/base/printable.h"
#include "platform/linux/layers/file_list.h"
#include "platform/linux/mirrors/archive_changes.h"

namespace es::client::backup {

namespace {

Error malformed_snapshot() { return invalid("the data from its node is malformed"); }

}  // namespace

SnapshotReplay::SnapshotReplay(const std::vector<SavedVolume>& volumes, Purpose purpose)
    : purpose_(purpose) {
  for (const SavedVolume& volume : volumes) volumes_.try_emplace(volume.name);
}

Status SnapshotReplay::add(mirrors::LocatedRecord next) {
  const mirrors::Record& record = next.record;
  if (record.kind == mirrors::Record::kError && !record.data.empty())
    return unavailable(one_line(record.data.substr(0, kMaxPartErrorBytes)));
  if (stage_ == Stage::kChanges) return add_change(std::move(next));
  if (stage_ == Stage::kCommitted) return begin_index(next);
  if (stage_ == Stage::kIndex) return add_to_index(next);
  if (record.kind != mirrors::Record::kArchiveData) return malformed_snapshot();
  if (record.data.empty()) stage_ = Stage::kChanges;
  return {};
}

Status SnapshotReplay::select(const std::string& name) {
  selected_ = volumes_.find(name);
  return selected_ == volumes_.end() ? malformed_snapshot() : Status();
}

Status SnapshotReplay::add_change(mirrors::LocatedRecord next) {
  mirrors::Record& record = next.record;
  if (record.kind == mirrors::Record::kSnapshotVolume) return select(record.path);
  if (record.kind == mirrors::Record::kCommit) {
    stage_ = Stage::kCommitted;
    return {};
  }
  if (selected_ == volumes_.end() || selected_->second.archive_position)
    return malformed_snapshot();
  Volume& volume = selected_->second;
  if (record.kind == mirrors::Record::kArchive) {
    stage_ = Stage::kArchive;
    volume = {.archive_position = next.frame.end};
    return {};
  }
  if (!volume.tree) return {};
  if (record.kind == mirrors::Record::kMergeRecord) {
    if (purpose_ != Purpose::kCheck) volume.merge_record += record.data;
    volume.merge_record_bytes += record.data.size();
    return volume.merge_record_bytes > layers::kMaxFileListBytes ? malformed_snapshot() : Status();
  }
  std::optional<WriteLocation> location;
  if (purpose_ != Purpose::kCheck) location = {purpose_ == Purpose::kReadBase, next.frame};
  return volume.tree->apply(std::move(record), location);
}

Status SnapshotReplay::begin_index(const mirrors::LocatedRecord& next) {
  const mirrors::Record& record = next.record;
  if (record.kind != mirrors::Record::kSnapshotIndex || record.data.size() != crypto::kHashKeyBytes)
    return malformed_snapshot();
  ES_CHECK(select(record.path));
  if (selected_->second.archive_position) return malformed_snapshot();
  stage_ = Stage::kIndex;
  indexes_[record.path].position = next.frame.begin;
  indexed_files_ = 0;
  return {};
}

// A differential file is checked against the index of its base, so the index must describe the tree.
Status SnapshotReplay::add_to_index(const mirrors::LocatedRecord& next) {
  const mirrors::Record& record = next.record;
  const std::optional<SavedTree>& tree = selected_->second.tree;
  if (record.kind == mirrors::Record::kIndexBlocks) return {};
  if (record.kind == mirrors::Record::kIndexEntry) {
    const bool is_in_order = indexed_files_++ == 0 || last_indexed_path_ < record.path;
    last_indexed_path_ = record.path;
    return is_in_order && (!tree || tree->has_indexed(record)) ? Status() : malformed_snapshot();
  }
  if (record.kind != mirrors::Record::kDone || (tree && tree->file_count() != indexed_files_))
    return malformed_snapshot();
  stage_ = Stage::kCommitted;
  Range& range = indexes_[selected_->first];
  range.size_bytes = next.frame.end - range.position;
  return {};
}

Result<Ranges> SnapshotReplay::finish_check() {
  ES_ASSERT(purpose_ == Purpose::kCheck);
  if (stage_ != Stage::kCommitted) return invalid("the data from its node is cut off");
  for (auto& [name, volume] : volumes_) {
    if (volume.tree)
      ES_CHECK(mirrors::check_volume_archive(*std::move(*volume.tree).into_archive({}, nullptr)));
  }
  return indexes_;
}

}  // namespace es::client::backup
