#pragma once
// Describes a backup to the user.

#include <string>

#include "core/state/draft.h"
#include "core/state/tables.h"
#include "services/client/backup/backup_reader.h"
#include "services/client/console/console.h"

namespace es::client::backup {

// The result has a cluster. Errors: kCorrupt; kUnsupported for the state of a newer version.
Result<state::Tables> tables_of(const BackupReader& file);

// The output of `backup inspect`. It contains no secret.
std::string summary_text(const Console& console, const BackupReader& file,
                         const state::Tables& tables);

// One sentence about a part that is not sound.
std::string incomplete_text(const ListedPart& listed);

// Returns true if a user should learn that a backup lacks the copy.
bool is_worth_listing(const state::Draft& draft, const VolumeCopy& copy);
// One sentence about a copy that a backup leaves out on purpose.
std::string omitted_text(const state::Tables& tables, const VolumeCopy& copy,
                         const std::string& why);
// One such sentence for each of state::omitted_mounts().
std::vector<std::string> omitted_mount_texts(const state::Tables& tables);

// Makes untrusted text printable, and wraps it if there is a terminal. Ends with a line feed.
std::string paragraph(const Console& console, const std::string& text);

}  // namespace es::client::backup
