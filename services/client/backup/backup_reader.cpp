#include "services/client/backup/backup_reader.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "core/wire/codec.h"
#include "services/client/backup/saved_volumes.h"

namespace es::client::backup {

namespace {

constexpr size_t kRecordDataBytes = kMaxRecordBytes - 1;
// A file has data from several rounds, each of which is read in its order.
constexpr size_t kCachedRecords = 16;

Error malformed_backup() { return corrupt("the backup is malformed; use another one"); }

template <class T>
Result<T> decode_record(char type, std::string_view record) {
  if (!record.starts_with(type)) return malformed_backup();
  Result<T> value = wire::decode<T>(record.substr(1));
  if (!value.ok()) return malformed_backup();
  return value;
}

Result<Part> decode_part(std::string_view record, bool is_first) {
  ES_TRY(Part part, decode_record<Part>(kBeginRecord, record));
  if ((part.kind == PartKind::kState) != is_first) return malformed_backup();
  if (part.kind > PartKind::kVolumes)
    return unsupported("the backup has an unknown part; use a newer edgeswarm");
  if (part.kind != PartKind::kVolumes && !part.volumes.empty()) return malformed_backup();
  std::set<std::string> names;
  for (const SavedVolume& volume : part.volumes) {
    if (!names.insert(volume.name).second) return malformed_backup();
  }
  return part;
}

bool has_range(const ListedPart& listed, Range range) {
  return range.position <= listed.end.size_bytes &&
         range.size_bytes <= listed.end.size_bytes - range.position;
}

}  // namespace

// All records of data but the last one are full, so a position gives the offset of its record.
class BackupReader::RangeData final : public layers::ByteSource {
 public:
  RangeData(BackupReader& file, uint64_t data_offset, Range range)
      : file_(file), data_offset_(data_offset), rest_(range) {}

  Result<std::string_view> next() override {
    if (rest_.size_bytes == 0) return std::string_view();
    const uint64_t number = rest_.position / kRecordDataBytes;
    const auto skipped = static_cast<size_t>(rest_.position % kRecordDataBytes);
    ES_TRY(const std::string_view data,
           file_.read_data(data_offset_ + number * (kMaxRecordBytes + kRecordOverheadBytes)));
    if (skipped >= data.size()) return malformed_backup();
    chunk_ = data.substr(skipped,
                         static_cast<size_t>(std::min<uint64_t>(rest_.size_bytes, data.size())));
    rest_ = {rest_.position + chunk_.size(), rest_.size_bytes - chunk_.size()};
    return std::string_view(chunk_);
  }

 private:
  BackupReader& file_;
  const uint64_t data_offset_;
  Range rest_;
  std::string chunk_;
};

// An error repeats, so that a caller can tell a fault of the file from one of the data in it.
class BackupReader::PartData final : public layers::ByteSource {
 public:
  enum class References : uint8_t { kChecked, kRead };

  PartData(BackupReader& file, const ListedPart& listed, References references)
      : file_(file),
        kind_(listed.part.kind),
        references_(references),
        offset_(listed.data_offset) {}

  Result<std::string_view> next() override {
    while (status_.ok() && !end_) {
      const Result<std::string_view> chunk = referenced_ ? referenced_->next() : read_record();
      if (!chunk.ok())
        status_ = chunk.error();
      else if (!chunk->empty())
        return chunk;
      else
        referenced_.reset();
    }
    ES_CHECK(status_);
    return std::string_view();
  }

  // Pre: next() has returned the end.
  const PartEnd& end() const { return *end_; }
  uint64_t end_offset() const { return offset_ - record_.size() - kRecordOverheadBytes; }
  uint64_t next_part_offset() const { return offset_; }

 private:
  Result<std::string_view> read_record() {
    const bool was_short = record_.starts_with(kDataRecord) && record_.size() < kMaxRecordBytes;
    ES_TRY(record_, file_.records_.read(offset_));
    if (record_.starts_with(kReferenceRecord)) return follow_reference();
    if (record_.starts_with(kDataRecord)) {
      if (was_short || record_.size() == 1) return malformed_backup();
      size_bytes_ += record_.size() - 1;
      return std::string_view(record_).substr(1);
    }
    ES_TRY(end_, decode_record<PartEnd>(kEndRecord, record_));
    if (end_->size_bytes != size_bytes_) return malformed_backup();
    return std::string_view();
  }

  Result<std::string_view> follow_reference() {
    ES_TRY(const auto reference, decode_record<BaseReference>(kReferenceRecord, record_));
    BackupReader* const base = file_.base();
    if (kind_ != PartKind::kImages || base == nullptr || reference.part >= base->parts().size())
      return malformed_backup();
    const ListedPart& target = base->parts()[reference.part];
    if (target.part.kind != kind_ || !has_range(target, reference.range)) return malformed_backup();
    size_bytes_ += reference.range.size_bytes;
    if (references_ == References::kChecked) return std::string_view();
    referenced_ = base->open(target, reference.range);
    return referenced_->next();
  }

