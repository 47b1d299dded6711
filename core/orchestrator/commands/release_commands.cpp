#include "core/orchestrator/commands/release_commands.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/channels.h"
#include "core/orchestrator/commands/guest_rules.h"
#include "core/orchestrator/commands/label_rules.h"
#include "core/orchestrator/commands/preconditions.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/warnings.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/releases/ended_slots.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/network_services.h"
#include "core/orchestrator/releases/planning.h"
#include "core/orchestrator/releases/release_supervisor.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/orchestrator/releases/stack_removal.h"
#include "core/placement/data_group.h"
#include "core/placement/shared_data.h"
#include "core/state/affinity.h"
#include "core/state/bounds.h"
#include "core/state/constraint.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/groups.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

// A release must fit into one change of the log, also with what the leader adds to it later.
constexpr size_t kMaxReleaseBytes = 1 << 20;
constexpr size_t kMaxReleases = 1'024;

// Applies all services at once to `scratch`, so that the release is refused whole if any would be.
Status try_services(Draft& scratch, const CommandContext& context, const SubmitRelease& command,
                    const StackRelease& release, std::vector<std::string>& warnings) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ServiceSpec& spec = release.services[i];
    const auto known = command.locations.find(spec.name);
    const std::string location =
        known == command.locations.end() ? "service " + spec.name + ": " : known->second;
    const Ref<Service> before = scratch.service_by_name(spec.name);
    if (const Status valid = validate(spec); !valid.ok()) return prefixed(location, valid.error());
    if (label_value(spec.labels, kStackLabel) != release.stack)
      return invalid(location + "it lacks the label of stack " + release.stack);
    if (before && label_value(before->spec.labels, kStackLabel) != release.stack)
      return prefixed(location, name_conflict("service", spec.name));
    if (before && !same_mode(spec.mode, before->spec.mode))
      return invalid(location +
                     "the mode of a service cannot change; give it another name, or run "
                     "`edgeswarm service rm " +
                     spec.name + "` first");
    if (release.plans[i].change == ServiceChange::kNone) {
      // The nodes may have changed since the last deploy.
      for (const std::string& warning : warnings_about(spec, scratch))
        warnings.push_back(location + warning);
      continue;
    }
    const Result<CommandResult> applied = apply_service(scratch, context, release, i);
    if (!applied.ok()) return prefixed(location, applied.error());
    for (const std::string& warning : applied->warnings) warnings.push_back(location + warning);
  }
  return {};
}

// A service whose constraints no node meets does not count: its node may join later.
Status check_common_node(const Draft& scratch, const StackRelease& release,
                         const ServiceSpec& spec) {
  std::vector<Ref<Node>> common = scratch.nodes();
  std::vector<std::string> constrained;
  for (const Ref<Service>& member : state::affinity_group(scratch, spec)) {
    const std::vector<std::string>& constraints = member->spec.task->placement.constraints;
    const auto is_excluded = [&](const Ref<Node>& node) {
      return !state::meets_constraints(constraints, *node);
    };
    if (constraints.empty() || std::ranges::count(release.pruned, member->spec.name) > 0 ||
        std::ranges::all_of(scratch.nodes(), is_excluded))
      continue;
    std::erase_if(common, is_excluded);
    constrained.push_back(member->spec.name);
  }
  if (!common.empty() || constrained.empty()) return {};
  std::ranges::sort(constrained);
  return precondition(
      "the services " + joined_with(constrained, ", ") +
      " must run on one node, but no node meets all their constraints; change those" +
      (state::shares_network(scratch, spec) ? "" : ", or set `x-edgeswarm: {spread: true}`"));
}

// `scratch` has the services of the release.
Status check_affinity(const Draft& scratch, const StackRelease& release) {
  for (const ServiceSpec& spec : release.services) {
    ES_CHECK(check_shared_network(scratch, spec, release.pruned));
    if (release.restored_number == 0 && !spec.task->placement.constraints.empty())
      ES_CHECK(check_common_node(scratch, release, spec));
    const auto copies = state::affinity_copies(scratch, spec);
    for (const Ref<VolumeCopy>& copy : copies) {
      if (copy->node_id == copies[0]->node_id || release.restored_number != 0) continue;
      return precondition(
          "the services must run on one node, but " + copies[0]->title() + " is on " +
          state::hostname_of(scratch, *copies[0]) + ", and " + copy->title() + " on " +
          state::hostname_of(scratch, *copy) + "; use `edgeswarm volume move`" +
          (state::shares_network(scratch, spec) ? "" : ", or set `x-edgeswarm: {spread: true}`"));
    }
  }
  return {};
}

