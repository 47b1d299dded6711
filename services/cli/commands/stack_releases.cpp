// `stack history` and `stack rollback` (docs/decisions/0063).

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/document.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/listing.h"
#include "services/cli/stack/deployment.h"
#include "services/schema/stack.h"

namespace es::cli {

namespace {

using Releases = std::vector<schema::Release>;

// Never empty.
Result<Releases> fetch_releases(EngineClient& engine, const std::string& stack) {
  ES_TRY(Releases releases, read_as<Releases>(engine.get(releases_path(stack))));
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

// `number` is empty for the last one before the newest that has succeeded.
Result<schema::Release> choose_release(const std::string& stack, const Releases& releases,
                                       const std::string& number) {
  const auto is_meant = [&](const schema::Release& one) {
    return number.empty() ? &one != &releases.back() && one.outcome == DeployOutcome::kSucceeded
                          : std::to_string(one.number) == number;
  };
  const auto found = std::find_if(releases.rbegin(), releases.rend(), is_meant);
  const std::string see = "; see `edgeswarm stack history " + stack + "`";
  if (found == releases.rend())
    return not_found("stack " + stack + " has no " +
                     (number.empty() ? "earlier release that has succeeded" : "release " + number) +
                     see);
  const std::string subject = "release " + std::to_string(found->number);
  if (found->outcome != DeployOutcome::kSucceeded)
    return Error{Errc::kPrecondition, subject + " has never succeeded; choose another one" + see};
  if (!found->missing.empty())
    return Error{Errc::kPrecondition, subject + " needs what the cluster no longer has: " +
                                          joined_with(found->missing, ", ") +
                                          "; deploy its files again, or choose another one"};
  return *found;
}

}  // namespace

Result<int> stack_history(Call& call) {
  std::string format;
  std::vector<std::string> names;
  Syntax syntax(call, {"stack history shop"});
  declare_format(syntax, format);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const Releases releases, fetch_releases(engine, names[0]));
  Listing listing;
  listing.columns = {{"Number", "RELEASE"},
                     {"CreatedSince", "CREATED"},
                     {"Outcome", "OUTCOME"},
                     {"Source", "SOURCE"},
                     {"Images", "IMAGES", true, 0, true}};
  for (const schema::Release& one : releases) {
    listing.notes.push_back(release_images_text(names[0], one));
    listing.rows.push_back(
        {std::to_string(one.number), human_age(one.created_at, call.console.now()),
         std::string(to_string(one.outcome)) + (one.missing.empty() ? "" : " (parts are gone)"),
         one.restored_number == 0 ? "deploy" : "rollback to " + std::to_string(one.restored_number),
         listing.notes.back()});
  }
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> stack_rollback(Call& call) {
  std::vector<std::string> words;
  WaitOptions wait;
  Syntax syntax(call, {"stack rollback shop", "stack rollback shop 3"});
  wait.declare(syntax);
  syntax.arguments(words, 1, 2);
  if (const auto code = syntax.parse()) return *code;

  const std::string& stack = words[0];
  EngineClient engine(call.endpoint);
  ES_TRY(const Releases releases, fetch_releases(engine, stack));
  ES_TRY(const schema::Release release,
         choose_release(stack, releases, words.size() > 1 ? words[1] : ""));
  const std::string number = std::to_string(release.number);
  ES_TRY(const Json specs, engine.get(releases_path(stack) + "/" + number));
  call.console.out(one_line("Returning " + stack + " to release " + number) + "\n");
  ES_TRY(const auto services, restore_release(call.console, engine, stack, release.number, specs));
  if (!wait.detach) ES_CHECK(wait_for_stack(call.console, engine, stack, services, {wait.quiet}));
  return kExitSuccess;
}

}  // namespace es::cli
