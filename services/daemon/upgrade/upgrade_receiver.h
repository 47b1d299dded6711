#pragma once
// Does what a stream of an upgrade asks of this node, up to the restart. The node trusts only its
// own bundle keys: a manager decides when a program or a system is installed, but not which may be.

#include <string>

#include "core/model/upgrade.h"
#include "services/bundle/transfer.h"
#include "services/config/settings.h"

namespace es::daemon {

struct ReceivingNode {
  Platform platform;
  bool is_manager = false;
  bool has_autolock = false;
};

// What waits for its trial.
enum class Staged { kNothing, kProgram, kSystem };

struct ReceivedUpgrade {
  UpgradeReport report;
  Staged staged = Staged::kNothing;
};

// Blocks. An order with the ID 0 only stores the bundle. Any other has its outcome in the report,
// unless it is worth repeating. If it changes both program and system, this stages the program, and
// the node gets the order again after that trial. Errors: kUnavailable; for the ID 0, also why the
// bundle is refused.
Result<ReceivedUpgrade> receive_upgrade(const config::Settings& settings, const ReceivingNode& node,
                                        const UpgradeOrder& order, const bundle::Transfer& transfer,
                                        const os::Cancellation& cancellation);

}  // namespace es::daemon
