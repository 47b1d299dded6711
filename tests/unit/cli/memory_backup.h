#pragma once
// Backups in strings, with the cheapest key, for tests and the fuzzer.

#include "services/client/backup/backup_reader.h"
#include "services/client/backup/backup_writer.h"

namespace es::client::backup {

using SharedBackup = std::shared_ptr<BackupReader>;

inline SealedWriter writer_into(std::string& file) {
  const auto append = [&file](std::string_view bytes) {
    file += bytes;
    return Status();
  };
  return SealedWriter::open(append, "passphrase", {1, 1}).value();
}

// Returns a writer that has written an empty state. `base` is null for a full file.
inline BackupWriter begin_backup(std::string& file, const SharedBackup& base) {
  BackupWriter out(writer_into(file),
                   base ? std::optional(BaseName{"full.backup", base->header()}) : std::nullopt);
  ES_ASSERT(out.begin_part({}).ok() && out.end_part().ok());
  return out;
}

inline Result<SharedBackup> opened(std::string file, std::string_view passphrase = "passphrase") {
  const auto read = [file = std::move(file)](uint64_t offset, size_t size_bytes) {
    return file.substr(static_cast<size_t>(std::min<uint64_t>(offset, file.size())), size_bytes);
  };
  ES_TRY(auto records, SealedReader::open(read, passphrase, {1, 1}));
  return std::make_shared<BackupReader>(std::move(records));
}

inline Result<SharedBackup> verified(std::string file, const SharedBackup& base = nullptr) {
  ES_TRY(SharedBackup reader, opened(std::move(file)));
  const BackupReader::OpenBase open_base = [&](const BaseName&) { return base; };
  ES_CHECK(reader->verify(base ? open_base : nullptr));
  return reader;
}

}  // namespace es::client::backup
