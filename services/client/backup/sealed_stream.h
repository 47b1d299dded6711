#pragma once
// A sequence of records, encrypted and authenticated with a key from a passphrase
// (docs/formats/backup.md). A reader notices a record that is changed, missing or out of order, and
// an end that comes early or late.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/scrypt.h"
#include "platform/linux/layers/byte_source.h"

namespace es::client::backup {

// 32 MiB, which a board of 512 MB can spare. The passes make up for the 128 MiB that are usual.
constexpr crypto::ScryptCost kKeyCost{15, 4};
// Bounds the memory and the time that a damaged or hostile header can demand.
constexpr crypto::ScryptCost kMaxKeyCost{18, 16};
constexpr size_t kMaxRecordBytes = 128 << 10;

// Writes all the bytes. Errors: kIo.
using Sink = std::function<Status(std::string_view)>;

class SealedWriter {
 public:
  // Derives the key, which takes about a second, and writes the header. Errors (of all): `sink`'s.
  static Result<SealedWriter> open(Sink sink, std::string_view passphrase,
                                   crypto::ScryptCost cost = kKeyCost);

  // Pre: 1 to kMaxRecordBytes bytes.
  Status write(std::string_view record);
  // Call it once, last.
  Status finish() { return seal({}); }

 private:
  SealedWriter(Sink sink, crypto::Aead key, std::string header)
      : sink_(std::move(sink)), key_(std::move(key)), header_(std::move(header)) {}
  Status seal(std::string_view record);

  Sink sink_;
  crypto::Aead key_;
  std::string header_;
  uint64_t record_count_ = 0;
};

class SealedReader {
 public:
  // `source` outlives the reader. Errors: kInvalid if it is not a backup; kUnsupported for a newer
  // format; kCorrupt; those of `source`.
  static Result<SealedReader> open(layers::ByteSource& source, std::string_view passphrase,
                                   crypto::ScryptCost max_cost = kMaxKeyCost);

  // Returns the next record, valid until the next call; an empty one at the proper end, after which
  // it must not be called. Errors: kUnauthorized if the first record does not open; kCorrupt; those
  // of the source.
  Result<std::string_view> read();

 private:
  explicit SealedReader(layers::ByteSource& source) : source_(&source) {}
  // Returns fewer bytes only at the end of the source.
  Result<std::string> take(size_t size_bytes);
  Error truncated() const;

  layers::ByteSource* source_;
  std::string_view unread_;  // of the source's last chunk
  uint64_t offset_ = 0;      // of `unread_`
  std::optional<crypto::Aead> key_;
  std::string header_;
  uint64_t record_count_ = 0;
  std::string record_;
};

}  // namespace es::client::backup
