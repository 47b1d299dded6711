#include "core/orchestrator/commands/release_commands.h"

#include <algorithm>
#include <set>

#include "core/model/config_archive.h"
#include "core/model/stack.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/deploy_outcome.h"
#include "core/state/bounds.h"
#include "core/state/image_catalog.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

// A change may hold two releases beside the largest service.
constexpr size_t kMaxReleaseBytes = 256 << 10;
constexpr size_t kMaxReleases = 1'024;

std::vector<std::string> loaded_images_of(const state::Draft& draft,
                                          const std::vector<ServiceSpec>& services) {
  const state::ImageCatalog catalog(draft.base());
  std::set<std::string> loaded;
  for (const ServiceSpec& spec : services) {
    for (std::string& image : images_of(spec.task->container)) {
      if (!catalog.find(ImagePin::parse(image).digest).empty()) loaded.insert(std::move(image));
    }
  }
  return {loaded.begin(), loaded.end()};
}

// The last release that has succeeded stays, however many have failed since.
void remove_oldest(state::Draft& draft, const std::vector<state::Ref<StackRelease>>& releases) {
  const auto has_succeeded = [](const state::Ref<StackRelease>& one) {
    return one->outcome == DeployOutcome::kSucceeded;
  };
  const bool keeps_first =
      has_succeeded(releases[0]) && std::ranges::count_if(releases, has_succeeded) == 1;
  draft.remove<StackRelease>(releases[keeps_first ? 1 : 0]->id);
}

}  // namespace

std::vector<state::Ref<StackRelease>> releases_of(const state::Draft& draft,
                                                  const std::string& stack) {
  std::vector<state::Ref<StackRelease>> releases = draft.all<StackRelease>();
  std::erase_if(releases, [&](const auto& one) { return one->stack != stack; });
  std::ranges::sort(releases, {}, [](const auto& one) { return one->number; });
  return releases;
}

Result<CommandResult> record_release(const RecordRelease& command, state::Draft& draft,
                                     const CommandContext& context) {
  if (command.stack.empty() || command.services.empty())
    return invalid("a release needs the name of its stack, and a service");
  StackRelease release;
  release.stack = command.stack;
  release.services = command.services;
  release.restored_number = command.restored_number;
  for (ServiceSpec& spec : release.services) spec.task.own().container.login = {};
  const std::vector<state::Ref<StackRelease>> earlier = releases_of(draft, command.stack);
  if (!earlier.empty() && earlier.back()->services == release.services)
    return CommandResult{std::to_string(earlier.back()->number), {}};
  release.number = earlier.empty() ? 1 : earlier.back()->number + 1;
  release.loaded_images = loaded_images_of(draft, release.services);
  const size_t bytes = wire::encoded_size(release);
  if (bytes > kMaxReleaseBytes || draft.count<StackRelease>() >= kMaxReleases)
    return Error{Errc::kLimit, "the history holds 1024 releases, each with up to 256 KiB"};
  ES_CHECK(reserve_state_bytes(context, static_cast<int64_t>(bytes), state::kMaxStateBytes));
  if (!earlier.empty()) {
    StackRelease last = *earlier.back();
    last.outcome = outcome_of(draft, last, context.wall);
    draft.put(std::move(last));
  }
  if (earlier.size() >= kMaxReleasesPerStack)
    remove_oldest(draft, releases_of(draft, command.stack));
  release.id = decltype(release.id)::draw(context.prng);
  CommandResult result{std::to_string(release.number), {}};
  draft.put(std::move(release));
  return result;
}

void store_release_success(state::Draft& draft, const Service& service, WallTime wall) {
  const auto releases = releases_of(draft, label_value(service.spec.labels, kStackLabel));
  if (releases.empty() || releases.back()->outcome != DeployOutcome::kIncomplete ||
      outcome_of(draft, *releases.back(), wall) != DeployOutcome::kSucceeded)
    return;
  StackRelease last = *releases.back();
  last.outcome = DeployOutcome::kSucceeded;
  draft.put(std::move(last));
}

void remove_unused_releases(state::Draft& draft) {
  if (draft.count<StackRelease>() == 0) return;
  std::set<std::string> stacks;
  for (const state::Ref<Service>& service : draft.services())
    stacks.insert(label_value(service->spec.labels, kStackLabel));
  for (const state::Ref<StackRelease>& release : draft.all<StackRelease>()) {
    if (!stacks.contains(release->stack)) draft.remove<StackRelease>(release->id);
  }
}

}  // namespace es::orchestrator
