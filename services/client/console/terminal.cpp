#include "services/client/console/terminal.h"

#include <unistd.h>

namespace es::client {

TerminalMode::TerminalMode(Kind kind) {
  termios mode{};
  if (tcgetattr(STDIN_FILENO, &mode) != 0) return;
  before_ = mode;
  // Ctrl-C ends the line instead of this process, which could not restore the mode.
  mode.c_lflag = (mode.c_lflag & ~tcflag_t{ECHO | ISIG}) | ECHONL;
  mode.c_cc[VEOL] = mode.c_cc[VINTR];
  if (kind == Kind::kRaw) cfmakeraw(&mode);
  tcsetattr(STDIN_FILENO, TCSANOW, &mode);
}

TerminalMode::~TerminalMode() {
  if (before_) tcsetattr(STDIN_FILENO, TCSADRAIN, &*before_);
}

std::string prompt(const Console& console, std::string_view question, bool is_secret) {
  constexpr char kControlC = 3;
  std::optional<TerminalMode> hidden;
  if (is_secret) hidden.emplace(TerminalMode::Kind::kHidden);
  if (isatty(STDIN_FILENO) == 1) console.err(question);
  std::string line;
  for (char c = 0; line.size() < 16 << 10 && read(STDIN_FILENO, &c, 1) == 1 && c != '\n';
       line += c) {
    if (c == kControlC) return {};
  }
  return line;
}

}  // namespace es::client
