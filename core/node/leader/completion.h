#pragma once
// Completion: what to do when the result of some work in a batch is true for the whole cluster.

#include <functional>
#include <vector>

#include "core/base/result.h"
#include "core/node/step.h"
#include "core/state/change.h"

namespace es::node {

struct Completion {
  std::vector<state::ObjectId> objects;  // that the work wrote; none: see Batch::outcome
  // Called once, in a later step or the same one, unless the term ends first. The error is the
  // refusal of a part that the work depends on.
  std::function<void(Step&, const Status&)> done;
};
using Completions = std::vector<Completion>;

template <class Id>
state::ObjectId object_id(const Id& id) {
  return state::ObjectId{id.bits};
}

}  // namespace es::node
