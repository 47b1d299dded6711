#pragma once
// A sequence of records, encrypted and authenticated with a key from a passphrase
// (docs/internals/formats/backup.md). A reader notices a record that is changed, missing or out of
// order, and an end that comes early or late.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/scrypt.h"
#include "platform/linux/layers/checksum.h"

namespace es::client::backup {

// The first bytes of a backup of any version.
constexpr std::string_view kBackupMagic = "edgeswarm backup ";
// 32 MiB, which a board of 512 MB can spare. The passes make up for the 128 MiB that are usual.
constexpr crypto::ScryptCost kKeyCost{15, 4};
// Bounds the memory and the time that a damaged or hostile header can demand.
constexpr crypto::ScryptCost kMaxKeyCost{18, 16};
constexpr size_t kMaxRecordBytes = 128 << 10;
constexpr size_t kRecordLengthBytes = 4;
// A record takes this much more in the file.
constexpr size_t kRecordOverheadBytes = kRecordLengthBytes + crypto::kTagSize;

// Writes all the bytes. Errors: kIo.
using Sink = std::function<Status(std::string_view)>;
// Returns the bytes of a file at an offset; fewer only at its end.
using ReadAt = std::function<Result<std::string>(uint64_t offset, size_t size_bytes)>;

// The key of the file with this header.
struct FileKey {
  std::string header;
  std::shared_ptr<const crypto::Aead> key;
};

class SealedWriter {
 public:
  // Derives the key, which takes about a second, and writes the header. Errors (of all): `sink`'s.
  static Result<SealedWriter> open(Sink sink, std::string_view passphrase,
                                   crypto::ScryptCost cost = kKeyCost);

  // Pre: 1 to kMaxRecordBytes bytes.
  Status write(std::string_view record);
  // Call it once, last.
  Status finish();
  // Returns the offset of the next record.
  uint64_t offset() const { return offset_; }
  const std::string& header() const { return header_; }
  FileKey key() const { return {header_, key_}; }

 private:
  SealedWriter(Sink sink, std::shared_ptr<const crypto::Aead> key, std::string header)
      : sink_(std::move(sink)), key_(std::move(key)), header_(std::move(header)) {}
  Status seal(std::string_view record);
  Status put(std::string_view bytes);

  Sink sink_;
  std::shared_ptr<const crypto::Aead> key_;
  std::string header_;
  uint64_t offset_ = 0;
  uint64_t last_record_offset_ = 0;
  layers::Checksum checksum_;
};

// A caller that reads the records in their order causes no seek, so the file can be a pipe. Errors of
// all functions: kCorrupt; those of the file.
class SealedReader {
 public:
  // Errors: also kInvalid if it is not a backup; kUnsupported for another version of the format. `known`
  // saves the derivation of the key if it is that of this file.
  static Result<SealedReader> open(ReadAt file, std::string_view passphrase,
                                   crypto::ScryptCost max_cost = kMaxKeyCost,
                                   const FileKey& known = {});

  // The header has a random salt, so it identifies the file. The first record follows it.
  const std::string& header() const { return header_; }

  // Returns the record at `offset`, and advances that to the next one. An empty record is the proper
  // end. Errors: also kUnauthorized if the first record does not open.
  Result<std::string> read(uint64_t& offset);
  // Checks the rest of the file. Pre: all records were read in their order.
  Status check_trailer(uint64_t last_record_offset);
  // Returns the offset of the last record that is not empty, as the trailer has it.
  Result<uint64_t> find_last_record(uint64_t file_bytes);

 private:
  explicit SealedReader(ReadAt file) : file_(std::move(file)) {}
  Result<std::string> take(uint64_t offset, size_t size_bytes);

  ReadAt file_;
  std::shared_ptr<const crypto::Aead> key_;
  std::string header_;
  layers::Checksum checksum_;  // of the first `checked_bytes_`
  uint64_t checked_bytes_ = 0;
};

}  // namespace es::client::backup