  BackupReader& file_;
  const PartKind kind_;
  const References references_;
  uint64_t offset_;  // of the record after `record_`
  std::string record_;
  std::unique_ptr<layers::ByteSource> referenced_;
  uint64_t size_bytes_ = 0;
  std::optional<PartEnd> end_;
  Status status_;
};

Status BackupReader::verify(const OpenBase& open_base) {
  for (uint64_t offset = header().size();;) {
    ES_TRY(const std::string record, records_.read(offset));
    if (record.empty() && !parts_.empty()) return records_.check_trailer(last_end_offset_);
    if (parts_.size() == kMaxParts) return malformed_backup();
    ES_CHECK(verify_part(record, offset, open_base));
  }
}

Status BackupReader::verify_part(std::string_view record, uint64_t& offset,
                                 const OpenBase& open_base) {
  ES_TRY(Part part, decode_part(record, parts_.empty()));
  ListedPart listed{std::move(part), {}, offset};
  PartData data(*this, listed, PartData::References::kChecked);
  std::optional<Result<Ranges>> indexes;
  if (listed.part.kind == PartKind::kState) {
    if (listed.part.base) ES_CHECK(attach_base(*listed.part.base, open_base));
    ES_TRY(state_, layers::read_all(data, kMaxStatePartBytes));
  } else if (listed.part.kind == PartKind::kVolumes) {
    indexes = check_volumes(listed.part, data, base());
  }
  ES_CHECK(layers::skip_all(data));
  PartEnd& end = listed.end = data.end();
  if (end.begin_offset != offset - record.size() - kRecordOverheadBytes ||
      end.previous_end_offset != std::exchange(last_end_offset_, data.end_offset()))
    return malformed_backup();
  if (indexes && end.error.empty()) {
    if (!indexes->ok())
      end.error = "it cannot be imported: " + indexes->error().message;
    else if (**indexes != end.ranges)
      return malformed_backup();
  }
  offset = data.next_part_offset();
  parts_.push_back(std::move(listed));
  note_second_attempt(parts_);
  return {};
}

Status BackupReader::attach_base(const BaseName& name, const OpenBase& open_base) {
  if (!open_base) return corrupt("it is not a full backup");
  if (name.file.find('/') != name.file.npos) return malformed_backup();
  ES_TRY(base_, open_base(name));
  if (base_->header() == name.header) return {};
  return corrupt("this backup needs its base " + name.file +
                 ", but the file of that name is another backup; put the right one beside it");
}

Status BackupReader::list(uint64_t file_bytes, const OpenBase& open_base) {
  std::vector<ListedPart> last_first;
  uint64_t first = header().size();
  ES_CHECK(records_.read(first));  // only this record tells another passphrase from a damage
  ES_TRY(uint64_t offset, records_.find_last_record(file_bytes));
  do {
    ES_TRY(const std::string end_record, records_.read(offset));
    ES_TRY(PartEnd end, decode_record<PartEnd>(kEndRecord, end_record));
    if (last_first.size() == kMaxParts || end.begin_offset >= offset ||
        end.previous_end_offset >= end.begin_offset)
      return malformed_backup();
    uint64_t data_offset = end.begin_offset;
    offset = end.previous_end_offset;
    ES_TRY(const std::string begin_record, records_.read(data_offset));
    ES_TRY(Part part, decode_part(begin_record, offset == 0));
    last_first.push_back({std::move(part), std::move(end), data_offset});
  } while (offset != 0);
  for (ListedPart& listed : std::views::reverse(last_first)) {
    parts_.push_back(std::move(listed));
    note_second_attempt(parts_);
  }
  const std::optional<BaseName>& base_name = parts_.front().part.base;
  return base_name ? attach_base(*base_name, open_base) : Status();
}

Status BackupReader::read_state() {
  ES_TRY(state_, layers::read_all(*open(parts_.front()), kMaxStatePartBytes));
  return {};
}

std::unique_ptr<layers::ByteSource> BackupReader::open(const ListedPart& part) {
  return std::make_unique<PartData>(*this, part, PartData::References::kRead);
}

std::unique_ptr<layers::ByteSource> BackupReader::open(const ListedPart& part, Range range) {
  return std::make_unique<RangeData>(*this, part.data_offset, range);
}

Result<std::string_view> BackupReader::read_data(uint64_t offset) {
  for (const auto& [cached_offset, record] : cache_) {
    if (cached_offset == offset) return std::string_view(record).substr(1);
  }
  uint64_t next_offset = offset;
  ES_TRY(std::string record, records_.read(next_offset));
  if (!record.starts_with(kDataRecord)) return malformed_backup();
  if (cache_.size() == kCachedRecords) cache_.pop_front();
  return std::string_view(cache_.emplace_back(offset, std::move(record)).second).substr(1);
}

}  // namespace es::client::backup