// `scratch` has the services of the release.
Status check_shared_data(const Draft& draft, const Draft& scratch, const StackRelease& requested) {
  if (requested.restored_number != 0) return {};
  const placement::SharedData data(scratch);
  for (const ServiceSpec& spec : requested.services) {
    if (const Ref<Service> service = scratch.service_by_name(spec.name))
      ES_CHECK(data.check_new_mounts(draft.service_by_name(spec.name).get(), *service));
  }
  return {};
}

// Anonymous volumes cannot move, so a service that joins a group on another node would start empty.
Status check_kept_volumes(const Draft& draft, const Draft& scratch, const ServiceSpec& spec,
                          std::vector<std::string>& warnings) {
  const Ref<Service> old = draft.service_by_name(spec.name);
  if (!old || state::affinity_keys(draft, old->spec) == state::affinity_keys(scratch, spec))
    return {};
  const Ref<Task> own = placement::task_with_kept_volumes(draft, old->id);
  if (!own) return {};
  const std::string subject = "service " + spec.name + " has anonymous volumes on " +
                              state::hostname_of(draft, own->node_id) + ", but must share a node ";
  if (!state::shares_network(scratch, spec)) {
    if (const NodeId home = state::affinity_node(scratch, spec);
        !home.empty() && home != own->node_id)
      warnings.push_back(subject + "with others on " + state::hostname_of(draft, home) +
                         ", where it starts with empty ones");
    return {};
  }
  for (const Ref<VolumeCopy>& copy : state::affinity_copies(scratch, spec)) {
    if (copy->node_id == own->node_id) continue;
    return precondition(subject + "with " + copy->title() + " on " +
                        state::hostname_of(draft, *copy) +
                        "; move that with `edgeswarm volume move`");
  }
  for (const Ref<Service>& member : state::affinity_group(scratch, spec)) {
    const Ref<Task> other = placement::task_with_kept_volumes(draft, member->id);
    if (!other || other->node_id == own->node_id) continue;
    return precondition(subject + "with " + member->spec.name + ", which has some on " +
                        state::hostname_of(draft, other->node_id) +
                        "; remove the one that may start empty with `edgeswarm service rm`");
  }
  return {};
}

// A release from elsewhere would start the services on other files than those with their data.
Status check_same_place(const Draft& draft, const StackRelease& release) {
  for (const Ref<Service>& service : services_of(draft, release.stack)) {
    const std::string place = label_value(service->spec.labels, kInPlaceLabel);
    const std::string next = label_value(release.services[0].labels, kInPlaceLabel);
    const Ref<Node> node = draft.node(NodeId::parse(cut_at(place, ':').first).value_or(NodeId()));
    if (place.empty() || place == next || (!node && !next.empty())) continue;
    return precondition("stack " + release.stack + " runs in place, in " +
                        std::string(cut_at(place, ':').second) + " on " +
                        (node ? node->description.hostname : "a node that was removed") +
                        "; deploy it there with --in-place, or run `edgeswarm stack rm " +
                        release.stack + "` first");
  }
  return {};
}

bool writes_data_of(const Mount& mount, const TaskSpec& other) {
  TaskSpec writer;
  writer.container.mounts = {mount};
  return !mount.read_only && placement::shares_data(writer, other);
}

// A service that was renamed would open its data twice, under its old and its new name.
Status check_no_second_writer(const Draft& draft, const CommandContext& context,
                              const StackRelease& release) {
  if (release.restored_number != 0) return {};  // These services have run together before.
  for (size_t old = 0; old < release.plans.size(); ++old) {
    if (!release.plans[old].is_orphan) continue;
    const Ref<Service> orphan = draft.service_by_name(release.services[old].name);
    if (!orphan ||
        progress_of(draft, context.liveness, *orphan, false).state == ServiceState::kComplete)
      continue;
    for (const ServiceSpec& spec : release.services) {
      const Ref<Service> known = draft.service_by_name(spec.name);
      const bool is_new = !known || (known->rollout && known->rollout->undo == UndoAction::kRemove);
      for (const Mount& mount : spec.task->container.mounts) {
        const bool has_no_task = spec.mode.replicated && slot_count_of(spec.mode) == 0;
        if (!is_new || has_no_task || !writes_data_of(mount, *orphan->spec.task)) continue;
        return precondition(
            "the new service " + spec.name + " would write to " +
            (mount.is_volume() ? "volume " : "") + mount.source + " beside service " +
            orphan->spec.name +
            ", which the files no longer have; add --prune, so that the old service stops first");
      }
    }
  }
  return {};
}

