#include "services/cli/channel/stack_revert.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/format/schedule_text.h"
#include "services/cli/stack/deployment.h"
#include "services/cli/stack/stack_objects.h"
#include "services/schema/stack.h"

namespace es::cli::channel {

namespace {

using ReleaseList = std::vector<schema::Release>;

// To deploy such a service again would repeat its work, for example an old migration.
bool may_run_once(const Json& spec) {
  if (has_schedule(spec)) return false;
  const Json& mode = value_at(spec, "/Mode");
  const std::string condition = text_at(spec, "/TaskTemplate/RestartPolicy/Condition");
  return mode.contains("ReplicatedJob") || mode.contains("GlobalJob") || condition == "none" ||
         condition == "on-failure";
}

// Returns null if `specs` has no such service.
Json spec_named(const Json& specs, const std::string& name) {
  for (const Json& spec : specs) {
    if (text_at(spec, "/Name") == name) return spec;
  }
  return {};
}

}  // namespace

Result<int64_t> newest_release(EngineClient& engine, const std::string& stack) {
  ES_TRY(const auto releases, read_as<ReleaseList>(engine.get(releases_path(stack))));
  return static_cast<int64_t>(releases.empty() ? 0 : releases.back().number);
}

Result<std::string> revert_stack(const Console& console, EngineClient& engine,
                                 const std::string& stack, int64_t number) {
  ES_TRY(const auto releases, read_as<ReleaseList>(engine.get(releases_path(stack))));
  const auto last = static_cast<uint64_t>(number);
  if (!releases.empty() && releases.back().number == last)
    return "stack " + stack + " is unchanged";
  const auto target = std::find_if(releases.rbegin(), releases.rend(), [&](const auto& one) {
    return one.number <= last && one.outcome == DeployOutcome::kSucceeded && one.missing.empty();
  });
  if (target == releases.rend()) return "stack " + stack + " has no release to go back to";
  const std::string release = std::to_string(target->number);
  ES_TRY(const Json old_specs, engine.get(releases_path(stack) + "/" + release));
  ES_TRY(const Json new_specs,
         engine.get(releases_path(stack) + "/" + std::to_string(releases.back().number)));
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", stack));

  std::vector<std::string> untouched;
  std::vector<std::string> left_behind;  // those of them that the deploy has changed or added
  StackObjects added;
  for (const auto& [name, id] : services) {
    const Json before = spec_named(old_specs, name);
    const Json after = spec_named(new_specs, name);
    if (std::ranges::count(target->stateful, name) > 0 || may_run_once(before) ||
        std::ranges::count(releases.back().stateful, name) > 0 || may_run_once(after)) {
      untouched.push_back(name);
      if (!after.is_null() && before != after) left_behind.push_back(name);
    } else if (before.is_null()) {
      added[name] = id;
    }
  }
  // What stays new may need the added services, and may have the data of the removed ones.
  if (left_behind.empty()) ES_CHECK(remove_objects(console, engine, "service", added));
  Json specs = Json::array();
  for (const Json& spec : old_specs) {
    const std::string name = text_at(spec, "/Name");
    if (services.contains(name) ? std::ranges::count(untouched, name) == 0
                                : left_behind.empty() && !may_run_once(spec))
      specs.push_back(spec);
  }
  if (!specs.empty())
    ES_CHECK(restore_release(console, engine, stack, target->number, specs, false));
  return "stack " + stack + " went back to release " + release +
         (left_behind.empty()
              ? ""
              : ", except for what has data or runs once: " + joined_with(left_behind, ", "));
}

}  // namespace es::cli::channel
