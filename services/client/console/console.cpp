#include "services/client/console/console.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "platform/linux/os/wall_clock.h"

namespace es::client {

namespace {

void measure_terminal(Console& console) {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return;
  if (size.ws_col > 0) console.columns = size.ws_col;
  if (size.ws_row > 0) console.rows = size.ws_row;
}

// Exits if the reader is gone, for example in `edgeswarm service ls | head -1`.
void write_all(FILE* file, std::string_view text) {
  if (std::fwrite(text.data(), 1, text.size(), file) != text.size() || std::fflush(file) != 0)
    std::_Exit(1);
}

// The colour ends before the last line break, so that it cannot reach the shell's prompt.
std::string in_colour(std::string_view colour, std::string_view text) {
  const size_t end = text.find_last_not_of('\n') + 1;
  if (end == 0) return std::string(text);
  return std::string(colour).append(text.substr(0, end)).append("\x1b[0m").append(text.substr(end));
}

}  // namespace

void Console::error(std::string_view text) const {
  err(colours_err ? in_colour("\x1b[31m", text) : text);
}

void Console::warn(std::string_view text) const {
  err(colours_err ? in_colour("\x1b[33m", text) : text);
}

bool wants_colour(bool is_terminal, const char* no_color, const char* term) {
  return is_terminal && (no_color == nullptr || *no_color == '\0') &&
         (term == nullptr || std::string_view(term) != "dumb");
}

Console system_console() {
  Console console;
  console.out = [](std::string_view text) { write_all(stdout, text); };
  console.err = [](std::string_view text) { write_all(stderr, text); };
  console.now = os::wall_now;
  console.is_terminal = ::isatty(STDOUT_FILENO) == 1;
  if (console.is_terminal) measure_terminal(console);
  console.colours_err =
      wants_colour(::isatty(STDERR_FILENO) == 1, std::getenv("NO_COLOR"), std::getenv("TERM"));
  return console;
}

}  // namespace es::client
