#pragma once
// Rollout: what a release that is under way has done to one service (docs/decisions/0076). It is a
// part of the service, so it is written together with the change that it describes.

#include <array>
#include <cstdint>

#include "core/base/fields.h"

namespace es {

enum class RolloutState : uint8_t { kStarted = 0, kDone = 1, kUndone = 2 };
constexpr auto enum_names(RolloutState) {
  using enum RolloutState;
  return std::array{EnumName{kStarted, "started"}, EnumName{kDone, "done"},
                    EnumName{kUndone, "undone"}};
}

// What happens to the service if the release fails.
enum class UndoAction : uint8_t {
  kNone = 0,      // its specification has not changed
  kRollBack = 1,  // to Service::previous_spec
  kRemove = 2,
  kKeep = 3,  // it stays at its new version
};
constexpr auto enum_names(UndoAction) {
  using enum UndoAction;
  return std::array{EnumName{kNone, "none"}, EnumName{kRollBack, "roll-back"},
                    EnumName{kRemove, "remove"}, EnumName{kKeep, "keep"}};
}

struct Rollout {
  uint64_t release = 0;  // the number of the release; another one until the service has its turn
  RolloutState state = RolloutState::kStarted;
  UndoAction undo = UndoAction::kNone;
  bool starts_first = false;  // takes the place of UpdateConfig::order
  bool lacks_room = false;    // a task had to stop first all the same
  // The old version ran while a dependency was lost, so that loss excuses no crash of the new one.
  bool is_independent = false;

  static constexpr auto kFields =
      field_list(field(1, "Release", &Rollout::release), field(2, "State", &Rollout::state),
                 field(3, "Undo", &Rollout::undo), field(4, "StartsFirst", &Rollout::starts_first),
                 field(5, "LacksRoom", &Rollout::lacks_room),
                 field(6, "Independent", &Rollout::is_independent));
  bool operator==(const Rollout&) const = default;
};

}  // namespace es
