#include "core/planner/release_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/text.h"
#include "core/model/container_name.h"
#include "core/model/feature_level.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/releases/history.h"
#include "core/planner/last_load.h"
#include "core/planner/references.h"
#include "core/planner/rehearsal.h"
#include "core/planner/stack_resources.h"
#include "core/planner/withheld_builds.h"
#include "core/scheduler/forecast.h"
#include "core/state/volume_bindings.h"

namespace es::planner {

namespace {

using state::Ref;

Status located(const std::string& location, const Status& status) {
  return status.ok() ? status : prefixed(location, status.error());
}

// A reference to a file differs in its ID if the file has a new version.
std::vector<std::string> describe_changes(const PlanTools& tools, ServiceSpec before,
                                          ServiceSpec after) {
  std::vector<std::string> changes;
  const std::vector<FileUse> old_files = files_of(before.task->container);
  for (const FileUse& use : files_of(after.task->container)) {
    if (!std::ranges::contains(old_files, use.id, &FileUse::id))
      changes.push_back(file_title(use.kind, use.name));
  }
  for (TaskSpec* task : {&before.task.own(), &after.task.own()}) {
    task->force_update = 0;
    if (changes.empty()) continue;
    task->container.secrets.clear();
    task->container.configs.clear();
  }
  std::ranges::move(tools.differences(before, after), std::back_inserter(changes));
  return changes;
}

class ReleasePlanner {
 public:
  ReleasePlanner(const PlanContext& context, const ReleaseInputs& inputs)
      : rehearsal_{context, inputs} {}

  // Each step covers all stacks of the request, so that one may use what another defines.
  Result<ReleasePlan> run() && {
    begin();
    ES_CHECK(add_resources(false));
    ES_CHECK(add_resources(true));
    for (StackRelease& release : plan_.release.releases) {
      for (const StackService& one : order_.stacks.at(release.stack).services)
        ES_CHECK(located(one.location, add_service(one, release)));
    }
    for (StackRelease& release : plan_.release.releases) {
      for (const StackVolume& one : order_.stacks.at(release.stack).volumes)
        ES_CHECK(located(one.location, check_volume_origin(rehearsal_, one, release)));
      name_images(release);
      ES_CHECK(check_delivers_last_load(draft_, inputs_, release));
    }
    ES_CHECK(rehearsal_.try_command(plan_.release));
    for (const StackRelease& requested : plan_.release.releases)
      describe(*state::releases_of(draft_, requested.stack).back());
    for (const auto& [stack, release] : orchestrator::newest_releases(draft_)) {
      if (release->is_removal()) describe(*release);
    }
    return std::move(plan_);
  }

 private:
  void begin() {
    plan_.lines = inputs_.lines;
    plan_.warnings = inputs_.warnings;
    plan_.release.prunes = order_.prunes;
    plan_.release.pulled_over = inputs_.images.pulled_over;
    for (const std::string& name : order_.spared) {
      if (order_.prunes && draft_.service_by_name(name)) plan_.release.spared.push_back(name);
    }
    for (const auto& [name, stack] : order_.stacks) {
      StackRelease& release = plan_.release.releases.emplace_back();
      release.stack = name;
      release.origin = order_.origin;
    }
  }

  Status add_resources(bool takes_external) {
    for (const auto& [name, stack] : order_.stacks) {
      for (const StackNetwork& one : stack.networks) {
        if (one.spec.has_value() != takes_external)
          ES_CHECK(located(one.location, plan_network(rehearsal_, one, name)));
      }
      for (const StackFile& one : stack.files) {
        if (one.spec.has_value() != takes_external)
          ES_CHECK(located(one.location, plan_file(rehearsal_, one)));
      }
    }
    return {};
  }

