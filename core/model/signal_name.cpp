#include "core/model/signal_name.h"

#include "core/base/ascii.h"
#include "core/base/text.h"

namespace es {

namespace {

struct Name {
  std::string_view text;
  int number;
};

// signal(7); the same numbers on x86 and ARM.
constexpr Name kNames[] = {{"ABRT", 6},  {"ALRM", 14}, {"BUS", 7},   {"CHLD", 17},   {"CONT", 18},
                           {"FPE", 8},   {"HUP", 1},   {"ILL", 4},   {"INT", 2},     {"IO", 29},
                           {"IOT", 6},   {"KILL", 9},  {"PIPE", 13}, {"POLL", 29},   {"PROF", 27},
                           {"PWR", 30},  {"QUIT", 3},  {"SEGV", 11}, {"STOP", 19},   {"SYS", 31},
                           {"TERM", 15}, {"TRAP", 5},  {"TSTP", 20}, {"TTIN", 21},   {"TTOU", 22},
                           {"URG", 23},  {"USR1", 10}, {"USR2", 12}, {"VTALRM", 26}, {"WINCH", 28},
                           {"XCPU", 24}, {"XFSZ", 25}};

constexpr int kTerm = 15;
constexpr int kMaxSignal = 64;
constexpr int kMinRealTime = 34;  // as programs see it: the C library reserves the first two

std::optional<int> parse_number(std::string_view text, int base) {
  const int number = whole_number<int>(text).value_or(-1);
  if (number < 0 || number > kMaxSignal - base || number + base < 1) return std::nullopt;
  return number + base;
}

}  // namespace

std::optional<int> signal_number(std::string_view name) {
  if (name.empty()) return kTerm;
  if (const auto number = parse_number(name, 0)) return number;
  if (equal_ignoring_case(name.substr(0, 3), "SIG")) name.remove_prefix(3);
  for (const Name& one : kNames) {
    if (equal_ignoring_case(one.text, name)) return one.number;
  }
  constexpr std::string_view kRealTime = "RTMIN";
  if (!equal_ignoring_case(name.substr(0, kRealTime.size()), kRealTime)) return std::nullopt;
  name.remove_prefix(kRealTime.size());
  if (name.empty()) return kMinRealTime;
  if (name.starts_with('+')) return parse_number(name.substr(1), kMinRealTime);
  return std::nullopt;
}

}  // namespace es
