#include "core/volumes/inventory.h"

#include <algorithm>
#include <map>
#include <string>

#include "core/model/feature_level.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/binding.h"
#include "core/volumes/demotions.h"
#include "core/volumes/old_copies.h"
#include "core/volumes/owner_check.h"
#include "core/volumes/rivals.h"
#include "core/volumes/transitions.h"

namespace es::volumes {
namespace {

using state::Ref;

// A board that leaves and joins again has a new node ID, and still has its volumes.
Ref<VolumeCopy> copy_of_removed_node(const state::Draft& draft, const VolumeSummary& volume) {
  for (const Ref<VolumeCopy>& copy : draft.copies_named(volume.name)) {
    if (copy->exists() && copy->created_at == volume.created_at && !draft.node(copy->node_id))
      return copy;
  }
  return nullptr;
}

// A label on a worker's own volume orders nothing
// (docs/internals/design/security.md#authorization).
void record_mirror_settings(const Node& node, const VolumeSummary& volume, VolumeCopy& copy) {
  if (copy.created_at != volume.created_at) {  // a new volume must not overwrite the old mirrors
    copy.mirrors.clear();
    copy.move.reset();
    copy.sound_copies.clear();
  }
  copy.leased_epoch = 0;
  if (!copy.mirror && node.manager) copy.mirror = volume.mirror;
  copy.promoted_from = {};
  copy.has_options = volume.has_options;
}

// The stamp changes with each pass, so a row gets it only together with another change.
void record_lineage(const state::Draft& draft, const VolumeSummary& volume, VolumeCopy& copy) {
  if (!knows_lineage(draft)) return;
  const Lineage reported = volume.lineage();
  if (with_stamp(reported, copy.lineage.stamp) != copy.lineage) copy.lineage = reported;
}

void record_volume(state::Draft& draft, const Node& node, const VolumeSummary& volume,
                   Ref<VolumeCopy> known, Prng& prng) {
  // The node has the record of an absent volume with o=bind, so it reports that like any other.
  if (volume.is_absent && !volume.has_options) {
    if (!known || (known->is_absent() && known->fault == volume.fault) || !known->exists()) return;
    VolumeCopy copy = *known;
    copy.presence = CopyPresence::kAbsent;
    copy.fault = volume.fault;
    return draft.put(std::move(copy));
  }
  if (known && known->state == CopyState::kAbandoned && known->exists() &&
      known->created_at != volume.created_at) {  // set aside, and another one created since
    draft.remove<VolumeCopy>(known->id);
    known = nullptr;
  }
  if (!known) known = copy_of_removed_node(draft, volume);
  if (!known && draft.count<VolumeCopy>() >= kMaxReportedCopies) return;
  // The promotion waits until this one, which was created in the meantime, is set aside.
  if (known && !known->promoted_from.empty() && known->created_at != volume.created_at) return;
  VolumeCopy copy = known ? *known : VolumeCopy();
  if (!known) copy.id = VolumeCopyId::draw(prng);
  copy.name = volume.name;
  copy.node_id = node.id;
  copy.hostname = node.description.hostname;
  copy.presence = volume.is_absent ? CopyPresence::kAbsent : CopyPresence::kPresent;
  record_mirror_settings(node, volume, copy);
  copy.fault = DiskFault::kNone;
  if (copy.state != CopyState::kAbandoned) copy.set_aside = volume.set_aside;
  copy.created_at = volume.created_at;
  record_lineage(draft, volume, copy);
  if (draft.cluster() && draft.cluster()->feature_level >= kAllDataLevel)
    copy.traits = volume.traits;
  mark_bindable(copy, volume.is_bindable);
  if (!known || copy != *known) draft.put(copy);
  if (!known) record_old_copy(draft, copy.id);
}

}  // namespace

void record_inventory(state::Draft& draft, NodeId node, const std::vector<VolumeSummary>& volumes,
                      Prng& prng) {
  if (!draft.cluster() || draft.cluster()->restored_at == WallTime{})
    return record_volumes(draft, node, volumes, prng);
  // A board that has joined again brings its old copies. A restore binds its imports itself.
  std::vector<std::string> returned;
  for (const VolumeSummary& volume : volumes) {
    if (volume.record.lineage.is_opened && !state::copy_on(draft, volume.name, node))
      returned.push_back(volume.name);
  }
  record_volumes(draft, node, volumes, prng);
  std::vector<Challenger> challengers;
  for (const std::string& name : returned) {
    const Ref<VolumeCopy> copy = state::copy_on(draft, name, node);
    if (copy && copy->state == CopyState::kUnbound && !copy->set_aside)
      challengers.push_back({copy->id});
  }
  resolve_rivals(draft, challengers);
}

void record_volumes(state::Draft& draft, NodeId id, const std::vector<VolumeSummary>& volumes,
                    Prng& prng) {
  const Ref<Node> node = draft.node(id);
  if (!node) return;
  std::map<std::string, Ref<VolumeCopy>> missing;
  for (const Ref<VolumeCopy>& copy : draft.copies_on(id)) {
    if (!copy->is_host_path()) missing[copy->name] = copy;
  }
  for (const VolumeSummary& volume : volumes) {
    const auto known = missing.extract(volume.name);
    record_volume(draft, *node, volume, known ? known.mapped() : nullptr, prng);
  }
  for (const auto& [name, copy] : missing) {
    if (!copy->promoted_from.empty() && copy->state != CopyState::kAbandoned) continue;
    if (copy->is_missing() && copy->state == CopyState::kBound) continue;  // the user decides
    // Tasks that came after it was abandoned wait for the end of this row.
    const auto may_create_it = [is_abandoned =
                                    copy->state == CopyState::kAbandoned](const auto& task) {
      return !is_abandoned || task->connectivity == Connectivity::kFenced;
    };
    if (std::ranges::none_of(state::tasks_using(draft, *copy), may_create_it))
      draft.remove<VolumeCopy>(copy->id);
  }
}

void record_mirrors(state::Draft& draft, NodeId node, const wire::VolumeInventory& inventory) {
  const auto volume_named = [&](const std::string& name) {
    const auto found = std::ranges::find(inventory.volumes, name, &VolumeSummary::name);
    return found == inventory.volumes.end() ? nullptr : &*found;
  };
  for (const Ref<VolumeCopy>& known : draft.copies_on(node)) {
    if (known->mirrors.empty()) continue;
    VolumeCopy copy = *known;
    for (VolumeMirror& mirror : copy.mirrors) {
      mirror.is_failing = std::ranges::count(inventory.failing_mirrors, mirror.id) > 0;
      const auto report =
          std::ranges::find(inventory.findings, mirror.id, &wire::FindingsReport::mirror);
      if (report != inventory.findings.end()) mirror.findings = report->findings;
      mirror.is_held = knows_lineage(draft) && std::ranges::count(inventory.holds, mirror.id,
                                                                  &wire::HoldReport::mirror) > 0;
    }
    // Its node sets a mirror aside that the tables do not have.
    std::erase_if(copy.mirrors, [&](const VolumeMirror& one) {
      return std::ranges::count(inventory.holds, wire::HoldReport{one.id, true}) > 0;
    });
    if (copy != *known) draft.put(std::move(copy));
  }
  for (const Ref<VolumeCopy>& known : draft.copies_on(node)) {
    if (!known->move) continue;
    VolumeCopy copy = *known;
    const VolumeSummary* const volume = volume_named(copy.name);
    if (volume == nullptr || volume->is_absent) copy.move_error = "the volume is missing";
    // Without a report, the pass has ended, and the tasks must not stop before the next catches up.
    if (copy.move->phase == MovePhase::kCaughtUp) copy.move->phase = MovePhase::kCopying;
    for (const wire::MoveReport& report : inventory.moves) {
      if (report.move != copy.move->id || report.name != copy.name) continue;
      copy.move->phase = std::max(copy.move->phase, MovePhase::kCaughtUp);
      copy.move_error = report.error;
    }
    if (volume != nullptr && volume->handed_over == copy.move->id && copy.stops_tasks())
      copy.move->phase = MovePhase::kHandedOver;
    if (copy != *known) draft.put(std::move(copy));
  }
  record_verifications(draft, node, inventory);
  if (!inventory.has_mirrors) return;
  for (const Ref<VolumeCopy>& listed : draft.base().copies_mirrored_on(node)) {
    const Ref<VolumeCopy> known = draft.find<VolumeCopy>(listed->id);
    if (!known) continue;
    VolumeCopy copy = *known;
    const VolumeSummary* const volume = volume_named(copy.name);
    const bool awaits_demotion = volume != nullptr && !volume->handed_over.empty();
    copy.mirrors.clear();
    for (VolumeMirror mirror : known->mirrors) {
      if (mirror.node_id == node && !awaits_demotion) {
        const auto found = std::ranges::find(inventory.mirrors, mirror.id, &MirrorSummary::id);
        if (mirror.is_discarded && found == inventory.mirrors.end()) continue;
        mirror.is_complete = found != inventory.mirrors.end() && found->is_complete;
        mirror.damage.reset();
        if (mirror.is_complete && found->damage)
          mirror.damage = VolumeDamage{copy.node_id, found->damage->what.description};
        mirror.lacks_room = found != inventory.mirrors.end() && found->lacks_room;
      }
      copy.mirrors.push_back(mirror);
    }
    if (copy != *known) draft.put(std::move(copy));
  }
}

void record_unfenced_writers(state::Draft& draft, NodeId node, const std::vector<TaskId>& writers) {
  if (!draft.cluster() || draft.cluster()->feature_level < kUnfencedWriterLevel) return;
  for (const Ref<Task>& known : draft.tasks_of_node(node)) {
    const bool is_unfenced = std::ranges::contains(writers, known->id);
    if (known->is_unfenced == is_unfenced || !state::holds_reservation(*known)) continue;
    Task task = *known;
    task.is_unfenced = is_unfenced;
    draft.put(std::move(task));
  }
}

void record_host_paths(state::Draft& draft, NodeId node, const HostPaths& paths) {
  if (paths.empty()) return;
  for (const Ref<VolumeCopy>& known : draft.copies_on(node)) {
    const HostPath* const found = find_path(paths, known->name);
    if (!known->is_host_path() || found == nullptr) continue;
    const bool is_missing = found->kind == HostPathKind::kMissing;
    const bool is_needed = !state::tasks_using(draft, *known).empty() ||
                           (known->exists() && !live_claims(draft, {known}).empty());
    VolumeCopy copy = *known;
    const auto creates_it = [&](const auto& one) {
      return is_created_again(*one->spec.task, found);
    };
    if (!is_missing || std::ranges::any_of(draft.services(), creates_it))
      copy.presence = CopyPresence::kPresent;
    else if (copy.exists())
      copy.presence = CopyPresence::kAbsent;
    if (!found->holds_data() || (is_missing && !is_needed))
      draft.remove<VolumeCopy>(copy.id);
    else if (copy != *known)
      draft.put(std::move(copy));
  }
  for (const Ref<Task>& task : draft.tasks_of_node(node)) {
    const Ref<Service> service = draft.service(task->service_id);
    if (service && state::may_be_bound(*service) && has_bind_sources(*task->spec) &&
        task->desired_state <= TaskState::kComplete && state::holds_reservation(*task))
      bind_volumes(draft, *service, *task, paths);
  }
}

void bind_volumes_in_use(state::Draft& draft, const Service& service) {
  if (!state::may_be_bound(service)) return;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
    // The upgrade may have come with a reboot, which has ended the task.
    const bool is_about_to_restart =
        task->desired_state == TaskState::kRunning && !task->status.container.container_id.empty();
    if (is_about_to_restart ||
        (task->desired_state <= TaskState::kComplete && state::holds_reservation(*task)))
      bind_volumes(draft, service, *task);
  }
}

}  // namespace es::volumes
