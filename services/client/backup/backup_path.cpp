#include "services/client/backup/backup_path.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/printable.h"
#include "core/state/tables.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::client::backup {

namespace {

Result<std::shared_ptr<BackupReader>> open_reader(os::FileHandle handle,
                                                  std::string_view passphrase) {
  const auto read = [file = std::make_shared<os::FileHandle>(std::move(handle)),
                     position = uint64_t{0}](uint64_t offset,
                                             size_t size_bytes) mutable -> Result<std::string> {
    if (std::exchange(position, UINT64_MAX) != offset &&
        lseek(file->get(), static_cast<off_t>(offset), SEEK_SET) < 0)
      return os::os_error("cannot read the backup");
    ES_TRY(std::string bytes, os::read_rest(file->get(), "the backup", size_bytes));
    position = offset + bytes.size();
    return bytes;
  };
  ES_TRY(SealedReader records, SealedReader::open(read, passphrase));
  return std::make_shared<BackupReader>(std::move(records));
}

Result<std::shared_ptr<BackupReader>> open_backup_file(os::FileHandle handle,
                                                       std::string_view passphrase, Reading reading,
                                                       const BackupReader::OpenBase& open_base) {
  struct stat info{};
  if (fstat(handle.get(), &info) != 0) return os::os_error("cannot read the backup");
  ES_TRY(const std::shared_ptr<BackupReader> reader, open_reader(std::move(handle), passphrase));
  // A device, such as a tape or a raw disk, does not tell where the backup ends.
  if (reading == Reading::kAll || !S_ISREG(info.st_mode)) {
    ES_CHECK(reader->verify(open_base));
  } else {
    ES_CHECK(reader->list(static_cast<uint64_t>(info.st_size), open_base));
    if (open_base) ES_CHECK(reader->read_state());
  }
  return reader;
}

Result<state::Tables> read_tables(const std::string& path, std::string_view passphrase) {
  ES_TRY(os::FileHandle file, os::open_file(path, O_RDONLY));
  ES_TRY(const auto reader,
         open_backup_file(std::move(file), passphrase, Reading::kAsNeeded, nullptr));
  ES_CHECK(reader->read_state());
  state::Tables tables;
  ES_CHECK(tables.restore(reader->state()));
  return tables;
}

}  // namespace

std::string cluster_of_backup(const std::string& path, std::string_view passphrase) {
  const Result<state::Tables> tables = read_tables(path, passphrase);
  return tables.ok() && tables->cluster() ? tables->cluster()->id.to_string() : "";
}

Result<std::shared_ptr<BackupReader>> open_with_base(os::FileHandle file, const std::string& path,
                                                     std::string_view passphrase, Reading reading) {
  const auto open_base = [&](const BaseName& name) -> Result<std::shared_ptr<BackupReader>> {
    const std::string subject = "this backup needs its base " + one_line(name.file);
    auto handle = os::open_file(path.substr(0, path.rfind('/') + 1) + name.file, O_RDONLY);
    if (!handle.ok() && handle.error().code == Errc::kNotFound)
      return not_found(subject + ", which is missing; put it " +
                       (path == "-" ? "into the working directory" : "into the same directory"));
    auto base = handle.ok() ? open_backup_file(std::move(*handle), passphrase, reading, nullptr)
                            : handle.error();
    if (!base.ok()) return prefixed(subject + ", which cannot be read: ", base.error());
    return base;
  };
  return open_backup_file(std::move(file), passphrase, reading, open_base);
}

}  // namespace es::client::backup
