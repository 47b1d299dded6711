#pragma once
// What the services say about a copy of data: whether one of them needs it, and whether backups take it
// (docs/internals/design/volumes.md#bindings).

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/volume_copy.h"
#include "core/state/draft.h"

namespace es::state {

// Finds the service that names a volume. Such a volume is in use, also without a task.
class VolumeNames {
 public:
  explicit VolumeNames(const Draft& draft);

  // Returns an empty text if there is none. Pre: `draft` has the same services as at the construction.
  std::string service_of(const Draft& draft, const VolumeCopy& copy) const;
  // The same for a volume that may have no row yet.
  std::string service_of(const Draft& draft, const std::string& name) const;

 private:
  Labels services_;  // by the source of a mount
};

// Returns what a user has chosen with kBackupLabel. If labels disagree, the data is saved.
std::optional<bool> backup_choice(const Draft& draft, const VolumeCopy& copy);

// Returns why no backup has the copy, as in "it is a cache"; empty if backups take it.
std::string why_not_saved(const Draft& draft, const VolumeCopy& copy);

// Returns true if the last scheduled backup that has succeeded has the copy. A volume that has moved
// since is a new copy, and counts only after the next backup.
bool is_in_last_backup(const Draft& draft, const VolumeCopy& copy);

// Returns the copies of the volumes that the stack has made, and their old copies. It leaves out a volume
// that the stack names as external, or that a service of another stack names.
std::vector<Ref<VolumeCopy>> own_copies_of_stack(const Draft& draft, const std::string& stack);

// Returns the ID of the last removed service with this name whose anonymous volumes have data. Their
// names begin with that ID, so a new service that takes it finds them as it finds named ones.
std::optional<ServiceId> former_owner_of_data(const Draft& draft, const std::string& service);

}  // namespace es::state
