#pragma once
// Which volumes a backup must have as of one instant (docs/internals/design/volumes.md#backups).

#include <vector>

#include "core/model/volume_copy.h"
#include "core/state/tables.h"

namespace es::state {

// Partitions the copies. Those of one node are in one group if a service can write to them, or could
// before it was removed. Unlike the group of a mirror, this includes the volumes of global services. A
// read-only mount joins nothing, or one large library would keep all its readers out of the backup.
// The groups are in the order of their first copies.
std::vector<std::vector<Ref<VolumeCopy>>> backup_groups(const Tables& tables,
                                                        const std::vector<Ref<VolumeCopy>>& copies);

}  // namespace es::state
