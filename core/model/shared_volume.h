#pragma once
// Which volumes keep the tasks that share them on one node, with Compose's defaults.

#include "core/model/mount.h"
#include "core/model/volume.h"

namespace es {

// Returns true if tasks on two nodes would miss each other's files in the volume of this mount. A tmpfs
// counts, although it binds no task. Pre: mount.is_volume().
inline bool gathers_tasks(const Mount& mount) {
  Volume volume{mount.source, mount.volume.labels, mount.volume.driver.options};
  if (volume.is_tmpfs()) volume.options.clear();
  return is_bindable(volume);
}

}  // namespace es
