// `stack history`, `rollback`, `stop` and `start` (docs/internals/design/releases.md#deploys).

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/progress/release_watch.h"
#include "services/client/stack/deployment.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/stack.h"

namespace es::client::cli {

namespace {

using Releases = std::vector<schema::Release>;

// Never empty.
Result<Releases> fetch_releases(EngineClient& engine, const std::string& stack) {
  ES_TRY(Releases releases, read_as<Releases>(engine.get(stack_path(stack) + "/releases")));
  if (!releases.empty()) return releases;
  return not_found("stack " + stack + " has no releases; `edgeswarm stack deploy` records them");
}

// "web=app:latest@3f2a1b4c5d6e db=postgres:17"
std::string release_images_text(const std::string& stack, const schema::Release& release) {
  std::vector<std::string> words;
  for (const auto& [service, image] : release.images) {
    const auto [name, digest] = cut_at(image, '@');
    words.push_back(service.substr(service.starts_with(stack + "_") ? stack.size() + 1 : 0) + "=" +
                    std::string(name) + (digest.empty() ? "" : "@" + short_id(digest)));
  }
  return joined_with(words, " ");
}

std::string source_text(const schema::Release& release) {
  if (release.forward_cause) return "forward to " + std::to_string(release.restored_number);
  if (release.restored_number != 0) return "rollback to " + std::to_string(release.restored_number);
  return !release.origin.bundle ? "deploy" : "bundle " + release.origin.bundle->series;
}

std::string trial_text(const schema::Release& release) {
  if (release.forward_cause)
    return "the old version crashed, too: " + *release.forward_cause + "; ";
  if (release.trial == TrialState::kRunning) return "on trial; ";
  return release.trial == TrialState::kEndedCrashing ? "a changed service was crashing; " : "";
}

Result<int> stop_or_start_stack(Call& call, const std::string& action) {
  WaitOptions wait;
  Syntax syntax(call, {action == "stop" ? "stack stop shop" : "stack start shop"});
  wait.declare(syntax);
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (const auto code = default_to_project(syntax, names)) return *code;
  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post(stack_path(names[0]) + "/" + action));
  ReleaseWatch watch{"", names[0], wait.quiet};
  // Services without a start order may crash a few times until the others run.
  watch.fault_timeout = action == "stop" ? std::nullopt : std::optional(seconds(30));
  if (!wait.detach) ES_CHECK(watch_release(call.console, engine, watch));
  return kExitSuccess;
}

}  // namespace

Result<int> stack_history(Call& call) {
  std::string format;
  Syntax syntax(call, {"stack history shop"});
  declare_format(syntax, format);
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (const auto code = default_to_project(syntax, names)) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const Releases releases, fetch_releases(engine, names[0]));
  Listing listing;
  listing.columns = {{"Number", "RELEASE"},
                     {"CreatedAt", "CREATED (UTC)"},
                     {"Outcome", "OUTCOME"},
                     {"Source", "SOURCE"},
                     {"User", "USER"},
                     {"Commit", "COMMIT"},
                     {"Images", "IMAGES", true, 0, true}};
  for (const schema::Release& one : releases) {
    const std::string images = release_images_text(names[0], one);
    listing.notes.push_back(one.cause.empty() ? trial_text(one) + images : one.cause);
    listing.rows.push_back(
        {std::to_string(one.number),
         json::rfc3339(one.created_at).substr(0, 16).replace(10, 1, " "),
         std::string(one.was_rolled_back ? "rolled back" : to_string(one.phase)) +
             (one.missing.empty() ? "" : " (parts are gone)"),
         source_text(one), one.origin.user, one.origin.commit, images});
  }
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> stack_rollback(Call& call) {
  WaitOptions wait;
  Syntax syntax(call, {"stack rollback", "stack rollback shop", "stack rollback shop 3"});
  wait.declare(syntax);
  auto& words = syntax.arguments(0, 2);
  if (const auto code = syntax.parse()) return *code;
  EngineClient engine(call.endpoint);
  std::string number;
  // A single number is a release of the project, unless a stack has that name.
  if (words.size() == 2 ||
      (words.size() == 1 && parse_count(words[0]).ok() && !fetch_releases(engine, words[0]).ok())) {
    number = words.back();
    words.pop_back();
  }
  if (const auto code = default_to_project(syntax, words)) return *code;

  const std::string& stack = words[0];
  const std::string target = stack_path(stack) + "/rollback" + query({{"release", number}});
  ES_TRY(const auto response,
         post_release(call.console, engine, target, json::write(origin_of(""))));
  if (!wait.detach)
    ES_CHECK(watch_release(call.console, engine, {response.request_id, stack, wait.quiet}));
  return kExitSuccess;
}

Result<int> stack_stop(Call& call) { return stop_or_start_stack(call, "stop"); }
Result<int> stack_start(Call& call) { return stop_or_start_stack(call, "start"); }

}  // namespace es::client::cli
