#pragma once
// Console: the output of a command, and what it needs to know about the terminal. Tests replace it
// with strings.

#include <functional>
#include <string>
#include <string_view>

#include "core/base/time.h"

namespace es::client {

constexpr int kDefaultColumns = 80;
constexpr int kDefaultRows = 24;

struct Console {
  std::function<void(std::string_view)> out;
  std::function<void(std::string_view)> err;
  std::function<WallTime()> now;
  bool is_terminal = false;       // whether `out` is a terminal
  int columns = kDefaultColumns;  // if out is a terminal
  int rows = kDefaultRows;
  bool colours_err = false;  // see wants_colour()

  // Both write `text` to `err`. If that has colours, an error is red and a warning is yellow. Output
  // of a container goes to `err` directly.
  void error(std::string_view text) const;
  void warn(std::string_view text) const;
};

// Whether a stream gets colours. `no_color` and `term` are the values of $NO_COLOR
// (https://no-color.org) and $TERM; null if they are not set.
bool wants_colour(bool is_terminal, const char* no_color, const char* term);

// Returns the console for standard output and standard error. A failed write exits the process.
Console system_console();

}  // namespace es::client