  // A service of the same stack counts as the release has it, since the name may be moving.
  void warn_of_shared_name(const StackService& one, const StackRelease& release) {
    const auto name_of = [](const ServiceSpec& any) {
      return container_name_in_slot(container_name_pattern(*any.task), 1);
    };
    const std::string name = name_of(one.spec);
    const auto compare_with = [&](const ServiceSpec& other) {
      if (name.empty() || name_of(other) != name) return;
      plan_.warnings.push_back(fmt::format(
          "{}service {} has the container name {}, too; commands refuse that name until you change "
          "one",
          one.location, other.name, name));
    };
    for (const ServiceSpec& other : release.services) compare_with(other);
    for (const Ref<Service>& other : draft_.all<Service>()) {
      if (label_value(other->spec.labels, kStackLabel) != release.stack) compare_with(other->spec);
    }
  }

  // The client gives a service this label together with Compose's defaults.
  void warn_of_other_defaults(const StackService& one, const ServiceSpec& before) {
    const auto follows_compose = [](const ServiceSpec& spec) {
      return spec.task->container.labels.contains("com.docker.compose.service");
    };
    if (follows_compose(before) == follows_compose(one.spec)) return;
    plan_.warnings.push_back(fmt::format(
        "{}service {} {} the line `x-edgeswarm: {{defaults: swarm}}`", one.location, one.name(),
        follows_compose(one.spec)
            ? "had Swarm's defaults, and gets Compose's; to keep Swarm's, add"
            : "had Compose's defaults, and gets Swarm's; to keep Compose's, remove"));
  }

  // The anonymous volumes that an earlier version has made begin to tie the service with this deploy.
  void note_first_data_rule(const Service& service) {
    if (service.data_rule != DataRule::kUnset || !state::has_anonymous_data(service) ||
        draft_.cluster()->feature_level < kAllDataLevel)
      return;
    const auto copies = draft_.copies_with_prefix(service.id.to_string());
    std::set<std::string> paths;
    for (const Ref<VolumeCopy>& copy : copies) paths.insert(copy->traits.target);
    paths.erase("");
    if (!copies.empty()) plan_.lines.push_back(anonymous_data_note(service.spec.name, paths));
  }

  Status add_service(const StackService& one, StackRelease& release) {
    const Ref<Service> existing = draft_.service_by_name(one.name());
    ServiceSpec spec = one.spec;
    ES_CHECK(resolve_references(draft_, spec));
    const Labels& labels = one.container().labels;
    if (draft_.count<Node>() > 1 && label_value(labels, "traefik.enable") == "true" &&
        !labels.contains(kAffinityLabel))
      plan_.warnings.push_back(
          fmt::format("{}Traefik's Docker provider sees only its own node; add the label {} with "
                      "the name of Traefik's stack",
                      one.location, kAffinityLabel));
    ES_CHECK(check_volume_options(rehearsal_, spec, release.stack));
    warn_of_shared_name(one, release);
    if (existing) warn_of_other_defaults(one, existing->spec);
    if (existing) note_first_data_rule(*existing);
    ServicePlan& plan = release.plans.emplace_back();
    plan.is_spread = one.spreads && draft_.cluster()->feature_level >= kAllDataLevel;
    plan.pin_rule = pin_rule_for(one, existing.get());
    if (spec.update && one.sets_failure_action) plan.failure_action = spec.update->failure_action;
    if (spec.rollback && one.sets_rollback_order) plan.rollback_order = spec.rollback->order;
    plan_.release.locations[spec.name] = one.location;
    release.services.push_back(std::move(spec));
    return {};
  }

  // Warns if the replicas of a service without a digest differ, because it then gets none.
  PinRule pin_rule_for(const StackService& one, const Service* existing) {
    const auto rule = inputs_.images.pin_rules.find(one.name());
    if (rule == inputs_.images.pin_rules.end() ||
        draft_.cluster()->feature_level < kSlotVersionLevel)
      return PinRule::kUnset;
    if (rule->second != PinRule::kIfAlike || existing == nullptr) return rule->second;
    const auto build = orchestrator::find_running_build(draft_, *existing, inputs_.readings);
    if (build && !build->pin.others.empty())
      plan_.warnings.push_back(
          fmt::format("{}the replicas of service {} run different builds of {}, so it is not "
                      "pinned; --pull gives all of them the newest",
                      one.location, one.name(), build->pin.image));
    return rule->second;
  }

