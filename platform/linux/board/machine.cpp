#include "platform/linux/board/machine.h"

#include <sys/personality.h>
#include <sys/utsname.h>

#include <charconv>

#include "core/base/text.h"
#include "core/model/limits.h"
#include "platform/linux/os/file.h"

namespace es::board {

namespace {

// find() tries the device numbers below this. They may have gaps, so it cannot stop earlier.
constexpr int kMaxDevicesOfClass = 32;

// On arm64, the kernel refuses this personality unless the processor has AArch32. A personality
// belongs to the calling thread.
bool accepts_32_bit_personality() {
  const int before = personality(PER_LINUX32);
  if (before != -1) personality(static_cast<unsigned>(before));
  return before != -1;
}

}  // namespace

Machine Machine::here() {
  utsname names{};
  uname(&names);
  Machine machine{"", names.machine};
  machine.has_32_bit_mode = accepts_32_bit_personality();
  return machine;
}

bool Machine::has(const std::string& path) const { return os::exists(root + path); }

std::string Machine::text(const std::string& path) const {
  std::string all = os::read_small_file(root + path).value_or("");
  std::erase(all, '\0');
  return std::string(trimmed(all));
}

std::optional<int64_t> Machine::number(const std::string& path, int base) const {
  return first_number(text(path), base);
}

std::string Machine::find(const std::string& prefix, const char* file,
                          std::string_view wanted) const {
  for (int index = 0; index < kMaxDevicesOfClass; ++index) {
    std::string directory = prefix + std::to_string(index) + "/";
    if (text(directory + file) == wanted) return directory;
  }
  return {};
}

std::optional<int64_t> first_number(std::string_view text, int base) {
  if (base == 16 && text.starts_with("0x")) text.remove_prefix(2);
  int64_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return read.ec == std::errc() ? std::optional(number) : std::nullopt;
}

std::string_view value_of(std::string_view text, std::string_view key) {
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const size_t end = line.find_first_of(":=");
    if (end != line.npos && trimmed(line.substr(0, end)) == key)
      return trimmed(line.substr(end + 1));
  }
  return {};
}

std::string sanitize_text(std::string_view text) {
  std::string word(trimmed(text).substr(0, kMaxWordBytes));
  std::erase_if(word, [](unsigned char c) { return c < ' ' || c > '~'; });
  return word;
}

}  // namespace es::board