// `scratch` has the services of all releases, and those that they remove.
Status check_followers(const Draft& scratch, const std::map<std::string, StackRelease>& releases) {
  std::set<std::string> leaving;
  for (const auto& [stack, release] : releases)
    leaving.insert(release.pruned.begin(), release.pruned.end());
  for (const auto& [stack, release] : releases) {
    for (const ServiceSpec& spec : release.services) {
      if (const Status only = check_only_follower(scratch, spec, leaving); !only.ok())
        return prefixed("service " + spec.name + ": ", only.error());
    }
  }
  return {};
}

// Returns true if the release would only repeat the last one.
bool changes_nothing(const Releases& earlier, const StackRelease& release) {
  if (earlier.empty() || earlier.back()->phase != ReleasePhase::kSucceeded) return false;
  if (earlier.back()->goes_forward()) return false;  // A release of a user ends its warning.
  if (!has_same_versions(release, *earlier.back()) || !release.pruned.empty()) return false;
  // A stack that has moved to this series must not be pruned by its former one.
  if (release.origin.bundle && release.origin.bundle->series != series_of(earlier)) return false;
  return std::ranges::all_of(
      release.plans, [](const ServicePlan& plan) { return plan.change == ServiceChange::kNone; });
}

// A deploy that changes no service may still come from a renamed project, or follow a load.
void update_last_release(Draft& draft, const StackRelease& last, const StackRelease& repeated) {
  StackRelease updated = last;
  if (!repeated.origin.project.empty()) updated.origin.project = repeated.origin.project;
  updated.offered_builds = repeated.offered_builds;
  if (updated != last) draft.put(std::move(updated));
}

bool only_starts_ended(const StackRelease& release) {
  const auto count = [&](ServiceChange change) {
    return std::ranges::count(release.plans, change, &ServicePlan::change);
  };
  const auto ended = count(ServiceChange::kEnded);
  return ended > 0 && ended + count(ServiceChange::kNone) == std::ssize(release.plans);
}

// A stack that a bundle has removed begins anew, as after `stack rm`.
Releases history_for_next_release(const Draft& draft, const std::string& stack) {
  const Releases releases = releases_of(draft, stack);
  return !releases.empty() && releases.back()->has_removed_stack() ? Releases() : releases;
}

// A stopped stack starts with its new versions, each in its turn.
void begin_release(Draft& draft, StackRelease release, WallTime wall) {
  release.trial.network_services = network_services_of(draft, release);
  end_trial(draft, release.stack, wall);
  const Releases earlier = history_for_next_release(draft, release.stack);
  if (earlier.empty()) remove_releases(draft, release.stack);
  // A release that only repeats the steps has no trial that could clear these versions.
  if (!earlier.empty() && earlier.back()->trial.state == TrialState::kEndedCrashing &&
      has_same_versions(release, *earlier.back()))
    release.trial.state = TrialState::kEndedCrashing;
  if (!earlier.empty() && is_under_way(earlier.back()->phase)) {
    StackRelease last = *earlier.back();
    const bool has_failed = last.phase == ReleasePhase::kRollingBack;
    if (!has_failed) last.cause = "release " + std::to_string(release.number) + " has replaced it";
    end_release(last, has_failed ? ReleasePhase::kFailed : ReleasePhase::kReplaced);
    draft.put(std::move(last));
  }
  if (earlier.size() >= kMaxReleasesPerStack) {
    const auto may_go = [&](const Ref<StackRelease>& one) {
      return one != last_good_release(earlier) && (one != previous_good_release(earlier) ||
                                                   !has_same_versions(release, *earlier.back()));
    };
    // Nightly deploys of the same files must not push the older versions out.
    auto oldest = std::ranges::find_if(earlier, [&](const Ref<StackRelease>& one) {
      return may_go(one) && only_starts_ended(*one) && has_same_versions(release, *one);
    });
    if (oldest == earlier.end()) oldest = std::ranges::find_if(earlier, may_go);
    draft.remove<StackRelease>((*oldest)->id);
    mark_superseded_images(draft, (*oldest)->loaded_images);
  }
  for (const Ref<Service>& service : services_of(draft, release.stack)) {
    if (release.is_removal()) break;  // If it fails, the stack must still be stopped.
    if (service->stopped_by == StoppedBy::kUser && !is_one_off(*service->spec.task))
      edit_service(draft, service->id, [](Service& one) { one.stopped_by = StoppedBy::kRelease; });
  }
  draft.put(std::move(release));
}

