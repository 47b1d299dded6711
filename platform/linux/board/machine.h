#pragma once
// Machine: the files in which Linux describes the hardware. Tests use those of other machines.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es::board {

struct Machine {
  std::string root;                      // the directory that has proc and sys; empty: this machine
  std::string name;                      // from uname(2): "aarch64"
  int pointer_bits = sizeof(void*) * 8;  // of this program
  bool has_32_bit_mode = false;          // the processor has one; some newer ARM cores do not

  static Machine here();

  bool has(const std::string& path) const;
  // Returns the file's text, trimmed and without the zero bytes that firmware often adds. Empty if
  // it is missing.
  std::string text(const std::string& path) const;
  std::optional<int64_t> number(const std::string& path, int base = 10) const;
  // Finds a device of a class, such as "/sys/class/hwmon/hwmon", whose `file` has this text.
  // Returns its directory with a final slash, or "".
  std::string find(const std::string& prefix, const char* file, std::string_view wanted) const;
};

// The number at the start of the text; in base 16, "0x" is optional.
std::optional<int64_t> first_number(std::string_view text, int base = 10);

// The value in the first line "KEY : VALUE" or "KEY=VALUE" that has this key; "" if there is none.
std::string_view value_of(std::string_view text, std::string_view key);

// Makes a text of the firmware fit for a node's description: at most kMaxWordBytes, and only
// printable ASCII.
std::string sanitize_text(std::string_view text);

}  // namespace es::board
