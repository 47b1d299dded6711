#include "services/client/backup/backup_file.h"

#include "core/wire/codec.h"
#include "platform/linux/mirrors/archive_changes.h"

namespace es::client::backup {

namespace {

// The first byte of a record.
constexpr char kBeginRecord = 'P';
constexpr char kDataRecord = 'D';
constexpr char kEndRecord = 'E';

constexpr size_t kMaxPartErrorBytes = 1'000;

Error malformed_backup() { return corrupt("the backup is malformed; use another one"); }

}  // namespace

std::string ListedPart::title() const {
  if (part.kind == PartKind::kState) return "the cluster's state";
  return std::string(to_string(part.kind)) + " " + part.name + " of " + part.hostname;
}

Status BackupWriter::begin_part(const Part& part) {
  const std::string record = kBeginRecord + wire::encode(part);
  if (record.size() > kMaxRecordBytes || parts_.size() == kMaxParts)
    return over_limit("there are too many volumes, or one has too many labels");
  parts_.push_back({part});
  return records_.write(record);
}

Status BackupWriter::write(std::string_view data) {
  parts_.back().size_bytes += data.size();
  while (!data.empty()) {
    if (data_record_.empty()) data_record_ = kDataRecord;
    const std::string_view fitting = data.substr(0, kMaxRecordBytes - data_record_.size());
    data_record_ += fitting;
    data.remove_prefix(fitting.size());
    if (data_record_.size() == kMaxRecordBytes) ES_CHECK(flush());
  }
  return {};
}

Status BackupWriter::flush() {
  if (!data_record_.empty()) ES_CHECK(records_.write(data_record_));
  data_record_.clear();
  return {};
}

Status BackupWriter::end_part(const std::string& error) {
  ES_CHECK(flush());
  parts_.back().error = error.substr(0, kMaxPartErrorBytes);
  return records_.write(kEndRecord + parts_.back().error);
}

Status BackupWriter::add_failed_part(const Part& part, const std::string& error) {
  ES_CHECK(begin_part(part));
  return end_part(error);
}

Result<bool> BackupReader::next_part() {
  ES_CHECK(layers::skip_all(*this));
  ES_TRY(const std::string_view record, records_.read());
  if (record.empty() && !parts_.empty()) return false;
  if (!record.starts_with(kBeginRecord) || parts_.size() == kMaxParts) return malformed_backup();
  auto part = wire::decode<Part>(record.substr(1));
  if (!part.ok() || (part->kind == PartKind::kState) != parts_.empty()) return malformed_backup();
  if (part->kind > PartKind::kVolume)
    return unsupported("the backup has an unknown part; use a newer edgeswarm");
  parts_.push_back({std::move(part).value()});
  is_in_part_ = true;
  return true;
}

Result<std::string_view> BackupReader::next() {
  if (!is_in_part_) return std::string_view();
  ES_TRY(const std::string_view record, records_.read());
  if (record.starts_with(kDataRecord) && record.size() > 1) {
    parts_.back().size_bytes += record.size() - 1;
    return record.substr(1);
  }
  if (!record.starts_with(kEndRecord) || record.size() > 1 + kMaxPartErrorBytes)
    return malformed_backup();
  parts_.back().error = record.substr(1);
  is_in_part_ = false;
  return std::string_view();
}

Result<Contents> verify(BackupReader reader) {
  ES_TRY(bool has_part, reader.next_part());
  ES_TRY(std::string state, layers::read_all(reader, kMaxStatePartBytes));
  std::map<size_t, std::string> refusals;  // by the number of the part
  while (has_part) {
    ES_TRY(has_part, reader.next_part());
    if (!has_part || reader.parts().back().part.kind != PartKind::kVolume) continue;
    if (const Status checked = mirrors::check_volume_archive(reader); !checked.ok()) {
      if (checked.error().code == Errc::kCorrupt) return checked.error();
      refusals[reader.parts().size() - 1] = "it cannot be imported: " + checked.error().message;
    }
  }
  Contents contents{std::move(state), reader.parts()};
  for (auto& [number, refusal] : refusals) {
    if (contents.parts[number].error.empty()) contents.parts[number].error = std::move(refusal);
  }
  return contents;
}

}  // namespace es::client::backup