bool is_repeated(const Releases& earlier, const ReleaseOrigin& origin) {
  return !origin.bundle && std::ranges::any_of(earlier, [&](const Ref<StackRelease>& one) {
    return one->origin.request_id == origin.request_id;
  });
}

// Steps run only in a release, and one that is under way must see how its own tasks have ended.
void start_ended_services(Draft& draft, const std::vector<Ref<Service>>& services) {
  std::set<std::string> steps;
  for (const Ref<Service>& service : services) {
    for (const Dependency& one : dependencies_of(service->spec.task->container.labels)) {
      if (one.condition == DependencyCondition::kCompleted) steps.insert(one.service);
    }
  }
  for (const Ref<Service>& service : services) {
    if (!steps.contains(service->spec.name) && !service->is_skipped && !is_rolling_out(*service))
      start_ended_slots(draft, *service);
  }
}

}  // namespace

Result<CommandResult> submit_release(const SubmitRelease& command, Draft& draft,
                                     const CommandContext& context) {
  if (command.releases.empty()) return invalid("a release needs a stack");
  const ReleaseOrigin& origin = command.releases.front().origin;
  CommandResult result{origin.request_id, {}};
  Draft scratch = draft;
  std::set<std::string> stacks;
  std::map<std::string, StackRelease> accepted;
  std::vector<std::pair<ReleaseRef, StackRelease>> repeated;
  ES_TRY(const std::vector<StackRelease> removals, plan_removals(draft, command, context));
  for (const StackRelease& removal : removals) scratch.put(accepted[removal.stack] = removal);
  for (const StackRelease& requested : command.releases) {
    const Releases earlier = history_for_next_release(draft, requested.stack);
    if (is_repeated(earlier, origin)) return result;
    if (requested.stack.empty() || requested.services.empty() ||
        requested.origin.request_id.empty())
      return invalid("a release needs the name of its stack, a service and a request ID");
    if (!stacks.insert(requested.stack).second)
      return invalid("the request has stack " + requested.stack + " twice");
    if (origin.bundle) ES_CHECK(check_bundle_release(draft, origin, requested.stack));
    ES_CHECK(check_same_place(draft, requested));
    ES_TRY(StackRelease release, plan_release(draft, earlier, with_present_pins(draft, requested),
                                              command.prunes, context.wall, command.spared));
    ES_CHECK(check_no_second_writer(draft, context, release));
    ES_CHECK(try_services(scratch, context, command, release, result.warnings));
    ES_CHECK(check_affinity(scratch, release));
    ES_CHECK(check_shared_data(draft, scratch, requested));
    result.warnings.append_range(placement::SharedData(scratch).partial_views(release));
    for (const ServiceSpec& spec : release.services)
      ES_CHECK(check_kept_volumes(draft, scratch, spec, result.warnings));
    if (changes_nothing(earlier, release)) {
      if (!origin.bundle) result.id = earlier.back()->origin.request_id;
      repeated.emplace_back(earlier.back(), std::move(release));
      continue;
    }
    const size_t bytes = wire::encoded_size(release);
    if (bytes > kMaxReleaseBytes)
      return over_limit("the services of stack " + release.stack +
                        " have more than 1 MiB together; divide the stack");
    if (earlier.size() < kMaxReleasesPerStack && draft.count<StackRelease>() >= kMaxReleases)
      return over_limit("the cluster has 1024 releases; remove a stack that you do not need");
    ES_CHECK(reserve_state_bytes(context, static_cast<int64_t>(bytes), state::kMaxStateBytes));
    release.id = StackReleaseId::draw(context.prng);
    accepted[requested.stack] = std::move(release);
  }
  ES_CHECK(check_followers(scratch, accepted));
  for (const StackRelease& requested : command.releases) {
    for (size_t i = 0; i < requested.services.size(); ++i) {
      set_data_rule(draft, requested, i);
      set_awaited_pin(draft, requested, i);
    }
    if (requested.restored_number == 0) volumes::turn_on_wanted_mirrors(draft, requested.services);
  }
  mark_pulled_over(draft, command.pulled_over);
  for (const auto& [last, release] : repeated) update_last_release(draft, *last, release);
  for (auto& [stack, release] : accepted) begin_release(draft, std::move(release), context.wall);
  if (origin.bundle) accept_bundle(draft, origin, stacks, !accepted.empty());
  return result;
}

