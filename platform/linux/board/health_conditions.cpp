#include "platform/linux/board/health_conditions.h"

namespace es::board {

std::string memory_condition(const ports::HostInfo& info) {
  if (info.memory_controller) return {};
  return "No memory limit support: the cgroup memory controller is off, so this node offers no "
         "memory reservations. " +
         info.memory_controller_remedy;
}

std::string power_condition(const BoardDescription& board) {
  if (!board.had_undervoltage) return {};
  return "the voltage has been too low since the last boot, which can damage data on the card; use "
         "a stronger power supply or a shorter cable";
}

// Undervoltage throttles, too, and has its own condition.
std::string thermal_condition(const BoardDescription& board) {
  if (!board.was_throttled || board.had_undervoltage) return {};
  return "the processor has been too hot since the last boot, and was slowed down; add a heat sink "
         "or a fan";
}

std::string card_condition(const BoardDescription& board) {
  const Card& card = board.card;
  if (!card.is_worn()) return {};
  if (card.spare_blocks >= SpareBlocks::kLow)
    return "the " + card.kind + " has used up most of its spare blocks; replace it soon";
  return "the " + card.kind + " has used more than 90 % of its rated life; replace it soon";
}

}  // namespace es::board
