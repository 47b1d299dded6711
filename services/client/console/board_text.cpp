#include "services/client/console/board_text.h"

#include <cstdlib>

#include "services/client/console/document.h"
#include "services/client/console/inspect.h"

namespace es::client {

namespace {

std::string megahertz_at(const Json& board, const char* pointer) {
  return std::to_string(number_at(board, pointer) / 1'000'000);
}

std::string card_text(const Json& board) {
  std::string text = text_at(board, "/Card/Kind");
  if (text.empty()) return text;
  return text + " " + text_at(board, "/Card/Name") + ", " + size_at(board, "/Card/SizeBytes") +
         ", made " + text_at(board, "/Card/Made");
}

std::string wear_text(const Json& board) {
  const int64_t percent = number_at(board, "/Card/WearPercent");
  if (percent == 0) return {};
  return (percent > 100 ? "beyond" : "up to " + std::to_string(percent) + " % of") +
         " its life, spare blocks " + text_at(board, "/Card/SpareBlocks");
}

std::string condition_text(const Json& board, const char* now, const char* since_boot) {
  return flag_at(board, now) ? "now" : flag_at(board, since_boot) ? "since the last boot" : "";
}

}  // namespace

std::string board_lines(const Json& board) {
  if (board.empty()) return {};
  std::string out = "Board:\n";
  const auto add = [&out](const char* name, const std::string& value) {
    if (!value.empty()) out += pretty_line(1, name, value);
  };
  add("Model", text_at(board, "/Model"));
  add("Serial", text_at(board, "/Serial"));
  add("Core", text_at(board, "/Core"));
  if (number_at(board, "/Readings/CPUHz") != 0)
    add("Frequency", megahertz_at(board, "/Readings/CPUHz") + " of " +
                         megahertz_at(board, "/Readings/CPUMaxHz") + " MHz");
  if (constexpr const char* kHeat = "/Readings/TemperatureMillicelsius";
      !value_at(board, kHeat).is_null())
    add("Temperature", celsius_text(number_at(board, kHeat)));
  add("Undervoltage", condition_text(board, "/Readings/Undervoltage", "/HadUndervoltage"));
  add("Throttled", condition_text(board, "/Readings/Throttled", "/WasThrottled"));
  add("Page size", human_memory(static_cast<uint64_t>(number_at(board, "/PageBytes"))));
  add("Watchdog", text_at(board, "/Watchdog"));
  add("Card", card_text(board));
  add("Card wear", wear_text(board));
  if (number_at(board, "/Readings/CardWrittenBytes") != 0)
    add("Written since boot", size_at(board, "/Readings/CardWrittenBytes"));
  return out;
}

}  // namespace es::client
