#pragma once
// BackupReader: the parts of one file of a backup, and their data
// (docs/internals/formats/backup.md).

#include <deque>
#include <memory>

#include "platform/linux/layers/byte_source.h"
#include "services/client/backup/part.h"
#include "services/client/backup/sealed_stream.h"

namespace es::client::backup {

// How much of a file is read when it is opened.
enum class Reading : uint8_t {
  kAll,
  kAsNeeded,  // the list of its parts, and the state
};

// Errors of all functions and sources: kCorrupt; kUnsupported for a part of a newer version; kLimit;
// those of SealedReader. The sources must not outlive the reader.
class BackupReader {
 public:
  // Returns the base, after its verify() or list().
  using OpenBase = std::function<Result<std::shared_ptr<BackupReader>>(const BaseName&)>;

  explicit BackupReader(SealedReader records) : records_(std::move(records)) {}

  // Call one of these two first, and once.
  // Reads and authenticates the whole file, without a seek. Volumes that could not be imported get an
  // error, like incomplete ones. Without `open_base`, it must be a full file. Errors: also those of
  // `open_base`.
  Status verify(const OpenBase& open_base);
  // Reads only the descriptions of the parts, from the end of the file. Each byte that is read later is
  // authenticated then. `open_base` is as for verify().
  Status list(uint64_t file_bytes, const OpenBase& open_base = nullptr);
  // Call this after list() if state() is needed.
  Status read_state();

  const std::string& header() const { return records_.header(); }
  // The first one is the state.
  const std::vector<ListedPart>& parts() const { return parts_; }
  // Returns a snapshot of the tables. Pre: verify() or read_state() has succeeded.
  const std::string& state() const { return state_; }
  // Returns null for a full file.
  BackupReader* base() const { return base_.get(); }

  // Returns the data of a part, with what it has in the base.
  std::unique_ptr<layers::ByteSource> open(const ListedPart& part);
  // Returns some of its data. Pre: the part has no references.
  std::unique_ptr<layers::ByteSource> open(const ListedPart& part, Range range);

 private:
  class PartData;
  class RangeData;

  Status verify_part(std::string_view record, uint64_t& offset, const OpenBase& open_base);
  Status attach_base(const BaseName& name, const OpenBase& open_base);
  // Returns the data of the record, which is valid until the next call.
  Result<std::string_view> read_data(uint64_t offset);

  SealedReader records_;
  std::vector<ListedPart> parts_;
  std::string state_;
  std::shared_ptr<BackupReader> base_;
  uint64_t last_end_offset_ = 0;                        // that verify() has passed
  std::deque<std::pair<uint64_t, std::string>> cache_;  // the latest results of read_data()
};

}  // namespace es::client::backup
