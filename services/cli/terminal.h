#pragma once
// The terminal at standard input.

#include <termios.h>

#include <optional>
#include <string>

#include "services/cli/console.h"

namespace es::cli {

// Changes the mode of the terminal while it exists. Does nothing if there is none.
class TerminalMode {
 public:
  enum class Kind { kRaw, kHidden };

  explicit TerminalMode(Kind kind);
  ~TerminalMode();
  TerminalMode(const TerminalMode&) = delete;
  TerminalMode& operator=(const TerminalMode&) = delete;

 private:
  std::optional<termios> before_;
};

// Reads a line of at most 16 KiB. Shows the question only on a terminal.
std::string prompt(const Console& console, std::string_view question, bool is_secret);

}  // namespace es::cli
