#include "tests/linearizability/model.h"

#include <algorithm>
#include <utility>

namespace es::linearizability {

namespace {

StepError check_identity(const Operation& operation, const ObjectState& state) {
  if (!state.present) return StepError::kMissing;
  return operation.created_by != state.created_by ? StepError::kOtherObject : StepError::kNone;
}

// An update or rollback needs the object's current version.
StepError check_version(const Operation& operation, const ObjectState& state) {
  const StepError error = check_identity(operation, state);
  if (error != StepError::kNone) return error;
  return operation.version < state.least_version ? StepError::kOldVersion : StepError::kNone;
}

StepError create(const Operation& operation, ObjectState& state) {
  if (state.present) return StepError::kExists;
  state = {true, operation.created_by, operation.value, 0, 0};
  return StepError::kNone;
}

StepError update(const Operation& operation, ObjectState& state) {
  const StepError error = check_version(operation, state);
  if (error != StepError::kNone) return error;
  state.previous = std::exchange(state.value, operation.value);
  state.least_version = operation.version + 1;
  return StepError::kNone;
}

StepError roll_back(const Operation& operation, ObjectState& state) {
  const StepError error = check_version(operation, state);
  if (error != StepError::kNone) return error;
  if (state.previous == 0) return StepError::kNoPrevious;
  state.previous =
      std::exchange(state.value, operation.value != 0 ? operation.value : state.previous);
  state.least_version = operation.version + 1;
  return StepError::kNone;
}

StepError remove(const Operation& operation, ObjectState& state) {
  const StepError error = check_identity(operation, state);
  if (error == StepError::kNone) state = {};
  return error;
}

StepError read(const Operation& operation, ObjectState& state) {
  const StepError error = check_version(operation, state);
  if (error != StepError::kNone) return error;
  if (operation.value != state.value) return StepError::kOtherValue;
  state.least_version = operation.version;
  return StepError::kNone;
}

// kExists refers to any object with this name, because names are unique. kMissing refers only to
// the object that the operation meant.
StepError check_failure(const Operation& operation, const ObjectState& state) {
  switch (operation.outcome) {
    case Outcome::kExists:
      return state.present ? StepError::kNone : StepError::kMissing;
    case Outcome::kMissing:
      return state.present && state.created_by == operation.created_by ? StepError::kPresent
                                                                       : StepError::kNone;
    case Outcome::kAbsent:
      return state.present ? StepError::kPresent : StepError::kNone;
    default:
      return StepError::kNone;
  }
}

}  // namespace

StepError apply(const Operation& operation, ObjectState& state) {
  if (operation.outcome != Outcome::kOk && operation.outcome != Outcome::kUnknown) {
    return check_failure(operation, state);
  }
  switch (operation.kind) {
    case Kind::kCreate:
      return create(operation, state);
    case Kind::kUpdate:
      return update(operation, state);
    case Kind::kRollback:
      return roll_back(operation, state);
    case Kind::kRemove:
      return remove(operation, state);
    case Kind::kRead:
      return read(operation, state);
  }
  return StepError::kNone;
}

std::string_view to_string(StepError error) {
  switch (error) {
    case StepError::kNone:
      return "possible";
    case StepError::kExists:
      return "the object exists already";
    case StepError::kMissing:
      return "there is no such object";
    case StepError::kPresent:
      return "there is such an object";
    case StepError::kOtherObject:
      return "another object has its name";
    case StepError::kOldVersion:
      return "its version is older than the object's";
    case StepError::kOtherValue:
      return "the object has another value";
    case StepError::kNoPrevious:
      return "there is nothing to roll back to";
  }
  return "?";
}

}  // namespace es::linearizability
