#pragma once
// The version check and the errors that the commands of all kinds of objects share.

#include <string>

#include "core/base/result.h"
#include "core/state/draft.h"

namespace es::orchestrator {

inline Error out_of_sequence() { return {Errc::kOutOfSequence, "update out of sequence"}; }
// Swarm's message.
inline Error name_conflict(const char* kind, const std::string& name) {
  return {Errc::kConflict, std::string("name conflicts with an existing object: ") + kind + " " +
                               name + " already exists"};
}

// The version must be current, and no earlier command of the same draft may have changed the
// object.
template <class T>
bool is_current(const state::Draft& draft, const state::Ref<T>& object, Version version) {
  return object->meta.version == version &&
         state::find_row<T>(draft.base().rows<T>(), object->id) == object;
}

}  // namespace es::orchestrator
