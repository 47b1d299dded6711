#include "services/client/backup/sealed_stream.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/wire/backup_stream.h"
#include "platform/linux/crypto/random.h"

namespace es::client::backup {

namespace {

constexpr std::string_view kBackupVersion = "2\n";
constexpr size_t kCostOffset = kBackupMagic.size() + kBackupVersion.size();
constexpr size_t kSaltOffset = kCostOffset + 2;
constexpr size_t kBackupSaltBytes = 32;
constexpr size_t kTrailerOffsetBytes = 8;
constexpr size_t kTrailerBytes = kTrailerOffsetBytes + wire::kBackupChecksumBytes;

std::string big_endian_bytes(uint64_t value, size_t size_bytes) {
  std::string bytes(size_bytes, '\0');
  for (; size_bytes > 0; value >>= 8) bytes[--size_bytes] = static_cast<char>(value);
  return bytes;
}

// The salt is random, so no other file has this key, and the offset is a safe nonce.
crypto::Nonce nonce_at(uint64_t offset) {
  crypto::Nonce nonce;
  std::ranges::copy(big_endian_bytes(offset, nonce.size()), nonce.begin());
  return nonce;
}

std::shared_ptr<const crypto::Aead> derive_key(std::string_view passphrase, std::string_view header,
                                               crypto::ScryptCost cost) {
  constexpr auto kCipher = crypto::Cipher::kChaCha20Poly1305;
  const crypto::Secret key =
      crypto::scrypt(passphrase, header.substr(kSaltOffset), cost, crypto::key_size(kCipher));
  return std::make_shared<const crypto::Aead>(crypto::Aead::make(kCipher, key.view()).value());
}

Error truncated_after(uint64_t size_bytes) {
  return corrupt("the backup is truncated after " + std::to_string(size_bytes) +
                 " bytes; copy it again, or use another one");
}

Error damaged_after(uint64_t offset) {
  return corrupt("the backup is damaged after byte " + std::to_string(offset) +
                 "; use another copy");
}

}  // namespace

Result<SealedWriter> SealedWriter::open(Sink sink, std::string_view passphrase,
                                        crypto::ScryptCost cost) {
  std::string header = std::string(kBackupMagic) + std::string(kBackupVersion);
  header += {static_cast<char>(cost.log2_n), static_cast<char>(cost.passes)};
  header += crypto::random_bytes(kBackupSaltBytes);
  SealedWriter writer(std::move(sink), derive_key(passphrase, header, cost), header);
  ES_CHECK(writer.put(header));
  return writer;
}

Status SealedWriter::write(std::string_view record) {
  ES_ASSERT(!record.empty() && record.size() <= kMaxRecordBytes);
  last_record_offset_ = offset_;
  return seal(record);
}

Status SealedWriter::finish() {
  ES_CHECK(seal({}));
  ES_CHECK(put(big_endian_bytes(last_record_offset_, kTrailerOffsetBytes)));
  return put(big_endian_bytes(checksum_.value(), wire::kBackupChecksumBytes));
}

// The length takes the place of the nonce's end, so that the data need not move.
Status SealedWriter::seal(std::string_view record) {
  constexpr size_t kBegin = crypto::kNonceSize - kRecordLengthBytes;
  std::string sealed = key_->seal_with(nonce_at(offset_), record, header_);
  sealed.replace(kBegin, kRecordLengthBytes, big_endian_bytes(record.size(), kRecordLengthBytes));
  return put(std::string_view(sealed).substr(kBegin));
}

Status SealedWriter::put(std::string_view bytes) {
  checksum_.add(bytes);
  offset_ += bytes.size();
  return sink_(bytes);
}

Result<SealedReader> SealedReader::open(ReadAt file, std::string_view passphrase,
                                        crypto::ScryptCost max_cost, const FileKey& known) {
  SealedReader reader(std::move(file));
  ES_TRY(reader.header_, reader.file_(0, kSaltOffset + kBackupSaltBytes));
  const std::string_view header = reader.header_;
  if (!header.starts_with(kBackupMagic)) return invalid("this is not a backup of edgeswarm");
  if (header.size() < kSaltOffset + kBackupSaltBytes) return truncated_after(header.size());
  const std::string_view version = header.substr(kBackupMagic.size(), kBackupVersion.size());
  if (version == "1\n")
    return unsupported(
        "the backup is from before the first release; use the edgeswarm that made it");
  if (version != kBackupVersion)
    return unsupported("the backup has a newer format; use a newer edgeswarm");
  const crypto::ScryptCost cost{static_cast<uint8_t>(header[kCostOffset]),
                                static_cast<uint8_t>(header[kCostOffset + 1])};
  if (cost.log2_n == 0 || cost.log2_n > max_cost.log2_n || cost.passes == 0 ||
      cost.passes > max_cost.passes)
    return corrupt("the header of the backup is damaged; use another copy");
  reader.key_ = header == known.header ? known.key : derive_key(passphrase, header, cost);
  reader.checksum_.add(header);
  reader.checked_bytes_ = header.size();
  return reader;
}

Result<std::string> SealedReader::take(uint64_t offset, size_t size_bytes) {
  ES_TRY(std::string bytes, file_(offset, size_bytes));
  if (bytes.size() < size_bytes) return truncated_after(offset + bytes.size());
  if (offset == checked_bytes_) {
    checksum_.add(bytes);
    checked_bytes_ += bytes.size();
  }
  return bytes;
}

Result<std::string> SealedReader::read(uint64_t& offset) {
  ES_TRY(const std::string length, take(offset, kRecordLengthBytes));
  const auto size_bytes = static_cast<size_t>(read_big_endian(length));
  if (size_bytes > kMaxRecordBytes) return damaged_after(offset);
  ES_TRY(const std::string sealed,
         take(offset + kRecordLengthBytes, size_bytes + crypto::kTagSize));
  auto opened = key_->open_with(nonce_at(offset), sealed, header_);
  if (!opened.ok() && offset == header_.size()) {
    return Error{Errc::kUnauthorized,
                 "wrong passphrase or key file, or the start of the backup is damaged"};
  }
  if (!opened.ok()) return damaged_after(offset);
  offset += size_bytes + kRecordOverheadBytes;
  return opened;
}

Status SealedReader::check_trailer(uint64_t last_record_offset) {
  const uint64_t begin = checked_bytes_;
  ES_TRY(const std::string offset, take(begin, kTrailerOffsetBytes));
  const uint64_t expected = checksum_.value();
  ES_TRY(const std::string checksum, take(checked_bytes_, wire::kBackupChecksumBytes));
  if (read_big_endian(offset) != last_record_offset || read_big_endian(checksum) != expected)
    return damaged_after(begin);
  ES_TRY(const std::string rest, file_(checked_bytes_, 1));
  return rest.empty() ? Status() : corrupt("the backup has data after its end; use another copy");
}

Result<uint64_t> SealedReader::find_last_record(uint64_t file_bytes) {
  if (file_bytes < header_.size() + kRecordOverheadBytes + kTrailerBytes)
    return truncated_after(file_bytes);
  uint64_t end = file_bytes - kTrailerBytes - kRecordOverheadBytes;
  if (const Result<std::string> empty = read(end); !empty.ok()) {
    if (empty.error().code != Errc::kCorrupt) return empty.error();
    return corrupt(
        "the backup is truncated, or damaged at its end; copy it again, or use another one");
  }
  ES_TRY(const std::string offset, take(file_bytes - kTrailerBytes, kTrailerOffsetBytes));
  if (read_big_endian(offset) >= file_bytes) return damaged_after(file_bytes - kTrailerBytes);
  return read_big_endian(offset);
}

}  // namespace es::client::backup
