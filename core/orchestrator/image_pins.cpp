#include "core/orchestrator/image_pins.h"

#include <algorithm>

#include "core/model/feature_level.h"
#include "core/model/image_reference.h"
#include "core/orchestrator/slot.h"
#include "core/state/image_catalog.h"
#include "core/state/releases.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

std::vector<Ref<Task>> tasks_that_run_image(const Draft& draft, const Service& service) {
  std::vector<Ref<Task>> tasks = draft.tasks_of_service(service.id);
  std::erase_if(tasks, [&](const Ref<Task>& task) {
    return !container_runs(task->status) || task->desired_state > TaskState::kComplete ||
           task->spec->container.image != service.spec.task->container.image;
  });
  std::ranges::sort(tasks, [](const auto& a, const auto& b) { return is_older(*a, *b); });
  return tasks;
}

std::vector<std::string> reported_digests(const Task& task, const wire::ReadingsByNode& readings) {
  const auto node = readings.find(task.node_id);
  if (node == readings.end()) return {};
  const auto found = std::ranges::find(node->second.tasks, task.id, &wire::TaskReadings::task);
  if (found == node->second.tasks.end()) return {};
  std::vector<std::string> digests = found->image_digests;
  std::erase_if(digests, [](const std::string& one) { return !is_digest(one); });
  return digests;
}

void add_digest(const PinImage& pin, Shared<TaskSpec>& spec) {
  if (spec->container.image == pin.image) spec.own().container.image += "@" + pin.digest;
}

// Each rollback must lead to the same build, too.
void pin_releases(const PinImage& pin, const Service& service, Draft& draft) {
  for (const ReleaseRef& stored :
       state::releases_of(draft, label_value(service.spec.labels, kStackLabel))) {
    StackRelease release = *stored;
    for (ServiceSpec& spec : release.services) {
      if (spec.name == service.spec.name) add_digest(pin, spec.task);
    }
    if (release != *stored) draft.put(std::move(release));
  }
}

}  // namespace

void set_awaited_pin(Draft& draft, const StackRelease& release, size_t index) {
  const PinRule rule =
      index < release.plans.size() ? release.plans[index].pin_rule : PinRule::kUnset;
  const ServiceSpec& spec = release.services[index];
  const std::string& image = spec.task->container.image;
  const Ref<Service> service = draft.service_by_name(spec.name);
  if (!service || rule == PinRule::kUnset || draft.base().feature_level() < kSlotVersionLevel)
    return;
  Service changed = *service;
  if (rule == PinRule::kNoPin)
    changed.awaited_pin.reset();
  else if (image.find('@') == image.npos)
    changed.awaited_pin = AwaitedPin{image, rule};
  if (changed != *service) draft.put(std::move(changed));
}

void await_pin(Draft& draft, Service service, PinRule rule) {
  const std::string& image = service.spec.task->container.image;
  if (image.find('@') != image.npos) return;
  service.awaited_pin = AwaitedPin{image, rule};
  draft.put(std::move(service));
}

void await_missing_pins(Draft& draft) {
  const state::ImageCatalog loaded(draft.base());
  for (const Ref<Service>& service : draft.services()) {
    if (loaded.find(ImagePin::parse(service->spec.task->container.image).name).empty())
      await_pin(draft, *service, PinRule::kIfAlike);
  }
}

StackRelease with_present_pins(const Draft& draft, StackRelease release) {
  for (size_t i = 0; i < std::min(release.plans.size(), release.services.size()); ++i) {
    ServiceSpec& spec = release.services[i];
    const Ref<Service> service = draft.service_by_name(spec.name);
    if (service && release.plans[i].pin_rule > PinRule::kNoPin &&
        service->spec.task->container.image.starts_with(spec.task->container.image + "@"))
      spec.task.own().container.image = service->spec.task->container.image;
  }
  return release;
}

std::optional<RunningBuild> find_running_build(const Draft& draft, const Service& service,
                                               const wire::ReadingsByNode& readings) {
  const std::string& image = service.spec.task->container.image;
  if (!state::ImageCatalog(draft.base()).find(ImagePin::parse(image).name).empty())
    return std::nullopt;
  RunningBuild build{{service.id, image, {}, {}}};
  // An index changes with each of its platforms, so one build may have come under several digests.
  std::vector<std::string> common;
  bool has_manager = false;
  for (const Ref<Task>& task : tasks_that_run_image(draft, service)) {
    const std::vector<std::string> digests = reported_digests(*task, readings);
    if (digests.empty()) continue;
    std::vector<std::string> shared = common.empty() ? digests : common;
    std::erase_if(shared, [&](const auto& one) { return std::ranges::count(digests, one) == 0; });
    if (shared.empty()) {
      build.pin.others.push_back(task->id);
      continue;
    }
    common = std::move(shared);
    const Ref<Node> node = draft.node(task->node_id);
    has_manager = has_manager || (node && node->manager);
  }
  if (common.empty()) return std::nullopt;
  build.pin.digest = common.back();
  build.is_from_worker = !has_manager;
  return build;
}

std::optional<RunningBuild> choose_pin(const Draft& draft, const Service& service,
                                       const wire::ReadingsByNode& readings) {
  if (!awaits_pin(service)) return std::nullopt;
  std::optional<RunningBuild> build = find_running_build(draft, service, readings);
  if (!build || service.awaited_pin->rule == PinRule::kFirstTask) return build;
  // A replica that has not answered may run a newer build, which must not go back.
  const bool is_known = std::ranges::none_of(
      tasks_that_run_image(draft, service),
      [&](const Ref<Task>& task) { return reported_digests(*task, readings).empty(); });
  return is_known && build->pin.others.empty() ? build : std::nullopt;
}

// The tasks get the digest in place, so that none is out of date.
Result<CommandResult> pin_image(const PinImage& command, Draft& draft) {
  const Ref<Service> before = draft.service(command.id);
  if (!before) return not_found("service " + command.id.to_string() + " not found");
  if (!is_digest(command.digest)) return invalid("a pin needs a digest");
  if (!awaits_pin(*before) || before->awaited_pin->image != command.image)
    return precondition("service " + before->spec.name + " awaits no pin for this image");
  Service service = *before;
  service.awaited_pin.reset();
  add_digest(command, service.spec.task);
  if (service.previous_spec) add_digest(command, service.previous_spec->task);
  for (SlotVersion& version : service.slot_versions) add_digest(command, version.spec);
  if (!command.others.empty()) service.spec_version = service.meta.version;
  if (service.started_version == before->spec_version)
    service.started_version = service.spec_version;
  for (const Ref<Task>& stored : draft.tasks_of_service(service.id)) {
    if (std::ranges::count(command.others, stored->id) > 0) continue;
    Task task = *stored;
    add_digest(command, task.spec);
    task.spec.share_with(service.spec.task);
    if (task.spec_version == before->spec_version) task.spec_version = service.spec_version;
    if (task != *stored) draft.put(std::move(task));
  }
  pin_releases(command, service, draft);
  draft.put(std::move(service));
  return CommandResult{command.id.to_string(), {}};
}

}  // namespace es::orchestrator
