#pragma once
// The flags that set or select the settings of a node.

#include <optional>
#include <string>

#include "services/client/cli/args/syntax.h"
#include "services/shared/config/settings.h"

namespace es::client::cli {

// Reads the flags of `edgeswarm daemon`, which override its file. Returns nothing if the daemon can
// start, or an exit code after help or an error.
std::optional<int> read_daemon_flags(Call& call, config::Settings& to);

// Declares --config for commands other than `daemon`. After parsing, `path` is empty if the flag
// was not used and config::kDefaultConfigFile does not exist.
void declare_config(Syntax& syntax, std::string& path);

// Returns the settings of the file at `path`, or the defaults if that is empty. Invalid lines cause
// only a warning, because a bundle may contain the version that knows their keys. Errors: those of
// the file.
Result<config::Settings> read_settings_leniently(const Console& console, const std::string& path);

}  // namespace es::client::cli
