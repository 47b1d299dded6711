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

}  // namespace

Console system_console() {
  Console console;
  console.out = [](std::string_view text) { write_all(stdout, text); };
  console.err = [](std::string_view text) { write_all(stderr, text); };
  console.now = os::wall_now;
  console.is_terminal = ::isatty(STDOUT_FILENO) == 1;
  if (console.is_terminal) measure_terminal(console);
  return console;
}

}  // namespace es::client
