#include "services/client/backup/snapshot_writer.h"

namespace es::client::backup {

SnapshotWriter::SnapshotWriter(BackupWriter& out, const Part& part)
    : out_(out), part_(part), replay_(part.volumes, SnapshotReplay::Purpose::kCheck) {
  for (const SavedVolume& volume : part.volumes) {
    if (volume.base_part == 0) replay_.volume(volume.name).tree.emplace();
  }
}

bool SnapshotWriter::write(std::string_view bytes) {
  if (!std::exchange(has_begun_, true)) written_ = out_.begin_part(part_);
  if (written_.ok()) written_ = out_.write(bytes);
  if (checked_.ok()) checked_ = check(bytes);
  return written_.ok() && checked_.ok();
}

Status SnapshotWriter::check(std::string_view bytes) {
  for (parser_.add(bytes);;) {
    ES_TRY(std::optional<mirrors::LocatedRecord> next, parser_.next());
    if (!next) return {};
    if (next->record.kind == mirrors::Record::kArchive)
      return invalid("it is too large for the version of its node; upgrade that");
    ES_CHECK(replay_.add(*std::move(next)));
  }
}

Status SnapshotWriter::finish(const Status& received, const std::string& damage) {
  ES_CHECK(has_begun_ ? written_ : out_.begin_part(part_));
  const Result<Ranges> indexes = [&]() -> Result<Ranges> {
    ES_CHECK(checked_);
    ES_CHECK(received);
    if (parser_.is_within_record()) return invalid("the data from its node is cut off");
    return replay_.finish_check();
  }();
  if (!indexes.ok()) return out_.end_part({indexes.error().message});
  return out_.end_part({.damage = damage, .ranges = *indexes});
}

}  // namespace es::client::backup
