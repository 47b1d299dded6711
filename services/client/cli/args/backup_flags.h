#pragma once
// The flags of `backup schedule`, on the command line and in the value of --backup.

#include <optional>

#include "services/client/cli/args/syntax.h"
#include "services/shared/schema/backup.h"

namespace es::client::cli {

// Declares all but the node. `spec` must outlive Syntax::parse().
void declare_backup_spec(Syntax& syntax, BackupSpec& spec);

// Declares --backup. `schedule` has no value without that flag.
void declare_bundled_schedule(Syntax& syntax, std::optional<schema::BundledSchedule>& schedule);

}  // namespace es::client::cli
