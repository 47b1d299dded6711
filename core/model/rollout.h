#pragma once
// Rollout: what a release that is under way has done to one service
// (docs/internals/design/releases.md#deploys). It is a part of the service, so it is written
// together with the change that it describes.

#include <array>
#include <cstdint>
#include <string_view>

#include "core/base/fields.h"

namespace es {

// How far a release is with one service. docs/internals/architecture.md has the state diagram.
enum class RolloutStage : uint8_t {
  kPending = 0,        // It waits for its turn.
  kUpdating = 1,       // It has its new specification, and no verdict.
  kAwaitingRetry = 2,  // It is a step, and has failed while a board of its stack was lost.
  kRetrying = 3,       // That step runs for the last time.
  kPassed = 4,         // It has outlasted its monitor period, or has done its work.
  kSkipped = 5,        // It cannot run, and the release does not need it.
  kFailed = 6,         // It has failed the release.
  kRolledBack = 7,     // It has the specification that it had before the release.
  kRemoving = 8,       // The release has added it. It is stopped, and goes when the release ends.
  kKept = 9,           // It stays at the version of the failed release.
  kUntouched = 10,     // The release does not act on it. No service stores this stage.
};
constexpr auto enum_names(RolloutStage) {
  using enum RolloutStage;
  return std::array{EnumName{kPending, "pending"},
                    EnumName{kUpdating, "updating"},
                    EnumName{kAwaitingRetry, "awaiting retry"},
                    EnumName{kRetrying, "retrying"},
                    EnumName{kPassed, "passed"},
                    EnumName{kSkipped, "skipped"},
                    EnumName{kFailed, "failed"},
                    EnumName{kRolledBack, "rolled back"},
                    EnumName{kRemoving, "removing"},
                    EnumName{kKept, "kept"},
                    EnumName{kUntouched, "untouched"}};
}

constexpr bool awaits_turn(RolloutStage stage) {
  return stage == RolloutStage::kPending || stage == RolloutStage::kAwaitingRetry;
}
constexpr bool awaits_verdict(RolloutStage stage) {
  return stage == RolloutStage::kUpdating || stage == RolloutStage::kRetrying;
}
// Returns true if the release may succeed as far as this service is concerned.
constexpr bool is_settled(RolloutStage stage) {
  return stage == RolloutStage::kPassed || stage == RolloutStage::kSkipped ||
         stage == RolloutStage::kUntouched;
}
// Returns true if a failed release has dealt with the service.
constexpr bool is_undone(RolloutStage stage) {
  return stage == RolloutStage::kRolledBack || stage == RolloutStage::kRemoving ||
         stage == RolloutStage::kKept;
}

// What happens to the service if the release fails. The names give the reasons.
enum class UndoAction : uint8_t {
  kNone = 0,
  kRollBack = 1,  // The way back is Service::previous_spec.
  kRemove = 2,
  kKeepForData = 3,
  kKeepAsAsked = 4,
  kKeepWithoutWayBack = 5,
  kKeepForDependent = 6,
};
constexpr auto enum_names(UndoAction) {
  using enum UndoAction;
  return std::array{EnumName{kNone, "its specification has not changed"},
                    EnumName{kRollBack, "its release has failed"},
                    EnumName{kRemove, "the failed release has added it"},
                    EnumName{kKeepForData, "a new image or mount has opened its data"},
                    EnumName{kKeepAsAsked, "its failure_action says so"},
                    EnumName{kKeepWithoutWayBack, "it has no version to go back to"},
                    EnumName{kKeepForDependent, "a service that stays depends on it"}};
}

constexpr bool keeps_new_version(UndoAction undo) { return undo >= UndoAction::kKeepForData; }

// How the new task of a slot follows the old one.
enum class Handover : uint8_t {
  kStopFirst = 0,
  kStartFirst = 1,
  kStartFirstWithoutRoom = 2,  // The same, but a task had to stop first because its node was full.
};
constexpr auto enum_names(Handover) {
  using enum Handover;
  return std::array{EnumName{kStopFirst, "stop-first"}, EnumName{kStartFirst, "start-first"},
                    EnumName{kStartFirstWithoutRoom, "start-first without room"}};
}

struct Rollout {
  uint64_t release = 0;  // The number of the release that has set `stage`; 0 if none has.
  RolloutStage stage = RolloutStage::kPending;
  UndoAction undo = UndoAction::kNone;
  Handover handover = Handover::kStopFirst;  // This takes the place of UpdateConfig::order.
  // The old version ran while a dependency was lost, so that loss excuses no crash of the new one.
  bool is_independent = false;
  // The old version has never passed its advisory health check, so the new one need not either.
  bool ignores_check = false;

  // What a replaced release has left is pending for the next one.
  RolloutStage stage_in(uint64_t number) const {
    return release == number ? stage : RolloutStage::kPending;
  }
  // Sets `release` and `stage`. Pre: the table of transitions leads from stage_in(number) to `next`.
  void enter(uint64_t number, RolloutStage next);

  static constexpr auto kFields =
      field_list(field(1, "Release", &Rollout::release), field(2, "Stage", &Rollout::stage),
                 field(3, "Undo", &Rollout::undo), field(4, "Handover", &Rollout::handover),
                 field(6, "Independent", &Rollout::is_independent),
                 field(7, "IgnoresCheck", &Rollout::ignores_check));
  bool operator==(const Rollout&) const = default;
};

// Returns why the service has entered its stage, for the log.
std::string_view reason_for_stage(const Rollout& rollout);

}  // namespace es
