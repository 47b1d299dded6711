#include "services/client/backup/sealed_stream.h"

#include <algorithm>

#include "core/base/assert.h"
#include "platform/linux/crypto/random.h"

namespace es::client::backup {

namespace {

constexpr std::string_view kBackupMagic = "edgeswarm backup ";
constexpr std::string_view kBackupVersion = "1\n";
constexpr size_t kCostOffset = kBackupMagic.size() + kBackupVersion.size();
constexpr size_t kSaltOffset = kCostOffset + 2;
constexpr size_t kBackupSaltBytes = 32;
constexpr size_t kRecordLengthBytes = 4;

std::string big_endian_bytes(uint64_t value, size_t size_bytes) {
  std::string bytes(size_bytes, '\0');
  for (; size_bytes > 0; value >>= 8) bytes[--size_bytes] = static_cast<char>(value);
  return bytes;
}

crypto::Aead derive_key(std::string_view passphrase, std::string_view header,
                        crypto::ScryptCost cost) {
  constexpr auto kCipher = crypto::Cipher::kChaCha20Poly1305;
  const crypto::Secret key =
      crypto::scrypt(passphrase, header.substr(kSaltOffset), cost, crypto::key_size(kCipher));
  return crypto::Aead::make(kCipher, key.view()).value();
}

}  // namespace

Result<SealedWriter> SealedWriter::open(Sink sink, std::string_view passphrase,
                                        crypto::ScryptCost cost) {
  std::string header = std::string(kBackupMagic) + std::string(kBackupVersion);
  header += {static_cast<char>(cost.log2_n), static_cast<char>(cost.passes)};
  header += crypto::random_bytes(kBackupSaltBytes);
  ES_CHECK(sink(header));
  return SealedWriter(std::move(sink), derive_key(passphrase, header, cost), header);
}

Status SealedWriter::write(std::string_view record) {
  ES_ASSERT(!record.empty() && record.size() <= kMaxRecordBytes);
  return seal(record);
}

// The salt is random, so no other file has this key, and a counter is a safe nonce.
Status SealedWriter::seal(std::string_view record) {
  crypto::Nonce nonce;
  std::ranges::copy(big_endian_bytes(record_count_++, nonce.size()), nonce.begin());
  std::string sealed = key_.seal_with(nonce, record, header_);
  sealed.replace(0, nonce.size(), big_endian_bytes(record.size(), kRecordLengthBytes));
  return sink_(sealed);
}

Result<std::string> SealedReader::take(size_t size_bytes) {
  std::string bytes;
  while (bytes.size() < size_bytes) {
    if (unread_.empty()) {
      ES_TRY(unread_, source_->next());
      if (unread_.empty()) break;
    }
    const std::string_view part = unread_.substr(0, size_bytes - bytes.size());
    bytes += part;
    unread_.remove_prefix(part.size());
    offset_ += part.size();
  }
  return bytes;
}

Error SealedReader::truncated() const {
  return corrupt("the backup is truncated after " + std::to_string(offset_) +
                 " bytes; copy it again, or use another one");
}

Result<SealedReader> SealedReader::open(layers::ByteSource& source, std::string_view passphrase,
                                        crypto::ScryptCost max_cost) {
  SealedReader reader(source);
  ES_TRY(reader.header_, reader.take(kSaltOffset + kBackupSaltBytes));
  const std::string_view header = reader.header_;
  if (!header.starts_with(kBackupMagic)) return invalid("this is not a backup of edgeswarm");
  if (header.size() < kSaltOffset + kBackupSaltBytes) return reader.truncated();
  if (!header.substr(kBackupMagic.size()).starts_with(kBackupVersion))
    return unsupported("the backup has a newer format; use a newer edgeswarm");
  const crypto::ScryptCost cost{static_cast<uint8_t>(header[kCostOffset]),
                                static_cast<uint8_t>(header[kCostOffset + 1])};
  if (cost.log2_n == 0 || cost.log2_n > max_cost.log2_n || cost.passes == 0 ||
      cost.passes > max_cost.passes)
    return corrupt("the header of the backup is damaged; use another copy");
  reader.key_ = derive_key(passphrase, header, cost);
  return reader;
}

Result<std::string_view> SealedReader::read() {
  const auto damaged = [start = offset_] {
    return corrupt("the backup is damaged after byte " + std::to_string(start) +
                   "; use another copy");
  };
  ES_TRY(const std::string length, take(kRecordLengthBytes));
  if (length.size() < kRecordLengthBytes) return truncated();
  size_t size_bytes = 0;
  for (const char byte : length) size_bytes = size_bytes << 8 | static_cast<uint8_t>(byte);
  if (size_bytes > kMaxRecordBytes) return damaged();
  ES_TRY(const std::string sealed, take(size_bytes + crypto::kTagSize));
  if (sealed.size() < size_bytes + crypto::kTagSize) return truncated();

  auto opened = key_->open(big_endian_bytes(record_count_, crypto::kNonceSize) + sealed, header_);
  if (!opened.ok() && record_count_ == 0) {
    return Error{Errc::kUnauthorized,
                 "wrong passphrase or key file, or the start of the backup is damaged"};
  }
  if (!opened.ok()) return damaged();
  ++record_count_;
  record_ = std::move(opened).value();
  if (!record_.empty()) return std::string_view(record_);
  ES_TRY(const std::string rest, take(1));
  if (!rest.empty()) return corrupt("the backup has data after its end; use another copy");
  return std::string_view();
}

}  // namespace es::client::backup
