// The commands of the cluster grammar for stacks and their releases.

#include <algorithm>

#include "tests/scenario/cluster_scenario.h"
#include "tests/scenario/cluster_spec.h"

namespace es::scenario {

Status ClusterScenario::compose(Line& line) {
  ES_TRY(const std::string stack, line.word("a stack"));
  ES_TRY(const std::string name, line.word("a service"));
  StackRelease& file = files_[stack];
  file.stack = stack;
  const auto index =
      std::ranges::find(file.services, name, &ServiceSpec::name) - file.services.begin();
  if (index == std::ssize(file.services)) {
    ServiceSpec& spec = file.services.emplace_back();
    spec.name = name;
    spec.labels[kStackLabel] = stack;
    spec.task.own().container.image = "v1";
    spec.mode.replicated = ReplicatedMode{1};
    file.plans.emplace_back();
  }
  if (const auto word = line.optional_word()) {
    file.services.erase(file.services.begin() + index);
    file.plans.erase(file.plans.begin() + index);
    return word == "remove" ? line.finish() : invalid("'" + *word + "' is not 'remove'");
  }
  ServicePlan& plan = file.plans.begin()[index];
  const auto sets = [&](const char* key) { return !Line(line).options(key).empty(); };
  const bool sets_rollback_order = sets("rollback.order");
  const bool sets_failure_action = sets("update.failure_action");
  ServiceSpec& spec = file.services.begin()[index];
  ES_CHECK(take_service_options(line, spec));
  if (sets_rollback_order) plan.rollback_order = spec.rollback.value_or(UpdateConfig()).order;
  if (sets_failure_action)
    plan.failure_action = spec.update.value_or(UpdateConfig()).failure_action;
  return line.finish();
}

Status ClusterScenario::stack(Line& line) {
  using namespace orchestrator;
  ES_TRY(const std::string verb, line.word("deploy, rollback, stop, start or run"));
  ES_TRY(const std::string name, line.word("a stack"));
  const std::optional<std::string> word = line.optional_word();
  ES_TRY(const auto request, line.option("request"));
  ES_TRY(const auto bundle, line.option("bundle"));
  ReleaseOrigin origin{request.value_or(std::to_string(++request_count_))};
  if (bundle) origin.bundle = ReleaseBundle{*bundle, request_count_, 0, word == "prune"};
  ES_TRY(const auto sequence, line.option("sequence"));
  if (sequence) {
    if (!bundle) return invalid("'sequence' needs 'bundle'");
    ES_TRY(origin.bundle->sequence, parse_number(*sequence));
    origin.request_id = bundle_numbered(origin.bundle->sequence).digest;
  }
  return submit_command(line, [&]() -> Result<Command> {
    if (verb == "rollback") {
      ES_TRY(const uint64_t number, parse_number(word.value_or("0")));
      return Command(RollBackStack{name, number, origin});
    }
    if ((verb == "stop" || verb == "start") && !word)
      return Command(StopStack{name, verb == "start"});
    if (verb == "run") {
      ES_TRY(const state::Ref<Service> original, world_.service(name));
      return Command(RunOneOff{original->id, word.value_or("")});
    }
    if (verb != "deploy" || word.value_or("prune") != "prune")
      return invalid("'stack' does not know these words");
    SubmitRelease command{{}, word.has_value()};
    for (const std::string& one : split(name, ','))
      command.releases.emplace_back(files_[one]).origin = origin;
    return Command(std::move(command));
  });
}

}  // namespace es::scenario
