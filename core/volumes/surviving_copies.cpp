#include "core/volumes/surviving_copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/model/task_volumes.h"
#include "core/state/bounds.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/inventory.h"
#include "core/volumes/rivals.h"
#include "core/volumes/transitions.h"

namespace es::volumes {
namespace {

using state::Ref;

// A newer program may have converted the data, so the backup's image must not open it. A release that
// was under way at the backup has left the data with the previous image, which is no obstacle.
void bar_older_versions(const state::Draft& draft, const std::vector<CopyUser>& users,
                        VolumeCopy& copy) {
  for (const CopyUser& user : users) {
    const Ref<Service> service = draft.service_by_name(user.claim.service);
    if (!service || user.image == 0 || !knows_lineage(draft)) continue;
    const auto has_image = [&](const ServiceSpec& spec) {
      return image_hash(spec.task->container.image) == user.image;
    };
    if (!has_image(service->spec) &&
        !(service->previous_spec && has_image(*service->previous_spec)))
      copy.barred_versions[service->spec.name] = version_mark(*service->spec.task);
  }
}

// The restore may run on the board that had the volume, after its store was lost.
void take_over_own_copies(state::Draft& draft, const Node& node,
                          const std::vector<VolumeSummary>& volumes) {
  for (const VolumeSummary& volume : volumes) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(volume.name)) {
      const Ref<Node> owner = draft.node(copy->node_id);
      if (!copy->exists() || copy->created_at != volume.created_at || !owner ||
          !owner->is_unconfirmed)
        continue;
      fence_users(draft, *copy);
      VolumeCopy own = *copy;
      own.node_id = node.id;
      draft.put(std::move(own));
      break;
    }
  }
}

// The backup may show a promotion that has ended since. Without its mirror, it could never complete, so
// the copy counts as one that the node has had.
void end_past_promotions(state::Draft& draft, NodeId node, const wire::VolumeInventory& inventory) {
  if (!inventory.has_mirrors) return;
  for (const Ref<VolumeCopy>& known : draft.copies_on(node)) {
    if (known->promoted_from.empty() ||
        std::ranges::count(inventory.mirrors, known->promoted_from, &MirrorSummary::id) > 0)
      continue;
    VolumeCopy copy = *known;
    copy.promoted_from = {};
    copy.presence = CopyPresence::kPresent;
    draft.put(std::move(copy));
  }
}

// A mirror that was made after the backup may be the newest data of a lost board.
void adopt_mirrors(state::Draft& draft, NodeId node, const std::vector<MirrorSummary>& mirrors) {
  for (const MirrorSummary& mirror : mirrors) {
    std::vector<Ref<VolumeCopy>> bound = draft.copies_named(mirror.name);
    std::erase_if(bound, [](const auto& copy) { return copy->state != CopyState::kBound; });
    const Lineage& lineage = mirror.record.lineage;
    if (lineage.data != 0)
      std::erase_if(bound,
                    [&](const auto& copy) { return lineage_of(*copy).data != lineage.data; });
    if (!mirror.is_complete || bound.size() != 1 || !is_lost(draft, *bound.front())) continue;
    VolumeCopy copy = *bound.front();
    std::erase_if(copy.mirrors,
                  [&](const VolumeMirror& one) { return one.node_id == node && !one.is_complete; });
    const bool has_room = copy.node_id != node && copy.mirrors.size() < kMaxMirrorsPerCopy &&
                          copy.mirror_on(node) == nullptr;
    if (has_room && std::ranges::count(copy.mirrors, mirror.id, &VolumeMirror::id) == 0)
      copy.mirrors.push_back(
          {.id = mirror.id, .node_id = node, .is_complete = true, .is_adopted = true});
    const auto own = std::ranges::find(copy.mirrors, mirror.id, &VolumeMirror::id);
    if (own == copy.mirrors.end() || own->node_id != node) continue;
    if (knows_lineage(draft)) own->lineage = lineage;
    bar_older_versions(draft, mirror.record.users, copy);
    draft.put(std::move(copy));
  }
}

// The owner has returned. A node sets a mirror aside that the tables do not have.
void forget_adopted_mirrors(state::Draft& draft, NodeId owner) {
  for (const Ref<VolumeCopy>& known : draft.copies_on(owner)) {
    VolumeCopy copy = *known;
    if (!copy.is_missing() &&
        std::erase_if(copy.mirrors, [](const auto& one) { return one.is_adopted; }) > 0)
      draft.put(std::move(copy));
  }
}

void mark_missing_copies(state::Draft& draft, NodeId node,
                         const std::vector<VolumeSummary>& volumes) {
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if (copy->state != CopyState::kBound || !copy->exists() || copy->is_host_path() ||
        std::ranges::count(volumes, copy->name, &VolumeSummary::name) > 0)
      continue;
    VolumeCopy missing = *copy;
    missing.presence = CopyPresence::kMissing;
    missing.fault = DiskFault::kNone;
    fence_users(draft, missing);
    draft.put(std::move(missing));
  }
}

