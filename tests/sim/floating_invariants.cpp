// The invariant of the floating address, checked on the addresses that the kernels really have.

#include <algorithm>

#include "tests/sim/invariants.h"

namespace es::sim {

void Invariants::check_floating_address(const std::vector<std::unique_ptr<Board>>& boards,
                                        World& world) {
  constexpr Duration kMaxFloatingLag = seconds(5);
  constexpr Duration kMaxLoneBoardLag = seconds(7);  // no other board misses the holder
  const Instant now = world.schedule.now();
  const Instant changed_at = std::max(world.segment.changed_at, world.network.changed_at());
  for (const auto& board : boards) {
    if (board->lan().took_address_in_silence())
      report_violation(board->name() + " has taken the floating address without hearing anybody");
    const uint32_t ip = board->lan().watched();
    if (ip == 0) {
      floating_doubts_.erase(board.get());
      continue;
    }
    size_t others = 0;
    for (const auto& other : boards) {
      if (other != board && other->lan().has(ip) && board->lan().reaches(other->lan())) ++others;
    }
    const bool holds = board->lan().has(ip);
    const bool is_excused = world.segment.foreign_ip == ip || !board->lan().has_neighbour() ||
                            board->node()->agent().is_shutting_down();
    if (holds ? others == 0 : others > 0 || is_excused) {
      floating_doubts_.erase(board.get());
      continue;
    }
    const Instant since = floating_doubts_.try_emplace(board.get(), now).first->second;
    const bool is_lone = !holds && std::ranges::none_of(floating_doubts_, [&](const auto& doubt) {
      return doubt.first != board.get() && now >= doubt.second + kMaxFloatingLag &&
             board->lan().reaches(doubt.first->lan());
    });
    if (now < std::max(since, changed_at) + (is_lone ? kMaxLoneBoardLag : kMaxFloatingLag))
      continue;
    report_violation(board->name() + (holds ? " shares the floating address with another board"
                                            : " reaches no holder of the floating address"));
  }
}

}  // namespace es::sim
