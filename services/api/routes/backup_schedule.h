#pragma once
// The part of the overview about scheduled backups.

#include <optional>

#include "services/api/backends.h"
#include "services/schema/backup.h"

namespace es::api {

// Returns nothing if there is no schedule.
std::optional<schema::BackupOverview> backup_overview(const state::Tables& tables, WallTime now);

}  // namespace es::api
