#include "core/orchestrator/commands/volume_commands.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/abandon_advice.h"
#include "core/model/label_registry.h"
#include "core/model/stack.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/volume_abandon.h"
#include "core/orchestrator/releases/history.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"
#include "core/volumes/rivals.h"

namespace es::orchestrator {
namespace {

using state::Ref;
using volumes::VolumeCopies;

// The bound copies; if there are none, the unbound ones.
Result<VolumeCopies> current_copies(const state::Draft& draft, const std::string& name) {
  const VolumeCopies all = draft.copies_named(name);
  for (const CopyState state : {CopyState::kBound, CopyState::kUnbound}) {
    VolumeCopies copies = all;
    std::erase_if(copies, [&](const auto& copy) { return copy->state != state; });
    if (!copies.empty()) return copies;
  }
  if (std::ranges::any_of(all, [](const auto& one) { return one->state == CopyState::kExempt; }))
    return precondition("volume " + name + " is disposable, a tmpfs or on NFS, so " +
                        "its tasks start on any node without a move or a mirror");
  return not_found("no node has a volume " + shortened(name) + "; see `edgeswarm volume ls`");
}

// `node` may be empty if there is only one. `flag` is how the user gives it.
Result<Ref<VolumeCopy>> one_copy(const state::Draft& draft, const std::string& name,
                                 const std::string& node, const char* flag) {
  ES_TRY(VolumeCopies copies, current_copies(draft, name));
  std::string hostnames;
  for (const auto& copy : copies) {
    if (hostnames.size() < 200)
      hostnames += (hostnames.empty() ? "" : ", ") + state::hostname_of(draft, *copy);
  }
  if (!node.empty())
    std::erase_if(copies, [&](const auto& copy) { return !is_on_node(draft, *copy, node); });
  if (copies.size() == 1) return copies.front();
  if (copies.empty())
    return not_found("volume " + name + " is not on " + shortened(node) + ", but on " + hostnames);
  return precondition("volume " + name + " has copies on " + hostnames + "; choose one with " +
                      flag);
}

// A board that was flashed again has the name of its former node, which is down.
Result<Ref<Node>> node_named(const state::Draft& draft, const state::Liveness& liveness,
                             const std::string& name) {
  std::vector<Ref<Node>> nodes = draft.nodes();
  std::erase_if(nodes, [&](const Ref<Node>& node) {
    return name.empty() || (name != node->id.to_string() && name != node->description.hostname &&
                            name != node->spec.name);
  });
  if (nodes.empty())
    return not_found("node " + shortened(name) + " not found; see `edgeswarm node ls`");
  if (nodes.size() > 1)
    std::erase_if(nodes, [&](const auto& one) { return liveness.of(one->id) == NodeState::kDown; });
  if (nodes.size() == 1) return nodes.front();
  return invalid("several nodes are named " + shortened(name) + "; use the ID of one");
}

void set_mirror_settings(state::Draft& draft, const VolumeCopy& known, MirrorSettings settings) {
  VolumeCopy copy = known;
  copy.mirror = settings;
  if (copy != known) draft.put(std::move(copy));
}

// A label that is as before must not undo `volume update`. Only an `off` that a user has just asked for
// removes a mirror or its failover.
Labels changed_mirror_labels(const Labels& before, const Labels& after, bool is_rollback) {
  Labels changed;
  for (const char* name : {kMirrorLabel, kFailoverLabel, kFreezeTimeoutLabel}) {
    const std::string value = label_value(after, name);
    if (value.empty() || value == label_value(before, name)) continue;
    if (value != "off" || !is_rollback) changed[name] = value;
  }
  if (before.contains(kFreezeTimeoutLabel) && !after.contains(kFreezeTimeoutLabel))
    changed[kFreezeTimeoutLabel] = std::to_string(kDefaultFreezeTimeout.ms()) + "ms";
  return changed;
}

// Its card may be full or read-only, no node may be able to run its tasks, or a power cut may have torn it.
bool cannot_move(const VolumeCopy& copy, const Node& owner) {
  if (std::ranges::any_of(copy.mirrors, &VolumeMirror::is_held)) return true;
  return !copy.move && (copy.is_absent() || !copy.move_error.empty() ||
                        owner.spec.availability == NodeAvailability::kDrain);
}

// Returns the copy with its VolumeCopy::replacement.
Result<VolumeCopy> with_replacement(const state::Draft& draft, const std::string& name,
                                    const std::string& replacement) {
  const VolumeCopies found = draft.copies_named(replacement);
  if (found.empty()) return not_found("no node has reported a volume " + shortened(replacement));
  ES_TRY(const Ref<VolumeCopy> known,
         one_copy(draft, name, found.front()->node_id.to_string(), "--node"));
  if (!found.front()->is_old_copy() || found.front()->has_options || known->has_options ||
      name == replacement)
    return precondition(
        "only a plain volume can be replaced, and only by a copy that was set aside");
  if (known->move || known->is_absent() ||
      !(known->replacement.empty() || known->replacement == replacement))
    return precondition("volume " + name +
                        " is missing, or is being moved or restored; see `edgeswarm status`");
  for (const Ref<Task>& task : state::tasks_using(draft, *known)) {
    if (task->slot == 0)
      return precondition("the global service " + task->service_name + " mounts volume " + name +
                          "; stop its stack first");
  }
  VolumeCopy copy = *known;
  copy.replacement = replacement;
  copy.barred_versions.clear();
  if (!draft.cluster()->is_restoring && !volumes::split_brain_rival(draft, copy))
    copy.is_provisional = false;
  return copy;
}

Result<CommandResult> start_replacements(state::Draft& draft, const Labels& replacements) {
  std::vector<VolumeCopy> copies;
  for (const auto& [name, replacement] : replacements) {
    if (std::ranges::count(copies, replacement, &VolumeCopy::replacement) > 0)
      return invalid("volume " + replacement + " can replace only one volume");
    ES_TRY(copies.emplace_back(), with_replacement(draft, name, replacement));
  }
  std::set<std::string> others;
  for (const VolumeCopy& copy : copies) {
    for (const Ref<VolumeCopy>& other :
         volumes::mounted_together(draft, draft.find<VolumeCopy>(copy.id))) {
      if (!other->has_options && !replacements.contains(other->name)) others.insert(other->name);
    }
    draft.put(copy);
  }
  CommandResult result;
  if (!others.empty())
    result.warnings.push_back(
        "its tasks also mount " + joined_with({others.begin(), others.end()}, ", ") +
        ", whose data stays as it is. A database needs all of its volumes from one instant; to "
        "restore them together, name them in one command");
  return result;
}

Status discard_volume(state::Draft& draft, const std::string& name) {
  ES_TRY(const Ref<VolumeCopy> known, one_copy(draft, name, "", "-H"));
  if (!known->is_old_copy())
    return precondition("volume " + name + " is in use; remove it on " + known->hostname);
  ES_CHECK(state::check_not_replacement(draft, name, known->node_id));
  VolumeCopy copy = *known;
  copy.discard_reason = DiscardReason::kRequested;
  draft.put(std::move(copy));
  return {};
}

// A user may promote a mirror before its owner counts as lost.
VolumeMirror with_digest(VolumeMirror mirror, const state::Liveness& liveness) {
  mirror.digest_at_loss = liveness.mirror_digest(mirror.node_id, mirror.id);
  return mirror;
}

}  // namespace

Result<CommandResult> move_volume(const MoveVolume& command, state::Draft& draft,
                                  const CommandContext& context) {
  ES_TRY(const Ref<VolumeCopy> copy, one_copy(draft, command.name, command.from, "--from"));
  ES_TRY(const Ref<Node> target, node_named(draft, context.liveness, command.to));
  CommandResult result{target->id.to_string(), {}};
  if (copy->move && copy->move->to == target->id) return result;
  if (target->id == copy->node_id) {
    const bool is_drained = target->spec.availability == NodeAvailability::kDrain;
    result.warnings.push_back("volume " + copy->name + (copy->move ? " stays on " : " is on ") +
                              target->description.hostname + (copy->move ? "" : " already"));
    volumes::abort_move(draft,
                        copy->move ? volumes::copies_of_move(draft, *copy) : VolumeCopies{copy},
                        is_drained ? "its move was cancelled" : "");
    return result;
  }
  const VolumeCopies copies = volumes::mounted_together(draft, copy);
  ES_CHECK(volumes::check_movable(draft, context.liveness, copies));
  const volumes::OwnerCheck owners(draft, context.liveness, copies);
  if (const std::string fault =
          volumes::why_not_owner(draft, context.liveness, copies, owners, *target);
      !fault.empty()) {
    return precondition("volume " + copy->name + " cannot move to " + target->description.hostname +
                        ", which " + fault + "; change that first, or choose another node");
  }
  for (size_t i = 1; i < copies.size(); ++i)
    result.warnings.push_back("volume " + copies[i]->name + " moves, too: a task mounts both");
  volumes::start_move(draft, copies, target->id, false, context.prng);
  return result;
}

Result<CommandResult> promote_volume(const PromoteVolume& command, state::Draft& draft,
                                     const CommandContext& context) {
  ES_TRY(const Ref<VolumeCopy> copy, one_copy(draft, command.name, command.node, "--from"));
  const auto refuse = [&](const std::string& why) {
    return precondition("volume " + copy->name + " " + why);
  };
  ES_CHECK(volumes::check_no_host_path(volumes::mounted_together(draft, copy)));
  const Ref<Node> owner = draft.node(copy->node_id);
  const bool is_movable = owner && context.liveness.of(owner->id) == NodeState::kReady &&
                          copy->exists() && !cannot_move(*copy, *owner);
  if (state::newest_mirror(*copy) == nullptr) {
    if (is_movable)
      return refuse("has no complete mirror, but its node is ready; use `edgeswarm volume move " +
                    copy->name + " NODE`");
    return refuse("has no complete mirror; bring its disk back, or restore it from a backup; " +
                  abandon_advice(copy->name));
  }
  const auto mirrors = volumes::promotable_mirrors(draft, context.liveness, *copy);
  const VolumeMirror* const mirror = mirrors.empty() ? nullptr : &mirrors.front();
  const std::string holder = state::hostname_of(
      draft, (mirror != nullptr ? mirror : state::newest_mirror(*copy))->node_id);
  if (mirror == nullptr)
    return refuse("has its mirror on " + holder + ", which is not ready; bring it back first");
  if (is_movable) {
    return refuse("is on " + owner->description.hostname +
                  ", which is ready, and a promotion would "
                  "lose its latest changes; use `edgeswarm volume move " +
                  copy->name + " " + holder + "`");
  }
  if (state::copy_on(draft, copy->name, mirror->node_id))
    return refuse("has its mirror on " + holder +
                  ", which has another volume with this name; remove that first");

  CommandResult result{mirror->node_id.to_string(), {}};
  result.warnings.push_back(
      "volume " + copy->name + " is now on " + holder + ", and lacks the changes of " +
      (mirror->age_at_loss ? "at most the last " + age_text(*mirror->age_at_loss) : "the time") +
      (mirror->age_at_loss ? " before its node was lost" : " since its last pass"));
  warn_about_abandonment(draft, context.liveness, *copy, result.warnings);
  if (const std::string fault =
          volumes::OwnerCheck(draft, context.liveness, {copy}).why_ineligible(mirror->node_id);
      !fault.empty())
    result.warnings.push_back(holder + " " + fault + "; tasks wait until you change that");
  for (const Ref<VolumeCopy>& other : volumes::mounted_together(draft, copy)) {
    const VolumeMirror* const beside = other->mirror_on(mirror->node_id);
    if (other->id == copy->id) continue;
    if (beside == nullptr || !beside->is_complete ||
        state::copy_on(draft, other->name, mirror->node_id)) {
      result.warnings.push_back(left_behind_warning(draft, *other));
      continue;
    }
    result.warnings.push_back("volume " + other->name + " is promoted, too: a task mounts both");
    volumes::promote_mirror(draft, *other, with_digest(*beside, context.liveness), context.wall,
                            context.prng);
  }
  volumes::promote_mirror(draft, *copy, with_digest(*mirror, context.liveness), context.wall,
                          context.prng);
  return result;
}

Result<CommandResult> update_volume(const UpdateVolume& command, state::Draft& draft) {
  if (!command.replacements.empty()) return start_replacements(draft, command.replacements);
  if (command.discards) {
    ES_CHECK(discard_volume(draft, command.name));
    return CommandResult();
  }
  for (const auto& [name, value] : command.labels) {
    if (name == kMirrorLabel || name == kFailoverLabel || name == kFreezeTimeoutLabel) continue;
    return invalid("the label " + shortened(name) + " of a volume cannot change; only " +
                   kMirrorLabel + ", " + kFailoverLabel + " and " + kFreezeTimeoutLabel + " can");
  }
  ES_CHECK(check_labels(LabelPlace::kVolume, command.labels));
  const bool is_request =
      command.requests_pass || command.requests_comparison || command.accepts_loss;
  if (command.labels.empty() && !is_request) return invalid("nothing to update: name a label");
  ES_TRY(VolumeCopies copies, current_copies(draft, command.name));
  if (command.accepts_loss && command.labels.empty()) {
    // Only the first volume of a group has the stamp that shows the loss.
    for (const Ref<VolumeCopy>& named : std::exchange(copies, {})) {
      for (const Ref<VolumeCopy>& member : volumes::mounted_together(draft, named)) {
        if (member->fault == DiskFault::kLostWrites) copies.push_back(member);
      }
    }
  }
  if (command.accepts_loss && std::ranges::none_of(copies, [](const auto& one) {
        return one->fault == DiskFault::kLostWrites;
      }))
    return precondition("volume " + command.name +
                        " is not older than its mirror; see `edgeswarm status`");
  const bool asks_for_failover =
      mirror_settings_of(command.labels).value_or(MirrorSettings()).failover_delay.ns > 0;
  const auto settings_of = [&](const VolumeCopy& copy) {
    MirrorSettings settings = copy.mirror.value_or(MirrorSettings());
    settings.accepted_losses += command.accepts_loss;
    settings.requested_passes += command.requests_pass;
    settings.requested_comparisons += command.requests_comparison;
    // A failover needs a mirror. A mirror label in the same command overrides this age.
    if (asks_for_failover && !copy.is_mirrored()) settings.max_age = kDefaultMirrorAge;
    return mirror_settings_of(command.labels, settings).value_or(settings);
  };
  for (const Ref<VolumeCopy>& copy : copies) {
    if (is_request && (!copy->is_mirrored() || state::newest_mirror(*copy) == nullptr))
      return precondition("volume " + copy->name +
                          " has no complete mirror; see `edgeswarm volume ls`");
    if (copy->has_options && settings_of(*copy).max_age.ns > 0)
      return precondition("volume " + copy->name + " has driver options, so it cannot be mirrored");
  }
  for (const Ref<VolumeCopy>& copy : copies) set_mirror_settings(draft, *copy, settings_of(*copy));
  CommandResult result;
  if (draft.count<Node>() <= copies.size() && settings_of(*copies.front()).max_age.ns > 0)
    result.warnings.emplace_back("there is no mirror until another node joins");
  return result;
}

void apply_mirror_labels(state::Draft& draft, const Service* before, const Service& after) {
  if (!mounts_named_volume(*after.spec.task) ||
      (before != nullptr && before->spec.task == after.spec.task))
    return;
  const bool is_rollback = has_spec_from_rollback(draft, after);
  // The names of volumes may have placeholders.
  std::vector<Ref<Task>> tasks = draft.tasks_of_service(after.id);
  if (tasks.empty()) tasks.push_back(std::make_shared<const Task>());
  for (const Ref<Task>& task : tasks) {
    const Ref<Node> node = draft.node(task->node_id);
    const auto volumes_of = [&](const Service* service) {
      if (service == nullptr) return std::vector<Volume>();
      Task example = *task;
      example.spec = service->spec.task;
      return state::volumes_on(draft, example, task->node_id,
                               node ? node->description : NodeDescription());
    };
    const std::vector<Volume> earlier = volumes_of(before);
    for (const Volume& volume : volumes_of(&after)) {
      const auto same = std::ranges::find(earlier, volume.name, &Volume::name);
      const Labels changed = changed_mirror_labels(same == earlier.end() ? Labels() : same->labels,
                                                   volume.labels, is_rollback);
      for (const Ref<VolumeCopy>& copy : current_copies(draft, volume.name).value_or({})) {
        if (const auto settings =
                mirror_settings_of(changed, copy->mirror.value_or(MirrorSettings())))
          set_mirror_settings(draft, *copy, *settings);
      }
    }
  }
}

void retry_drain(state::Draft& draft, NodeId node, const CommandContext& context) {
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if (!copy->move && !copy->move_error.empty()) volumes::abort_move(draft, {copy}, {});
  }
  volumes::start_drain(draft, context.liveness, node, context.prng);
}

}  // namespace es::orchestrator