// Returns the records of the node's volumes and host directories, by their names. A board with an
// earlier version has none, so the tasks that still run count as users, too.
std::map<std::string, CopyRecord> records_in(const state::Draft& draft, const Node& node,
                                             const wire::SurvivorReport& report) {
  std::map<std::string, CopyRecord> records;
  for (const VolumeSummary& volume : report.inventory.volumes) {
    (records[volume.name] = volume.record).lineage = volume.lineage();
  }
  for (const wire::DirectoryRecord& directory : report.directories) {
    if (directory.path.starts_with('/')) records[directory.path].users = directory.users;
  }
  for (const Task& task : report.tasks) {
    if (task.status.container.container_id.empty()) continue;
    for (const std::string& name : state::bindable_volumes(draft, task, node.id, node.description))
      records[name].users = opened_by(records[name], copy_user_of(task), 0).users;
  }
  return records;
}

// No inventory lists host directories. A row is made only for one that a service of the backup mounts, and
// the node's next report on its paths removes the row if the directory holds no data.
void add_directory(state::Draft& draft, const Node& node, const std::string& path,
                   const CopyRecord& record, Prng& prng) {
  const bool is_mounted = std::ranges::any_of(record.users, [&](const CopyUser& user) {
    const Ref<Service> service = draft.service_by_name(user.claim.service);
    return service && state::may_be_bound(*service) && !has_shared_binds(*service->spec.task) &&
           std::ranges::count(bind_sources(*service->spec.task), path, &BindSource::path) > 0;
  });
  if (!is_mounted || state::copy_on(draft, path, node.id) || state::is_full<VolumeCopy>(draft))
    return;
  VolumeCopy copy;
  copy.id = VolumeCopyId::draw(prng);
  copy.name = path;
  copy.node_id = node.id;
  copy.hostname = node.description.hostname;
  copy.has_options = true;  // it is neither mirrored nor moved
  copy.presence = CopyPresence::kPresent;
  draft.put(std::move(copy));
}

// `saved` is the row that the backup has for this name on this node, or null.
Challenger take_record(state::Draft& draft, VolumeCopy copy, const Ref<VolumeCopy>& saved,
                       const CopyRecord& record) {
  const bool is_known = saved && saved->id == copy.id && saved->created_at == copy.created_at;
  // Other data may have come to this node under the name, so the backup's claims are not of this copy.
  if (saved && !is_known && !record.users.empty() && record.lineage.data != 0 &&
      record.lineage.data != lineage_of(*saved).data)
    copy.claims.clear();
  Challenger challenger{copy.id, copy.claims};
  for (const CopyUser& user : record.users) {
    const Ref<Service> service = draft.service_by_name(user.claim.service);
    if (service && service->spec.mode.replicated_job && !is_known) challenger.is_of_job = true;
    if (user.claim.slot != 0 && (!service || service->spec.mode.replicated) &&
        !copy.has_claim(user.claim))
      challenger.claims.push_back(user.claim);
  }
  challenger.is_unexplained =
      !is_known && record.lineage.data == 0 && record.users.empty() && copy.claims.empty();
  if (knows_lineage(draft)) copy.lineage = record.lineage;
  if (record.mirror && !record.users.empty() && !copy.has_options) {
    MirrorSettings& settings = copy.mirror ? *copy.mirror : copy.mirror.emplace();
    settings.max_age = record.mirror->max_age;
    settings.freeze_timeout = record.mirror->freeze_timeout;
    settings.failover_delay = record.mirror->failover_delay;
  }
  copy.barred_versions.clear();
  bar_older_versions(draft, record.users, copy);
  draft.put(std::move(copy));
  return challenger;
}

}  // namespace

void record_surviving_copies(state::Draft& draft, const Node& node,
                             const wire::SurvivorReport& report, Prng& prng) {
  const std::vector<VolumeSummary>& volumes = report.inventory.volumes;
  if (node.manager) take_over_own_copies(draft, node, volumes);
  end_past_promotions(draft, node.id, report.inventory);
  mark_missing_copies(draft, node.id, volumes);
  std::map<std::string, Ref<VolumeCopy>> saved;
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node.id)) saved[copy->name] = copy;
  record_volumes(draft, node.id, volumes, prng);
  record_mirrors(draft, node.id, report.inventory);
  forget_adopted_mirrors(draft, node.id);

  std::vector<Challenger> challengers;
  for (const auto& [name, record] : records_in(draft, node, report)) {
    if (name.starts_with('/')) add_directory(draft, node, name, record, prng);
    const Ref<VolumeCopy> copy = state::copy_on(draft, name, node.id);
    if (copy && copy->exists() && !copy->is_old_copy() &&
        (copy->state == CopyState::kUnbound || copy->state == CopyState::kBound))
      challengers.push_back(take_record(draft, *copy, saved[name], record));
  }
  resolve_rivals(draft, challengers);
  adopt_mirrors(draft, node.id, report.inventory.mirrors);
}

bool mounts_unusable_copy(const state::Draft& draft, const Node& node, const Task& task) {
  for (const std::string& name : state::bindable_volumes(draft, task, node.id, node.description)) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(name)) {
      const bool is_unusable = copy->node_id == node.id
                                   ? copy->state == CopyState::kAbandoned || copy->is_missing() ||
                                         split_brain_rival(draft, *copy)
                                   : copy->has_claim({task.service_name, task.slot});
      if (is_unusable) return true;
    }
  }
  return false;
}

}  // namespace es::volumes