  // Withholds builds, and says which loaded images the services get. A forgotten load shows there.
  void name_images(StackRelease& release) {
    std::ranges::move(withhold_builds(draft_, inputs_, release), std::back_inserter(plan_.lines));
    const ImageOutcome& images = inputs_.images;
    for (const ServiceSpec& spec : release.services) {
      const ImagePin pin = ImagePin::parse(spec.task->container.image);
      const auto build = images.builds.find(spec.name);
      const std::string line = label_value(images.origin_lines, pin.name.c_str());
      if (!line.empty() && build != images.builds.end() && build->second.digest == pin.digest &&
          !std::ranges::contains(plan_.lines, line))
        plan_.lines.push_back(line);
    }
  }

  // `release` is the newest of its stack in the draft, which is an old one if nothing changes.
  void describe(const StackRelease& release) {
    using enum Rehearsal::Verb;
    const bool is_new = release.meta.version.index == 0;
    std::vector<std::string>& lines = plan_.lines;
    for (size_t i = 0; i < release.plans.size(); ++i) {
      const ServiceSpec& spec = release.services[i];
      const Ref<Service> service = draft_.base().service_by_name(spec.name);
      // The same files again only continue a release that is under way.
      const bool continues = service && service->rollout && !release.plans[i].is_step &&
                             is_same_version(spec, service->spec);
      const ServiceChange change =
          is_new && !continues ? release.plans[i].change : ServiceChange::kNone;
      if (release.plans[i].is_orphan && change == ServiceChange::kNone) continue;
      std::vector<std::string> changes;
      if (service) changes = describe_changes(rehearsal_.context.tools, service->spec, spec);
      // For a new specification, the differences say more than the name of the reason.
      const bool is_explained = !service || (change == ServiceChange::kNewSpec && !changes.empty());
      if (change != ServiceChange::kNone && !is_explained) changes.emplace_back(to_string(change));
      if (change == ServiceChange::kStep || change == ServiceChange::kAwaitedStep ||
          change == ServiceChange::kEnded)
        lines.push_back(fmt::format("Service {} is unchanged; {}", spec.name, to_string(change)));
      else if (!service || !changes.empty())
        rehearsal_.tell(lines, service ? kUpdate : kCreate, "service " + spec.name, changes);
      else if (!order_.is_dry_run)
        lines.push_back(fmt::format("Service {} is unchanged", spec.name));
    }
    if (!is_new) return;
    if (release.restored_number != 0)
      lines.push_back(fmt::format("Stack {} returns to release {}, so no step runs", release.stack,
                                  release.restored_number));
    for (const std::string& name : release.pruned)
      rehearsal_.tell(lines, kRemove, "service " + name);
    if (!order_.is_dry_run) return;
    for (const scheduler::Misfit& one :
         scheduler::forecast_misfits(draft_, rehearsal_.context.liveness, release))
      lines.push_back(fmt::format("{} {} of service {} would not fit: {}", one.task_count,
                                  one.task_count == 1 ? "task" : "tasks", one.service, one.reason));
  }

  Rehearsal rehearsal_;
  const ReleaseInputs& inputs_ = rehearsal_.inputs;
  const ReleaseOrder& order_ = inputs_.order;
  const state::Draft& draft_ = rehearsal_.draft;
  ReleasePlan& plan_ = rehearsal_.plan;
};

}  // namespace

Result<ReleasePlan> plan_release(const PlanContext& context, const ReleaseInputs& inputs) {
  return ReleasePlanner(context, inputs).run();
}

std::string anonymous_data_note(const std::string& service, const std::set<std::string>& paths) {
  return fmt::format(
      "Service {} has no named volume at {}; what it writes there is data, ties it to its board, "
      "and is in backups; for a cache, add `tmpfs: {}` to the service",
      service,
      paths.empty() ? "a VOLUME of its image" : joined_with({paths.begin(), paths.end()}, ", "),
      paths.empty() ? "PATH" : *paths.begin());
}

}  // namespace es::planner
