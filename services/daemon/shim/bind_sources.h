#pragma once
// Inspects the sources of bind mounts. This can block forever if a file server does not respond.
// That is why the shim does it, and not the daemon.

#include "services/daemon/shim/options.h"
#include "services/daemon/shim/records.h"

namespace es::daemon::shim {

// Checks that each --source exists. In config.json, the daemon has named all mount options that
// depend on the source; this overwrites those that do not apply with spaces. Returns false, with a
// `reason`, if the container must not start. Sets `is_stateful` if a --data-source is a directory
// on a writable mount. Also checks that a --shared-source is on a shared mount, and a --slave-source
// on a shared or slave mount. Creates each --create-source that is missing.
bool prepare_bind_mounts(const Options& options, bool& is_stateful, Reason& reason);

}  // namespace es::daemon::shim
