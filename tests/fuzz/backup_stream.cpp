// The messages of a scheduled backup, and the names of the files that a node lists in them.

#include "core/wire/backup_stream.h"

#include "core/model/backup_files.h"
#include "core/wire/codec.h"
#include "tests/fuzz/input.h"

namespace {

using namespace es;

template <class T>
void decode(std::string_view bytes) {
  const auto value = wire::decode<T>(bytes);
  if (!value.ok()) return;
  const std::string encoded = wire::encode(*value);
  ES_ASSERT(wire::encode(wire::decode<T>(encoded).value()) == encoded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes = fuzz::Input(data, size).view();
  decode<wire::BackupDestination>(bytes);
  decode<wire::StoredBackups>(bytes);
  decode<wire::StoredBackupRead>(bytes);
  decode<wire::BackupOffer>(bytes);
  decode<wire::BackupRequest>(bytes);
  decode<wire::BackupOrder>(bytes);
  const std::optional<BackupFile> file = BackupFile::parse(bytes);
  ES_ASSERT(!file || (file->number != 0 && file->name() == bytes));
  return 0;
}