Result<CommandResult> roll_back_stack(const RollBackStack& command, Draft& draft,
                                      const CommandContext& context) {
  const Releases earlier = releases_of(draft, command.stack);
  if (is_repeated(earlier, command.origin)) return CommandResult{command.origin.request_id, {}};
  Ref<StackRelease> target =
      command.number == 0 ? rollback_target(draft, earlier, context.wall) : nullptr;
  for (const Ref<StackRelease>& one : earlier) {
    if (one->number == command.number) target = one;
  }
  const std::string see = "; see `edgeswarm stack history " + command.stack + "`";
  const std::string subject = "release " + std::to_string(target ? target->number : command.number);
  if (!target)
    return not_found("stack " + command.stack + " has no " +
                     (command.number == 0
                          ? "earlier release that has succeeded and was not rolled back"
                          : subject) +
                     see);
  if (target->phase != ReleasePhase::kSucceeded)
    return precondition(subject + " has never succeeded; choose another one" + see);
  if (const std::vector<std::string> missing = missing_parts(draft, *target); !missing.empty())
    return precondition(subject +
                        " needs what the cluster no longer has: " + joined_with(missing, ", ") +
                        "; deploy its files again, or choose another one");
  StackRelease release;
  release.stack = command.stack;
  release.services = target->services;
  release.plans = target->plans;
  release.restored_number = target->number;
  release.origin = {command.origin.request_id, command.origin.user, target->origin.commit};
  release.origin.project = target->origin.project;
  return submit_release({{std::move(release)}, true}, draft, context);
}

Result<CommandResult> stop_stack(const StopStack& command, Draft& draft,
                                 const CommandContext& context) {
  const std::vector<Ref<Service>> services = services_of(draft, command.stack);
  if (services.empty() || command.stack.empty())
    return not_found("nothing found in stack: " + command.stack);
  if (!command.starts) end_trial(draft, command.stack, context.wall);
  // A service that a release has stopped stays so until its turn, if there is another to mark the stack.
  const bool has_others = std::ranges::any_of(services, [](const Ref<Service>& one) {
    return one->stopped_by != StoppedBy::kRelease && !is_one_off(*one->spec.task);
  });
  for (const Ref<Service>& service : services) {
    if (command.starts ? service->stopped_by != StoppedBy::kUser || is_one_off(*service->spec.task)
                       : service->stopped_by == StoppedBy::kRelease && has_others)
      continue;
    edit_service(draft, service->id, [&](Service& one) {
      one.stopped_by = command.starts ? StoppedBy::kNobody : StoppedBy::kUser;
    });
  }
  if (command.starts) start_ended_services(draft, services);
  return CommandResult();
}

void leave_release(Draft& draft, const Service& service) {
  const Releases releases = releases_of(draft, label_value(service.spec.labels, kStackLabel));
  if (releases.empty() || !is_under_way(releases.back()->phase)) return;
  StackRelease release = *releases.back();
  for (size_t i = 0; i < release.plans.size(); ++i) {
    if (release.services[i].name != service.spec.name) continue;
    if (release.plans[i].change == ServiceChange::kNone ||
        std::ranges::count(release.withdrawn, service.spec.name) > 0)
      return;
    release.withdrawn.push_back(service.spec.name);
    const bool has_passed =
        service.rollout && is_settled(service.rollout->stage_in(release.number));
    if (!has_passed && release.cause.empty())
      release.cause = "another command has changed or removed service " + service.spec.name;
  }
  draft.put(std::move(release));
}

void remove_unused_releases(Draft& draft, const std::string& stack) {
  if (stack.empty() || !services_of(draft, stack).empty()) return;
  cancel_removals(draft, stack);
  remove_releases(draft, stack);
}

}  // namespace es::orchestrator
