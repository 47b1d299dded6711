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
};

// Returns the console for standard output and standard error. A failed write exits the process.
Console system_console();

}  // namespace es::client
