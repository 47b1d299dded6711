#include "core/orchestrator/releases/history.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/crash_loop.h"
#include "core/state/image_catalog.h"

namespace es::orchestrator {

namespace {

bool is_deployed(const state::Draft& draft, const ServiceSpec& spec) {
  const state::Ref<Service> service = draft.service_by_name(spec.name);
  return service && is_same_version(spec, service->spec);
}

}  // namespace

void remove_releases(state::Draft& draft, const std::string& stack) {
  for (const ReleaseRef& release : releases_of(draft, stack))
    draft.remove<StackRelease>(release->id);
}

std::map<std::string, state::Ref<StackRelease>> newest_releases(const state::Draft& draft) {
  std::map<std::string, state::Ref<StackRelease>> newest;
  for (const state::Ref<StackRelease>& one : draft.all<StackRelease>()) {
    state::Ref<StackRelease>& known = newest[one->stack];
    if (!known || known->number < one->number) known = one;
  }
  return newest;
}

std::vector<state::Ref<Service>> services_of(const state::Draft& draft, const std::string& stack) {
  std::vector<state::Ref<Service>> services = draft.services();
  std::erase_if(services, [&](const auto& one) {
    return label_value(one->spec.labels, kStackLabel) != stack;
  });
  return services;
}

bool is_stack_stopped(const state::Draft& draft, const std::string& stack) {
  return std::ranges::any_of(services_of(draft, stack), [](const state::Ref<Service>& one) {
    return one->stopped_by == StoppedBy::kUser && !is_one_off(*one->spec.task);
  });
}

ReleaseRef rollback_target(const state::Draft& draft, const Releases& releases, WallTime wall) {
  if (releases.empty()) return nullptr;
  const ReleaseRef& newest = releases.back();
  const bool is_good = newest->phase == ReleasePhase::kSucceeded &&
                       newest->trial.state != TrialState::kEndedCrashing;
  const bool was_changed_by_hand = !std::ranges::all_of(
      newest->services, [&](const ServiceSpec& spec) { return is_deployed(draft, spec); });
  for (size_t i = 0; i < newest->plans.size() && !newest->is_first; ++i) {
    // `service scale` may have ended the trial before the first crash.
    const ServiceSpec& spec = newest->services[i];
    const state::Ref<Service> service = draft.service_by_name(spec.name);
    if (!service || service->spec.task->container != spec.task->container ||
        service->spec.mode == spec.mode)
      continue;
    if (newest->plans[i].has_new_version() && is_crashing(draft, *service, wall))
      return previous_good_release(releases);
  }
  return is_good && was_changed_by_hand ? newest : previous_good_release(releases);
}

ReleaseRef running_release(const state::Draft& draft, const Releases& releases) {
  for (size_t age = releases.size(); age-- > 0;) {
    const ReleaseRef& release = releases[age];
    if (release->phase == ReleasePhase::kSucceeded) return release;
    for (size_t i = 0; i < release->plans.size(); ++i) {
      if (release->plans[i].has_new_version() && is_deployed(draft, release->services[i]))
        return release;
    }
  }
  return nullptr;
}

std::vector<std::string> missing_parts(const state::Draft& draft, const StackRelease& release) {
  std::vector<std::string> missing;
  const state::ImageCatalog catalog(draft.base());
  for (const std::string& image : release.loaded_images) {
    if (catalog.platforms_of(ImagePin::parse(image).digest).empty())
      missing.push_back("image " + image);
  }
  for (const ServiceSpec& spec : release.services) {
    for (const FileUse& use : files_of(spec.task->container)) {
      if (!draft.find<StoredFile>(use.id)) missing.push_back(file_title(use.kind, use.name));
    }
    for (const NetworkAttachmentConfig& network : spec.task->networks) {
      if (const auto id = NetworkId::parse(network.target); id && !draft.find<Network>(*id))
        missing.push_back("a network of service " + spec.name);
    }
  }
  return missing;
}

std::vector<std::string> kept_services(const state::Draft& draft, const StackRelease& release) {
  std::set<std::string> kept;
  for (const state::Ref<StackRelease>& stored : releases_of(draft, release.stack)) {
    const StackRelease& one = stored->id == release.id ? release : *stored;
    if (one.phase == ReleasePhase::kSucceeded) kept.clear();
    for (const std::string& name : one.kept) {
      const state::Ref<Service> service = draft.service_by_name(name);
      if (!one.is_first && service && has_version(one, service->spec)) kept.insert(name);
    }
  }
  return {kept.begin(), kept.end()};
}

std::string aftermath_of(const state::Draft& draft, const StackRelease& release) {
  const std::string stack = "stack " + release.stack;
  if (release.is_first) return stack + " has no release to go back to";
  const state::Ref<StackRelease> good = last_good_release(releases_of(draft, release.stack));
  const std::vector<std::string> kept = kept_services(draft, release);
  return stack + " went back" + (good ? " to release " + std::to_string(good->number) : "") +
         (kept.empty() ? ""
                       : ", except for what has data or is paused: " + joined_with(kept, ", "));
}

}  // namespace es::orchestrator
