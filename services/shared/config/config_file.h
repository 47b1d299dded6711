#pragma once
// The file edgeswarm.conf: lines KEY = VALUE, empty lines, and comments that begin with '#'. It may
// be edited on any system, so it may have a byte order mark and CRLF. Double quotes around a value
// keep the blanks at its ends, and allow ' #' in it.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/shared/config/settings.h"

namespace es::config {

constexpr const char* kDefaultConfigFile = "/etc/edgeswarm.conf";

struct ConfigError {
  // What a wrong line stops. Most stop nothing, because only a running board can get the version
  // that knows them (docs/internals/design/boards.md#settings).
  enum class Stops { kNothing, kChannels, kDaemon };

  std::string message;            // "line 3: …"
  std::string summary = message;  // for other nodes; it never quotes a value
  Stops stops = Stops::kNothing;
  // The line may be meant for these, so a board keeps those that it has.
  bool concerns_wifi = false;
  bool concerns_ssh_keys = false;
};

// Applies all valid lines of `text` to `to`, and returns the errors in the others. A wrong line that
// may be meant to restrict access gives its setting the strictest value. A line with curly quotes or
// with bytes that are no UTF-8 is an error, but is applied, because a board may work with it.
std::vector<ConfigError> apply_config(std::string_view text, Settings& to);
// Reads the file at `path`, applies its valid lines to `to`, and returns the errors in the others.
// Errors: kNotFound, kIo, kLimit.
Result<std::vector<ConfigError>> apply_config_file(const std::string& path, Settings& to);

// Returns an error if the file at `path`, or the one that it links to, has a twin with ".txt".
std::optional<ConfigError> find_misnamed_copy(const std::string& path);

// Turns each line with this key into a comment without its value, durably. Overwrites the bytes in
// place: a new file would leave the old one on the card. Errors: kNotFound, kIo, kLimit.
Status erase_setting(const std::string& path, std::string_view key);
// Completes an erase_setting() of this key that a power cut has interrupted, and otherwise writes
// nothing. Errors: the same.
Status resume_erasing(const std::string& path, std::string_view key);

}  // namespace es::config
