#pragma once
// The file edgeswarm.conf: lines KEY = VALUE, empty lines, and comments that begin with '#'. People
// edit it on any system, so it may have a byte order mark and CRLF. Double quotes around a value
// keep the blanks at its ends, and allow ' #' in it.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/cli/command.h"
#include "services/cli/settings/settings.h"

namespace es::cli {

class Syntax;

constexpr const char* kDefaultConfigFile = "/etc/edgeswarm.conf";

struct ConfigFault {
  std::string sentence;  // "line 3: …"
  // A wrong value for one of file_keys() does not: a typing error in the name of a Wi-Fi must not
  // stop the tasks of a board.
  bool stops_daemon = true;
};

// Applies all correct lines, and returns the faults of the others.
std::vector<ConfigFault> take_config(std::string_view text, Settings& to);
// The same for a file. Errors: kNotFound, kIo, kLimit.
Result<std::vector<ConfigFault>> take_config_file(const std::string& path, Settings& to);

// Reads the flags of `edgeswarm daemon`, which override its file. Returns nothing if the daemon can
// start, or an exit code after help or an error.
std::optional<int> read_daemon_flags(Call& call, Settings& to);

// For other commands: declares --config. After parsing, `path` is empty if there is no such file.
void declare_config(Syntax& syntax, std::string& path);

// Uses the socket of the daemon with these settings, unless the user has chosen one.
void follow_run_dir(Call& call, const Settings& settings);

// Turns each line with this key into a comment without its value, durably. Overwrites the bytes in
// place: a new file would leave the old one on the card. Errors: kNotFound, kIo, kLimit.
Status strike_out(const std::string& path, std::string_view key);

}  // namespace es::cli
