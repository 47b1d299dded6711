#pragma once
// Model: the sequential specification of one object. It says which responses are right in a state,
// and which state follows.
//
// The cluster also writes objects by itself (the progress of an update, a node that registers).
// This raises the version but keeps the value. So a state stores the lowest possible version, and
// reads raise it.

#include <string>

#include "tests/linearizability/history.h"

namespace es::linearizability {

struct ObjectState {
  bool present = false;
  Token created_by = 0;
  Token value = 0;
  Token previous = 0;  // what a rollback restores, unless it names its target
  uint64_t least_version = 0;

  bool operator==(const ObjectState&) const = default;
};

// Why an operation is impossible in a state.
enum class StepError : uint8_t {
  kNone,
  kExists,       // the operation created the object, but it exists
  kMissing,      // the operation changed, removed or saw the object, but it does not exist
  kPresent,      // the response says that the object does not exist, but it does
  kOtherObject,  // the operation means another object with the same name
  kOldVersion,   // the object's version is already higher
  kOtherValue,   // the operation saw another value
  kNoPrevious,   // nothing to roll back to
};
// Applies the operation to `state` and returns kNone if that is possible. Otherwise returns the
// reason and leaves `state` as it was. An operation with an unknown outcome takes effect. A failed
// one only checks what its response says about the object.
StepError apply(const Operation& operation, ObjectState& state);

std::string_view to_string(StepError error);

}  // namespace es::linearizability
