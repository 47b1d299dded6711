#include "platform/linux/store/commit_log.h"

#include <algorithm>
#include <cstring>

#include "core/base/hash.h"
#include "core/wire/bytes.h"

namespace es::store {

namespace {

constexpr size_t kRecordHeaderBytes = Epoch::kIdBytes + 3 * sizeof(uint64_t);
constexpr size_t kFillBytes = 64 << 10;  // per write; bounds the buffer
constexpr size_t kSectorBytes = 512;     // the smallest unit that a medium loses
// The log grows only while this much is free: a larger log only saves checkpoints, so it must not
// take the last space. Must be well above Geometry::max_log_bytes.
constexpr uint64_t kMinFreeForGrowthBytes = 16 << 20;

// The header is the associated data of its record. It also has a checksum of its own, so that it
// is a reliable trace of a record whose body is damaged.
std::string record_header(const Epoch& epoch, uint64_t number, uint64_t sealed_bytes) {
  wire::Writer out;
  out.raw(epoch.id());
  out.big_endian(number);
  out.big_endian(sealed_bytes);
  Hash64 check;
  check.add(out.bytes());
  out.big_endian(check.value());
  return std::move(out).take();
}

// std::string_view::find() is slow if the ID begins with the byte that fills the file.
size_t find_epoch_id(std::string_view bytes, const Epoch& epoch, size_t from) {
  const void* found =
      memmem(bytes.data() + from, bytes.size() - from, epoch.id().data(), epoch.id().size());
  return found == nullptr ? bytes.size()
                          : static_cast<size_t>(static_cast<const char*>(found) - bytes.data());
}

Status fill_unused(Disk& disk, uint64_t from, uint64_t to) {
  const std::string unused(kFillBytes, kUnusedByte);
  for (uint64_t at = from; at < to; at += unused.size()) {
    const auto length = static_cast<size_t>(to - at);
    ES_CHECK(disk.write(kLogFile, at, std::string_view(unused).substr(0, length)));
  }
  return disk.sync(kLogFile);
}

}  // namespace

// The unit may hold the last commit, so a transient failure must not count as damage. It must fail
// before and after a successful probe, and all other units must be readable.
Result<std::string> read_log(Disk& disk, size_t file_bytes, size_t unit_bytes,
                             CorruptionReport& corruption) {
  std::string bytes(file_bytes, kUnusedByte);
  bool has_bad_unit = false;
  for (size_t at = 0; at < file_bytes; at += unit_bytes) {
    auto unit = disk.read(kLogFile, at, unit_bytes);
    if (!unit.ok()) {
      if (has_bad_unit) return unit;
      ES_CHECK(disk.probe());
      unit = disk.read(kLogFile, at, unit_bytes);
    }
    if (unit.ok()) {
      unit->copy(bytes.data() + at, file_bytes - at);
      continue;
    }
    has_bad_unit = true;
    corruption.add("edge.log is unreadable at byte " + std::to_string(at) +
                   "; if the last commit was there, it is lost");
  }
  return bytes;
}

ScannedLog scan_log(std::string_view bytes, const Epoch& epoch, uint32_t alignment_bytes) {
  ScannedLog log;
  for (size_t at = find_epoch_id(bytes, epoch, 0); bytes.size() - at >= kRecordHeaderBytes;
       at = find_epoch_id(bytes, epoch, at + 1)) {
    const std::string_view header = bytes.substr(at, kRecordHeaderBytes);
    const std::string_view rest = bytes.substr(at + kRecordHeaderBytes);
    wire::Reader fields(header.substr(Epoch::kIdBytes));
    const uint64_t number = fields.big_endian().value();
    const uint64_t sealed_bytes = fields.big_endian().value();
    if (header != record_header(epoch, number, sealed_bytes)) continue;
    log.newest_header = std::max(log.newest_header, number);
    if (log.bodies.contains(number) || sealed_bytes > rest.size()) continue;
    auto body = epoch.open(rest.substr(0, static_cast<size_t>(sealed_bytes)), header);
    if (!body.ok()) continue;
    log.bodies[number] = std::move(body).value();
    log.end_offset = at + kRecordHeaderBytes + static_cast<size_t>(sealed_bytes);
    if (at % alignment_bytes != 0 && log.first_from_copy == 0) log.first_from_copy = number;
  }
  return log;
}

std::optional<size_t> find_erased_sector(std::string_view bytes, size_t from) {
  for (auto at = static_cast<size_t>(round_up(from, kSectorBytes));
       at + kSectorBytes <= bytes.size(); at += kSectorBytes) {
    const std::string_view sector = bytes.substr(at, kSectorBytes);
    const bool may_be_erased = sector[0] == '\xff' || sector[0] == '\0';
    if (may_be_erased && sector.find_first_not_of(sector[0]) == sector.npos) return at;
  }
  return std::nullopt;
}

Status CommitLog::refill() { return fill_unused(*disk_, 0, capacity_bytes_); }

Status CommitLog::append(Epoch& epoch, std::string body) {
  const std::string header =
      record_header(epoch, record_count_ + 1, body.size() + crypto::kSealOverhead);
  std::string frame = epoch.seal(body, header);
  std::string().swap(body);  // it may have megabytes
  frame.insert(0, header);

  const auto frame_bytes = static_cast<size_t>(round_up(frame.size(), alignment_bytes_));
  std::string record = frame.size() < alignment_bytes_ ? frame : std::string();
  for (const std::string_view copy :
       std::initializer_list<std::string_view>{previous_record_, record, header}) {
    if (frame.size() + copy.size() <= frame_bytes) frame += copy;
  }
  frame.resize(frame_bytes, kUnusedByte);

  ES_CHECK(disk_->write(kLogFile, end_, frame));
  ES_CHECK(disk_->sync(kLogFile));
  end_ += frame_bytes;
  ++record_count_;
  previous_record_ = std::move(record);
  return {};
}

Result<uint64_t> CommitLog::reserve() {
  const auto size = disk_->size(kLogFile);
  if (!size.ok() && size.error().code != Errc::kNotFound) return size.error();
  const uint64_t file_bytes = size.ok() ? *size : 0;
  const uint64_t wanted_bytes = disk_->free_bytes() >= kMinFreeForGrowthBytes
                                    ? std::max(file_bytes, capacity_bytes_ * (is_full() ? 2 : 1))
                                    : std::max(file_bytes - file_bytes % kMinBytes, kMinBytes);
  capacity_bytes_ = std::min(round_up(wanted_bytes, kMinBytes), max_bytes_);
  if (file_bytes >= capacity_bytes_) return capacity_bytes_;
  const Status filled = fill_unused(*disk_, file_bytes, capacity_bytes_);
  if (filled.ok()) return capacity_bytes_;
  // Free the space again. Also, the next start must not rely on a size that may not be durable.
  static_cast<void>(disk_->truncate(kLogFile, file_bytes).ok());
  return filled.error();
}

Status CommitLog::restart() {
  end_ = record_count_ = 0;
  previous_record_.clear();
  disk_->drop_cache(kLogFile);  // only the next start reads it
  ES_TRY(const uint64_t file_bytes, disk_->size(kLogFile));
  return file_bytes > capacity_bytes_ ? disk_->truncate(kLogFile, capacity_bytes_) : Status();
}

}  // namespace es::store
