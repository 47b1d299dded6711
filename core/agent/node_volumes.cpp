#include "core/agent/node_volumes.h"

#include <algorithm>
#include <utility>

#include "core/model/task_volumes.h"

namespace es::agent {

using Change = ports::MirrorChange;

void NodeVolumes::set_inventory(std::vector<VolumeSummary> volumes) {
  std::ranges::sort(volumes, {}, &VolumeSummary::name);
  for (VolumeSummary& one : volumes) {
    const VolumeSummary* const known = find_volume(one.name);
    if (known == nullptr || known->fault == DiskFault::kNone || one.is_absent ||
        known->created_at != one.created_at)
      continue;
    one.fault = known->fault;
    one.is_absent = true;
  }
  // A pass changes the stamp, which concerns the leader only after a restore.
  const auto is_same = [](VolumeSummary known, const VolumeSummary& listed) {
    known.stamp = listed.stamp;
    return known == listed;
  };
  if (!volumes_ || !std::ranges::equal(*volumes_, volumes, is_same)) mark_unreported();
  volumes_ = std::move(volumes);
}

std::set<std::string> NodeVolumes::find_damaged(Instant now, Instant& next) {
  std::set<std::string> damaged;
  if (!assignments_) return damaged;
  std::erase_if(damaged_since_, [&](const auto& found) {
    return std::ranges::none_of(assignments_->leases, [&](const wire::LeaseAssignment& lease) {
      return lease.is_armed && lease.mirror == found.first;
    });
  });
  const std::vector<wire::OutgoingMirror>& outgoing = assignments_->outgoing;
  for (const auto& [id, since] : damaged_since_) {
    const auto first = std::ranges::find(outgoing, id, &wire::OutgoingMirror::id);
    if (first == outgoing.end() || now >= since + kDamageFailoverTimeout) continue;
    next = earlier(next, since + kDamageFailoverTimeout);
    for (const wire::OutgoingMirror& member : outgoing) {
      if (member.id == id || (!member.group.empty() && member.group == first->group))
        damaged.insert(member.name);
    }
  }
  return damaged;
}

Instant NodeVolumes::apply_faults(Instant now, DiskFault fault) {
  // The host reports a read-only disk one poll after it has found it.
  const Duration known_for = fault == DiskFault::kHung ? kHungDiskTimeout : seconds(10);
  faulty_since_ = fault == DiskFault::kNone ? kNever : earlier(faulty_since_, now - known_for);
  if (!volumes_) return kNever;
  Instant next = kNever;
  const std::set<std::string> damaged = find_damaged(now, next);
  std::set<std::string> lost;
  for (size_t i = 0; assignments_ && faulty_since_ != kNever && i < assignments_->outgoing.size();
       ++i) {
    const wire::OutgoingMirror& one = assignments_->outgoing[i];
    const Instant due = faulty_since_ + std::max(one.settings.failover_delay, kHungDiskTimeout);
    if (now >= due)
      lost.insert(one.name);
    else
      next = earlier(next, due);
  }
  for (VolumeSummary& one : *volumes_) {
    const DiskFault own = behind_mirror_.contains(one.name) ? DiskFault::kLostWrites
                          : damaged.contains(one.name)      ? DiskFault::kDamaged
                          : lost.contains(one.name)         ? fault
                                                            : DiskFault::kNone;
    if (own == one.fault || (one.is_absent && one.fault == DiskFault::kNone)) continue;
    one.fault = own;
    one.is_absent = own != DiskFault::kNone;
    mark_unreported();
  }
  return next;
}

const VolumeSummary* NodeVolumes::lost_in_group(const std::string& name) const {
  if (const VolumeSummary* const own = find_volume(name); own != nullptr && own->is_absent)
    return own;
  if (!assignments_) return nullptr;
  const auto own = std::ranges::find(assignments_->outgoing, name, &wire::OutgoingMirror::name);
  if (own == assignments_->outgoing.end() || own->group.empty()) return nullptr;
  for (const wire::OutgoingMirror& other : assignments_->outgoing) {
    const VolumeSummary* const volume =
        other.group == own->group ? find_volume(other.name) : nullptr;
    if (volume != nullptr && volume->is_absent) return volume;
  }
  return nullptr;
}

void NodeVolumes::set_mirrors(Instant now, std::vector<MirrorSummary> mirrors) {
  std::ranges::sort(mirrors, {}, &MirrorSummary::id);
  mirrors_ = std::move(mirrors);
  mirrors_seen_at_ = now;
  mark_unreported();
}

void NodeVolumes::pass_changed(Instant now, VolumeMirrorId mirror,
                               const std::optional<Status>& result, std::vector<Effect>& effects) {
  const auto reports = [this] { return std::pair(passes_.move_reports(), passes_.failing()); };
  const auto before = reports();
  passes_.changed(now, mirror, result);
  if (reports() != before) mark_unreported();
  if (!result || result->ok()) return;
  if (result->error().reason == Reason::kProvenDamage) damaged_since_.emplace(mirror, now);
  for (const wire::MirrorReadings& failure : passes_.failures()) {
    if (failure.id != mirror) continue;
    effects.emplace_back(LogRecord{LogLevel::kWarn,
                                   "volumes",
                                   "cannot copy a volume to another node",
                                   {{"volume", failure.volume}, {"reason", failure.error}}});
  }
}

std::vector<MirrorSummary> NodeVolumes::mirrors_at(Instant now) const {
  std::vector<MirrorSummary> all = mirrors_.value_or(std::vector<MirrorSummary>());
  for (MirrorSummary& one : all) {
    if (one.age) one.age = *one.age + (now - mirrors_seen_at_);
  }
  return all;
}

std::optional<wire::VolumeInventory> NodeVolumes::take_inventory(Instant now) {
  if (std::exchange(is_reported_, true) || !volumes_) return std::nullopt;
  wire::VolumeInventory inventory = self_report_;
  inventory.volumes = *volumes_;
  inventory.mirrors = mirrors_at(now);
  inventory.moves = passes_.move_reports();
  inventory.has_mirrors = mirrors_.has_value();
  inventory.paths = paths_.found();
  inventory.failing_mirrors = passes_.failing();
  for (VolumeSummary& volume : inventory.volumes) volume.record = {volume.record.lineage};
  for (MirrorSummary& mirror : inventory.mirrors) mirror.record = {};
  return inventory;
}

void NodeVolumes::set_lease_reports(std::vector<LeaseReport> reports) {
  if (std::exchange(self_report_.leases, std::move(reports)) != self_report_.leases)
    mark_unreported();
}

void NodeVolumes::set_unfenced_writers(std::vector<TaskId> tasks) {
  std::vector<TaskId>& known = self_report_.unfenced_writers;
  if (std::exchange(known, std::move(tasks)) != known) mark_unreported();
}

void NodeVolumes::set_disk_low(bool is_low) {
  if (std::exchange(self_report_.is_disk_low, is_low) != is_low) mark_unreported();
}

void NodeVolumes::set_holds(std::vector<wire::HoldReport> holds) {
  if (std::exchange(self_report_.holds, std::move(holds)) != self_report_.holds) mark_unreported();
}

void NodeVolumes::set_findings(const wire::FindingsReport& report) {
  if (std::ranges::count(self_report_.findings, report) > 0 || !assignments_) return;
  std::erase_if(self_report_.findings, [&](const wire::FindingsReport& one) {
    return one.mirror == report.mirror ||
           (std::ranges::count(assignments_->outgoing, one.mirror, &wire::OutgoingMirror::id) ==
                0 &&
            std::ranges::count(assignments_->volumes, one.mirror,
                               &wire::AbandonedVolume::demoted_to) == 0);
  });
  self_report_.findings.push_back(report);
  mark_unreported();
}

std::optional<Duration> NodeVolumes::mirror_age(Instant now, VolumeMirrorId id) const {
  const MirrorSummary* const mirror = find_mirror(id);
  if (mirror == nullptr || !mirror->is_complete || !mirror->age) return std::nullopt;
  return *mirror->age + (now - mirrors_seen_at_);
}

std::vector<wire::MirrorReadings> NodeVolumes::readings(Instant now) const {
  std::vector<wire::MirrorReadings> all = passes_.failures();
  for (const MirrorSummary& one : mirrors_at(now)) {
    if (one.is_complete && one.age) all.push_back({one.id, one.name, one.age->ns});
  }
  return all;
}

void NodeVolumes::set_assignments(const wire::VolumeAssignments& assignments) {
  const wire::VolumeAssignments before = assignments_.value_or(wire::VolumeAssignments());
  // This node may not have what it must get rid of, and nothing else would say so.
  if (before.volumes != assignments.volumes || before.incoming != assignments.incoming)
    mark_unreported();
  assignments_ = assignments;
  passes_.assign(assignments.outgoing);
  paths_.set_requested(assignments.paths, assignments.bound_paths);
}

std::optional<wire::VolumeInventory> NodeVolumes::listed() const {
  if (!volumes_) return std::nullopt;
  wire::VolumeInventory inventory{*volumes_};
  inventory.has_mirrors = mirrors_.has_value();
  if (mirrors_) inventory.mirrors = *mirrors_;
  return inventory;
}

const VolumeSummary* NodeVolumes::find_volume(const std::string& name) const {
  if (!volumes_) return nullptr;
  const auto found = std::ranges::lower_bound(*volumes_, name, {}, &VolumeSummary::name);
  return found == volumes_->end() || found->name != name ? nullptr : &*found;
}

const MirrorSummary* NodeVolumes::find_mirror(VolumeMirrorId id) const {
  if (!mirrors_) return nullptr;
  const auto found = std::ranges::lower_bound(*mirrors_, id, {}, &MirrorSummary::id);
  return found == mirrors_->end() || found->id != id ? nullptr : &*found;
}

bool NodeVolumes::has_mirror(VolumeMirrorId id) const { return find_mirror(id) != nullptr; }

const MirrorDamage* NodeVolumes::damage_of(VolumeMirrorId id) const {
  const MirrorSummary* const found = find_mirror(id);
  return found != nullptr && found->damage ? &*found->damage : nullptr;
}

bool NodeVolumes::may_fail_over(const MirrorDamage& damage) const {
  return std::ranges::any_of(assignments_->incoming, [&](const wire::IncomingMirror& member) {
    const MirrorDamage* const other = damage_of(member.id);
    return member.armed_epoch != 0 && other != nullptr && other->id == damage.id;
  });
}

bool NodeVolumes::was_promoted(VolumeMirrorId id, const std::string& name) const {
  const VolumeSummary* const volume = find_volume(name);
  if (volume == nullptr) return is_in_transit(name);
  return mirrors_ && !has_mirror(id) && volume->handed_over.empty();
}

const VolumeSummary* NodeVolumes::absent_volume_of(const LocalTask& local) const {
  if (!volumes_) return nullptr;
  const auto found = std::ranges::find_if(*volumes_, [&](const VolumeSummary& one) {
    return one.is_absent && (std::ranges::count(local.volumes, one.name) > 0 ||
                             one.name.starts_with(anonymous_volume_prefix(local.task)));
  });
  return found == volumes_->end() ? nullptr : &*found;
}

void NodeVolumes::add_kept_volumes(LocalTask& local) const {
  if (!has_compose_defaults(*local.task.spec)) return;
  const auto add = [&](const std::string& name) {
    if (may_get_kept_volume(local.task, name) && std::ranges::count(local.volumes, name) == 0)
      local.volumes.push_back(name);
  };
  for (size_t i = 0; volumes_ && i < volumes_->size(); ++i) add((*volumes_)[i].name);
  std::ranges::for_each(unconfirmed_, add);
  std::ranges::for_each(without_lease_, add);
  for (size_t i = 0; assignments_ && i < assignments_->incoming.size(); ++i) {
    if (assignments_->incoming[i].promoted_at) add(assignments_->incoming[i].name);
  }
}

bool NodeVolumes::is_only_shared_writer(const LocalTask& local) const {
  if (!local.task.is_only_replica || paths_.ties(local)) return false;
  bool writes = false;
  for (const Mount& mount : local.task.spec->container.mounts) {
    const VolumeSummary* const volume = mount.is_volume() ? find_volume(mount.source) : nullptr;
    if (volume != nullptr && volume->is_bindable) return false;
    const bool is_shared =
        mount.type == MountType::kBind
            ? has_shared_binds(*local.task.spec) && !mount.source.ends_with(".sock")
            : Volume{{}, {}, mount.volume.driver.options}.is_nfs() ||
                  (volume != nullptr && volume->traits.is_nfs);
    writes = writes || (is_shared && !mount.read_only);
  }
  return writes;
}

std::optional<std::string> NodeVolumes::obstacle_to_open(
    const std::string& name, const std::vector<std::string>& all) const {
  if (is_abandoned(name)) return "waiting until volume " + name + " is set aside";
  if (is_in_transit(name)) return "waiting for the move of volume " + name;
  if (const VolumeSummary* const volume = find_volume(name); volume != nullptr && volume->is_absent)
    return "waiting for volume " + name +
           (volume->fault == DiskFault::kNone
                ? ", which is missing; is its disk connected?"
                : ", whose disk " + std::string(disk_fault_text(volume->fault)));
  // Only the first volume of a group has a stamp, so its fault stands for all.
  if (const VolumeSummary* const lost = lost_in_group(name);
      lost != nullptr && lost->fault != DiskFault::kNone)
    return "waiting for volume " + lost->name + ", whose disk " + disk_fault_text(lost->fault);
  if (assignments_ && assignments_->replacements.contains(name))
    return "waiting until volume " + name + " is restored";
  if (unconfirmed_.contains(name))
    return "waiting until a leader or its mirror's node confirms that this node still owns "
           "volume " +
           name;
  if (!without_lease_.contains(name)) return std::nullopt;
  std::string names = name;
  for (const std::string& other : all) {
    if (other != name && without_lease_.contains(other)) names += " " + other;
  }
  return "waiting for the lease of volume " + name +
         "; if no other board runs, use `edgeswarm volume unfence " + names + "` on this one";
}

bool NodeVolumes::is_abandoned(const std::string& name) const {
  return assignments_ &&
         std::ranges::count(assignments_->volumes, name, &wire::AbandonedVolume::name) > 0;
}

bool NodeVolumes::is_in_transit(const std::string& name) const {
  const VolumeSummary* const volume = find_volume(name);
  if (volume != nullptr && (!volume->handed_over.empty() || passes_.is_handing_over(name)))
    return true;
  return assignments_ && std::ranges::any_of(assignments_->incoming, [&](const auto& one) {
           return one.promoted_at && one.name == name &&
                  (volume == nullptr || volume->created_at != *one.promoted_at);
         });
}

void NodeVolumes::add_abandonments(const IsVolumeOpen& is_open, Requests& requests) const {
  for (const auto& [name, new_name, demoted_to, set_aside, digest] : assignments_->volumes) {
    const VolumeSummary* const volume = find_volume(name);
    if (volume == nullptr || find_volume(new_name) != nullptr || is_open(name)) continue;
    if (!digest.empty()) {
      const bool differs =
          std::ranges::count(self_report_.findings, demoted_to, &wire::FindingsReport::mirror) > 0;
      if (differs || volume->handed_over == verification_mark(demoted_to)) continue;
      requests[demoted_to.to_string()] = MirrorRequest{Change{.kind = Change::Kind::kVerify,
                                                              .mirror = demoted_to,
                                                              .name = name,
                                                              .created_at = volume->created_at,
                                                              .digest = digest}};
    } else if (demoted_to.empty() || volume->handed_over.empty()) {
      // One that was not handed over may have changes that the new owner lacks.
      requests[new_name] = SetVolumeAside{name, new_name, set_aside};
    } else {
      requests[new_name] = MirrorRequest{Change{Change::Kind::kDemote, demoted_to, name}};
    }
  }
}

void NodeVolumes::add_volume_changes(const IsVolumeOpen& is_open, Requests& requests) const {
  add_abandonments(is_open, requests);
  // A global task or a user may have created a volume with the name of a mirror just before its promotion.
  for (const wire::IncomingMirror& one : assignments_->incoming) {
    const VolumeSummary* const other = one.promoted_at ? find_volume(one.name) : nullptr;
    if (other == nullptr || other->created_at == *one.promoted_at || !other->handed_over.empty() ||
        !has_mirror(one.id) || is_open(one.name))
      continue;
    const std::string new_name = set_aside_name(one.name, ".abandoned-", one.id.to_string());
    requests[new_name] = SetVolumeAside{one.name, new_name, {SetAsideReason::kAbandoned, one.name}};
  }
  Labels due = assignments_->replacements;
  std::erase_if(due, [&](const auto& one) { return find_volume(one.second) == nullptr; });
  // No task and no pass may see only a part of a group restored.
  if (!due.empty() &&
      std::ranges::none_of(due, [&](const auto& one) { return is_open(one.first); }))
    requests[due.begin()->second] = MirrorRequest{
        Change{.kind = Change::Kind::kReplace, .name = due.begin()->first, .replacements = due}};
  for (const auto& [name, reason] : assignments_->discarded) {
    const VolumeSummary* const volume = find_volume(name);
    if (volume != nullptr && !is_open(name) && (!volume->is_bindable || volume->set_aside))
      requests["/" + name] = MirrorRequest{Change{Change::Kind::kDiscard, {}, name}};
  }
  for (const auto& [name, created_at, record] : assignments_->records) {
    const VolumeSummary* const volume = find_volume(name);
    if (volume != nullptr && !volume->is_absent && volume->created_at == created_at &&
        completed_by(volume->record, record) != volume->record)
      requests[name + "/record"] = MirrorRequest{Change{
          .kind = Change::Kind::kRecord, .name = name, .created_at = created_at, .record = record}};
  }
  for (const VolumeSummary& volume : *volumes_) {
    if (!volume.handed_over.empty() && !is_abandoned(volume.name) &&
        !passes_.has_move(volume.handed_over))
      requests[volume.name] = MirrorRequest{Change{Change::Kind::kTakeBack, {}, volume.name}};
  }
}

void NodeVolumes::add_mirror_changes(Requests& requests) const {
  const std::vector<wire::IncomingMirror>& incoming = assignments_->incoming;
  for (const MirrorSummary& mirror : *mirrors_) {
    const auto assigned = std::ranges::find(incoming, mirror.id, &wire::IncomingMirror::id);
    Change change{Change::Kind::kRemove, mirror.id};
    if (mirror.damage && (assigned == incoming.end() || !assigned->promoted_at)) {
      if (may_fail_over(*mirror.damage)) continue;
      // The ID of the mirror stays in use for the next one.
      change = {Change::Kind::kSetAside, mirror.id, set_aside_name(mirror.name, mirror.damage->id)};
      change.damage = mirror.damage->what;
    } else if (assigned == incoming.end()) {  // it may be the last copy of the data
      if (mirror.is_complete)
        change = {Change::Kind::kSetAside, mirror.id, set_aside_name(mirror.name, mirror.id)};
    } else if (assigned->promoted_at) {
      if (!mirror.is_complete || find_volume(assigned->name) != nullptr ||
          leased_.contains(mirror.id))
        continue;
      change = {Change::Kind::kPromote, mirror.id, assigned->name, *assigned->promoted_at};
    } else if (!assigned->is_discarded) {
      continue;
    }
    requests[mirror.id.to_string() + "/" + change.name] = MirrorRequest{change};
  }
}

void NodeVolumes::log_deletion(const Effect& request, std::vector<Effect>& effects) const {
  const auto* const call = std::get_if<MirrorRequest>(&request);
  const Change* const change = call != nullptr ? std::get_if<Change>(&call->call) : nullptr;
  if (change == nullptr) return;
  const auto log = [&](Literal message, const std::string& name, std::string_view reason) {
    effects.emplace_back(
        LogRecord{LogLevel::kInfo, "volumes", message, {{"volume", name}, {"reason", reason}}});
  };
  if (change->kind == Change::Kind::kDiscard)
    log("deleting volume", change->name, assignments_->discarded.at(change->name));
  if (change->kind != Change::Kind::kRemove) return;
  const bool is_assigned =
      std::ranges::count(assignments_->incoming, change->mirror, &wire::IncomingMirror::id) > 0;
  for (const MirrorSummary& mirror : *mirrors_) {
    if (mirror.id != change->mirror) continue;
    log("deleting mirror", mirror.name,
        is_assigned ? "its volume no longer needs a mirror on this node"
                    : "it is incomplete, and its volume is gone");
  }
}

Instant NodeVolumes::tick(Instant now, const IsVolumeOpen& is_open, std::vector<Effect>& effects) {
  if (!assignments_ || !volumes_) return kNever;
  MirrorRequest::Accept accepted;
  for (const wire::IncomingMirror& one : assignments_->incoming) {
    const VolumeSummary* const volume = find_volume(one.name);
    const bool awaits_demotion = volume != nullptr && !volume->handed_over.empty();
    if (!one.is_discarded && !one.promoted_at && !awaits_demotion) accepted[one.id] = one.from;
  }
  if (std::exchange(accepted_, accepted) != accepted) effects.emplace_back(MirrorRequest{accepted});

  Requests requests;
  add_volume_changes(is_open, requests);
  if (mirrors_) add_mirror_changes(requests);
  std::erase_if(requested_at_, [&](const auto& one) {
    return !requests.contains(one.first) || now >= one.second + kSetAsideInterval;
  });
  Instant next = passes_.tick(now, *volumes_, is_open, effects);
  for (auto& [key, effect] : requests) {
    const auto [requested, is_new] = requested_at_.emplace(key, now);
    if (is_new) {
      log_deletion(effect, effects);
      effects.push_back(std::move(effect));
    }
    next = earlier(next, requested->second + kSetAsideInterval);
  }
  return next;
}

}  // namespace es::agent
