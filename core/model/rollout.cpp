#include "core/model/rollout.h"

#include "core/base/assert.h"

namespace es {

namespace {

// The table of transitions. Another service can fail the release at any time, so each stage before
// that leads to those of is_undone().
bool is_transition(RolloutStage from, RolloutStage to) {
  using enum RolloutStage;
  const bool is_verdict = to == kPassed || to == kSkipped || to == kFailed;
  switch (from) {
    case kPending:
      return to == kUpdating || is_undone(to);
    case kUpdating:
      return is_verdict || to == kAwaitingRetry || is_undone(to);
    case kAwaitingRetry:
      return to == kRetrying || is_undone(to);
    case kRetrying:
      return is_verdict || is_undone(to);
    case kPassed:
      return to == kFailed || is_undone(to);
    case kSkipped:
    case kFailed:
      return is_undone(to);
    case kRolledBack:
    case kRemoving:
    case kKept:
    case kUntouched:
      break;
  }
  return false;
}

}  // namespace

void Rollout::enter(uint64_t number, RolloutStage next) {
  ES_ASSERT(is_transition(stage_in(number), next));
  release = number;
  stage = next;
}

std::string_view reason_for_stage(const Rollout& rollout) {
  using enum RolloutStage;
  if (is_undone(rollout.stage)) return to_string(rollout.undo);
  if (rollout.stage == kAwaitingRetry) return "the step has failed while a board was lost";
  if (rollout.stage == kPassed) return "its version works";
  if (rollout.stage == kSkipped) return "it cannot run, and no changed service needs it";
  if (rollout.stage == kFailed) return "its tasks have failed";
  return "it is its turn";
}

}  // namespace es
