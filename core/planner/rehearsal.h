#pragma once
// Rehearsal: a plan that is being made, and the draft on which its commands have run so far.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/prng.h"
#include "core/planner/release_plan.h"
#include "core/state/draft.h"

namespace es::planner {

struct Rehearsal {
  enum class Verb : uint8_t { kCreate, kUpdate, kRemove };

  const PlanContext& context;
  const ReleaseInputs& inputs;
  state::Draft draft{context.tables};
  Prng prng{0x7e57};  // Its IDs are never stored.
  ReleasePlan plan = {};

  Status try_command(const orchestrator::Command& command);
  // Tries the command, and adds it to the preparations.
  Status prepare(orchestrator::Command command);
  // Only a dry run lists the changes.
  void tell(std::vector<std::string>& lines, Verb verb, std::string_view subject,
            const std::vector<std::string>& changes = {}) const;
  // An empty text is no warning.
  void warn_once(const std::string& warning);
};

}  // namespace es::planner
