#include "services/client/backup/scheduled_files.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/wire/codec.h"
#include "services/client/backup/stored_files.h"
#include "services/client/engine/upgrade.h"

namespace es::client::backup {

namespace {

constexpr Duration kScheduledFileTimeout = minutes(2);  // The disk may have to spin up.
constexpr size_t kMaxScheduledFiles = 100'000;          // The node is not trusted.

struct BackupDisk {
  os::FileHandle socket;
  os::MessageSocket node{{socket.get(), kScheduledFileTimeout, nullptr}};
  std::vector<wire::StoredBackup> files = {};
  StoredFiles contents{node};
};

Result<std::shared_ptr<BackupDisk>> open_backup_disk(const std::string& endpoint) {
  ES_TRY(os::FileHandle socket,
         upgrade(EngineClient(endpoint), "/edgeswarm/v1/backup/schedule/stream?read=1", ""));
  const auto disk = std::shared_ptr<BackupDisk>(new BackupDisk{std::move(socket)});
  while (disk->files.size() < kMaxScheduledFiles) {
    ES_TRY(const std::string message, disk->node.receive());
    ES_TRY(const auto part, wire::decode<wire::StoredBackups>(message));
    if (part.files.empty()) return disk;
    disk->files.insert(disk->files.end(), part.files.begin(), part.files.end());
  }
  return corrupt("the node has listed too many backups");
}

// The node must not choose the cost of the key.
Result<std::shared_ptr<BackupReader>> open_on_disk(const std::shared_ptr<BackupDisk>& disk,
                                                   const std::string& name,
                                                   std::string_view passphrase, Reading reading,
                                                   const BackupReader::OpenBase& open_base) {
  const auto stored = std::ranges::find(disk->files, name, &wire::StoredBackup::name);
  if (stored == disk->files.end())
    return not_found("the backup " + one_line(name) +
                     " is neither here nor on the disk of the schedule; see `edgeswarm backup ls`");
  const auto request = [name](uint64_t offset, uint64_t size_bytes) {
    return wire::encode(wire::StoredBackupRead{name, offset, size_bytes});
  };
  // This function also keeps the connection for as long as the file is read.
  const auto read = [disk, file = disk->contents.open(request)](
                        uint64_t offset, size_t size_bytes) { return file(offset, size_bytes); };
  ES_TRY(SealedReader records, SealedReader::open(read, passphrase, kKeyCost));
  auto reader = std::make_shared<BackupReader>(std::move(records));
  ES_CHECK(reading == Reading::kAll ? reader->verify(open_base)
                                    : reader->list(stored->size_bytes, open_base));
  if (reading == Reading::kAsNeeded && open_base) ES_CHECK(reader->read_state());
  return reader;
}

std::string_view last_part_of(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

bool is_scheduled_name(std::string_view path) {
  return last_part_of(path).starts_with("edgeswarm-") && path.ends_with(".backup");
}

Result<std::vector<wire::StoredBackup>> list_scheduled(const std::string& endpoint) {
  ES_TRY(const auto disk, open_backup_disk(endpoint));
  return disk->files;
}

Result<std::shared_ptr<BackupReader>> open_scheduled(const std::string& endpoint,
                                                     const std::string& path,
                                                     std::string_view passphrase, Reading reading) {
  ES_TRY(const auto disk, open_backup_disk(endpoint));
  const auto open_base = [&](const BaseName& base) {
    return open_on_disk(disk, base.file, passphrase, reading, nullptr);
  };
  return open_on_disk(disk, std::string(last_part_of(path)), passphrase, reading, open_base);
}

}  // namespace es::client::backup
