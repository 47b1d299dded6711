#pragma once
// What a node knows about its hardware. The description is in the log, so it has only values that
// change a few times between two boots at most. Readings change all the time, and stay on the node.

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/model/disk_fault.h"

namespace es {

// The spare blocks of an eMMC (JESD84-B51, PRE_EOL_INFO). SD cards have no such register.
enum class SpareBlocks : uint8_t { kUnknown = 0, kNormal = 1, kLow = 2, kUrgent = 3 };
constexpr auto enum_names(SpareBlocks) {
  return std::array{EnumName{SpareBlocks::kUnknown, "unknown"},
                    EnumName{SpareBlocks::kNormal, "normal"}, EnumName{SpareBlocks::kLow, "low"},
                    EnumName{SpareBlocks::kUrgent, "urgent"}};
}

struct Card {
  std::string kind;  // "SD" or "eMMC"; empty: the board has no card
  std::string name;  // from its manufacturer: "SC32G"
  std::string made;  // date of manufacture: "03/2021"
  int64_t size_bytes = 0;
  // At most this much of its rated life is used: 10, 20 … 100, or 110 beyond it. 0: unknown.
  uint32_t wear_percent = 0;
  SpareBlocks spare_blocks = SpareBlocks::kUnknown;

  bool is_worn() const { return spare_blocks >= SpareBlocks::kLow || wear_percent >= 100; }

  static constexpr auto kFields = field_list(
      field(1, "Kind", &Card::kind), field(2, "Name", &Card::name), field(3, "Made", &Card::made),
      field(4, "SizeBytes", &Card::size_bytes), field(5, "WearPercent", &Card::wear_percent),
      field(6, "SpareBlocks", &Card::spare_blocks));
  bool operator==(const Card&) const = default;
};

enum class WatchdogState : uint8_t { kNone = 0, kPresent = 1, kActive = 2 };
constexpr auto enum_names(WatchdogState) {
  return std::array{EnumName{WatchdogState::kNone, "none"},
                    EnumName{WatchdogState::kPresent, "present"},
                    EnumName{WatchdogState::kActive, "active"}};
}

// An empty text or 0 means "unknown".
struct BoardDescription {
  std::string model;  // "Raspberry Pi 4 Model B Rev 1.4"
  std::string serial;
  std::string core;  // "Cortex-A72"
  int64_t page_bytes = 0;
  WatchdogState watchdog = WatchdogState::kNone;
  Card card;
  bool had_undervoltage = false;            // at any time since the last boot
  bool was_throttled = false;               // at any time since the last boot
  DiskFault disk_fault = DiskFault::kNone;  // only a node that sends or keeps a mirror checks this
  bool lacks_room = false;  // it has volumes that were set aside, and their disk is almost full

  bool is_impaired() const {
    return had_undervoltage || was_throttled || card.is_worn() || disk_fault != DiskFault::kNone;
  }

  static constexpr auto kFields = field_list(
      field(1, "Model", &BoardDescription::model), field(2, "Serial", &BoardDescription::serial),
      field(3, "Core", &BoardDescription::core),
      field(4, "PageBytes", &BoardDescription::page_bytes),
      field(5, "Watchdog", &BoardDescription::watchdog), field(6, "Card", &BoardDescription::card),
      field(7, "HadUndervoltage", &BoardDescription::had_undervoltage),
      field(8, "WasThrottled", &BoardDescription::was_throttled),
      field(9, "DiskFault", &BoardDescription::disk_fault),
      field(10, "LacksRoom", &BoardDescription::lacks_room));
  bool operator==(const BoardDescription&) const = default;
};

struct BoardReadings {
  std::optional<int64_t> temperature_millicelsius;  // of the processor
  int64_t cpu_hz = 0;                               // 0: unknown
  int64_t cpu_max_hz = 0;
  int64_t card_written_bytes = 0;  // since the last boot, by all programs
  bool has_undervoltage = false;
  bool is_throttled = false;  // slowed down, because of heat or undervoltage

  static constexpr auto kFields = field_list(
      field(1, "TemperatureMillicelsius", &BoardReadings::temperature_millicelsius),
      field(2, "CPUHz", &BoardReadings::cpu_hz), field(3, "CPUMaxHz", &BoardReadings::cpu_max_hz),
      field(4, "CardWrittenBytes", &BoardReadings::card_written_bytes),
      field(5, "Undervoltage", &BoardReadings::has_undervoltage),
      field(6, "Throttled", &BoardReadings::is_throttled));
  bool operator==(const BoardReadings&) const = default;
};

}  // namespace es
