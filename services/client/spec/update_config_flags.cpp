// --update-… and --rollback-…: the same settings for updates and rollbacks.

#include <charconv>

#include "services/client/spec/flag.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

// In Docker's JSON, a missing setting means 0, which is not always the default, so this adds the
// defaults.
Json& config_with_defaults(const char* which, Json& spec) {
  Json& member = spec[which];
  if (!member.is_object()) {
    member = Json{{"Parallelism", 1},
                  {"FailureAction", "pause"},
                  {"MaxFailureRatio", 0},
                  {"Order", "stop-first"}};
  }
  return member;
}

Result<double> parse_ratio(const std::string& text) {
  double ratio = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), ratio);
  if (error != std::errc() || end != text.data() + text.size() || !(ratio >= 0 && ratio <= 1))
    return invalid("must be a number from 0 to 1");
  return ratio;
}

}  // namespace

std::vector<SpecFlag> update_config_flags() {
  const SpecPart update = std::bind_front(config_with_defaults, "UpdateConfig");
  const SpecPart rollback = std::bind_front(config_with_defaults, "RollbackConfig");
  return {
      {"update-parallelism", "N", "Number of tasks to update at once; 0 means all (default 1)",
       set_member(update, "Parallelism", parse_count)},
      {"update-delay", "DURATION", "Delay between task updates (default 0s)",
       set_member(update, "Delay", parse_nanoseconds)},
      {"update-monitor", "DURATION", "How long to watch each updated task for failure (default 5s)",
       set_member(update, "Monitor", parse_nanoseconds)},
      {"update-failure-action", "ACTION",
       "What to do when the update fails: pause, continue or rollback (default pause)",
       set_member(update, "FailureAction", one_of({"pause", "continue", "rollback"}))},
      {"update-max-failure-ratio", "RATIO",
       "Fraction of tasks that may fail during an update, from 0 to 1 (default 0)",
       set_member(update, "MaxFailureRatio", parse_ratio)},
      {"update-order", "ORDER",
       "Order of operations: stop-first or start-first (default stop-first)",
       set_member(update, "Order", one_of({"stop-first", "start-first"}))},
      {"rollback-parallelism", "N", "Number of tasks to roll back at once; 0 means all (default 1)",
       set_member(rollback, "Parallelism", parse_count)},
      {"rollback-delay", "DURATION", "Delay between task rollbacks (default 0s)",
       set_member(rollback, "Delay", parse_nanoseconds)},
      {"rollback-monitor", "DURATION",
       "How long to watch each rolled back task for failure (default 5s)",
       set_member(rollback, "Monitor", parse_nanoseconds)},
      {"rollback-failure-action", "ACTION",
       "What to do when the rollback fails: pause or continue (default pause)",
       set_member(rollback, "FailureAction", one_of({"pause", "continue"}))},
      {"rollback-max-failure-ratio", "RATIO",
       "Fraction of tasks that may fail during a rollback, from 0 to 1 (default 0)",
       set_member(rollback, "MaxFailureRatio", parse_ratio)},
      {"rollback-order", "ORDER",
       "Order of operations: stop-first or start-first (default stop-first)",
       set_member(rollback, "Order", one_of({"stop-first", "start-first"}))},
  };
}

}  // namespace es::client
