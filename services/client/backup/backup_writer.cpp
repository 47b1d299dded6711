#include "services/client/backup/backup_writer.h"

#include "core/wire/codec.h"

namespace es::client::backup {

Status BackupWriter::begin_part(Part part) {
  if (parts_.empty()) part.base = base_;
  const std::string record = kBeginRecord + wire::encode(part);
  if (record.size() > kMaxRecordBytes || parts_.size() == kMaxParts)
    return over_limit("there are too many volumes, or one has too many labels");
  const PartEnd end{.begin_offset = records_.offset(), .previous_end_offset = last_end_offset_};
  ES_CHECK(records_.write(record));
  parts_.push_back({std::move(part), end, records_.offset()});
  return {};
}

Status BackupWriter::write(std::string_view data) {
  parts_.back().end.size_bytes += data.size();
  while (!data.empty()) {
    if (data_record_.empty()) data_record_ = kDataRecord;
    const std::string_view fitting = data.substr(0, kMaxRecordBytes - data_record_.size());
    data_record_ += fitting;
    data.remove_prefix(fitting.size());
    if (data_record_.size() == kMaxRecordBytes) ES_CHECK(flush());
  }
  return {};
}

Status BackupWriter::write_reference(const BaseReference& reference) {
  ES_CHECK(flush());
  parts_.back().end.size_bytes += reference.range.size_bytes;
  return records_.write(kReferenceRecord + wire::encode(reference));
}

Status BackupWriter::flush() {
  if (!data_record_.empty()) ES_CHECK(records_.write(data_record_));
  data_record_.clear();
  return {};
}

Status BackupWriter::end_part(PartEnd end) {
  ES_CHECK(flush());
  PartEnd& stored = parts_.back().end;
  stored.error = end.error.substr(0, kMaxPartErrorBytes);
  stored.damage = end.damage.substr(0, kMaxPartErrorBytes);
  if (end.error.empty()) stored.ranges = std::move(end.ranges);
  note_second_attempt(parts_);
  last_end_offset_ = records_.offset();
  return records_.write(kEndRecord + wire::encode(stored));
}

Status BackupWriter::add_failed_part(const Part& part, const std::string& error) {
  ES_CHECK(begin_part(part));
  return end_part({error});
}

}  // namespace es::client::backup
