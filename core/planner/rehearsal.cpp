#include "core/planner/rehearsal.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace es::planner {

Status Rehearsal::try_command(const orchestrator::Command& command) {
  size_t state_bytes = 0;  // Only the leader checks the size of the tables.
  ES_CHECK(
      orchestrator::execute(command, draft, {context.liveness, context.now, prng, state_bytes}));
  return {};
}

Status Rehearsal::prepare(orchestrator::Command command) {
  ES_CHECK(try_command(command));
  plan.preparations.push_back(std::move(command));
  return {};
}

void Rehearsal::tell(std::vector<std::string>& lines, Verb verb, std::string_view subject,
                     const std::vector<std::string>& changes) const {
  constexpr const char* kDoing[] = {"Creating", "Updating", "Removing"};
  constexpr const char* kWould[] = {"Would create", "Would update", "Would remove"};
  const bool is_dry_run = inputs.order.is_dry_run;
  lines.push_back(
      fmt::format("{} {}", (is_dry_run ? kWould : kDoing)[std::to_underlying(verb)], subject));
  if (!is_dry_run) return;
  for (const std::string& change : changes) lines.push_back("  " + change);
}

void Rehearsal::warn_once(const std::string& warning) {
  if (!warning.empty() && !std::ranges::contains(plan.warnings, warning))
    plan.warnings.push_back(warning);
}

}  // namespace es::planner
