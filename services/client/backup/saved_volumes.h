#pragma once
// Reads the volumes in a backup, together with what they have in its base.

#include "services/client/backup/backup_reader.h"

namespace es::client::backup {

// Makes the checks of an import that need no disk. Of `base`, which may be null, it reads only the
// indexes. Returns PartEnd::ranges. Errors: kInvalid; kCorrupt; kLimit; those of `data` and `base`.
Result<Ranges> check_volumes(const Part& part, layers::ByteSource& data, BackupReader* base);

// An archive for an import is compressed if its data has shrunk in the backup, because a database would
// otherwise take many times that size on the link to its node.
enum class ArchiveForm : uint8_t { kPlain, kForImport };

// Returns one volume of the part as the tar archive of `volume export`, which must not outlive `file`.
// It first reads and authenticates all of the part, and of its part in the base. Pre: the part has no
// error. Errors: kInvalid; those of `file`.
Result<std::unique_ptr<layers::ByteSource>> open_volume(BackupReader& file,
                                                        const ListedPart& listed,
                                                        const SavedVolume& volume,
                                                        ArchiveForm form = ArchiveForm::kPlain);

}  // namespace es::client::backup
