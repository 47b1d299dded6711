#pragma once
// The terminal at standard input.

#include <termios.h>

#include <optional>
#include <string>

#include "services/client/console/console.h"

namespace es::client {

// Changes the terminal mode for the lifetime of this object. Does nothing without a terminal.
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

// Reads a line of at most 16 KiB from standard input. Shows the question only on a terminal. With
// `is_secret`, turns off echo, and returns "" after Ctrl-C.
std::string prompt(const Console& console, std::string_view question, bool is_secret);

}  // namespace es::client
