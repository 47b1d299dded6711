#pragma once
// Does what a stream of an upgrade asks of this node, up to the restart. The node trusts only its
// own bundle keys: a manager decides when a program is installed, but not which may be.

#include <string>

#include "core/model/upgrade.h"
#include "services/bundle/transfer.h"
#include "services/config/settings.h"

namespace es::daemon {

struct ReceivedUpgrade {
  UpgradeReport report;
  bool is_staged = false;  // a program waits for its trial
};

// Blocks. An order with the ID 0 only stores the bundle. Any other has its outcome in the report,
// unless it is worth repeating. Errors: kUnavailable; for the ID 0, also why the bundle is refused.
Result<ReceivedUpgrade> receive_upgrade(const config::Settings& settings, const Platform& platform,
                                        const UpgradeOrder& order, const bundle::Transfer& transfer,
                                        const os::Cancellation& cancellation);

}  // namespace es::daemon
