#pragma once
// BackupWriter: writes the parts of a backup as a stream (docs/internals/formats/backup.md).

#include "services/client/backup/part.h"
#include "services/client/backup/sealed_stream.h"

namespace es::client::backup {

// The errors of all functions are those of the sink, and are final.
class BackupWriter {
 public:
  // With a `base`, the file is a differential one.
  explicit BackupWriter(SealedWriter records, std::optional<BaseName> base = {})
      : records_(std::move(records)), base_(std::move(base)) {}

  // Pre: no part is open, and the first one is the state. Errors: also kLimit.
  Status begin_part(Part part);
  Status write(std::string_view data);
  // Pre: the part has images, and the file has a base.
  Status write_reference(const BaseReference& reference);
  // The writer fills in the size and the offsets.
  Status end_part(PartEnd end = {});
  // For data of which nothing could be read.
  Status add_failed_part(const Part& part, const std::string& error);
  Status finish() { return records_.finish(); }

  const std::vector<ListedPart>& parts() const { return parts_; }

 private:
  Status flush();

  SealedWriter records_;
  std::optional<BaseName> base_;
  std::string data_record_;  // not full yet
  std::vector<ListedPart> parts_;
  uint64_t last_end_offset_ = 0;
};

}  // namespace es::client::backup
