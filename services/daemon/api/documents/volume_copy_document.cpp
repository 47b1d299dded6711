#include "services/daemon/api/documents/volume_copy_document.h"

#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"
#include "core/volumes/old_copies.h"

namespace es::daemon::api {

namespace {

std::optional<std::string> unless_empty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

void add_failover(const state::Tables& tables, const VolumeCopy& copy,
                  schema::VolumeOverview& out) {
  if (copy.wants_failover()) {
    out.is_failover_armed =
        copy.failover.state == FailoverState::kArmed && copy.failover.obstacle.empty();
    out.failover_obstacle = unless_empty(copy.failover.obstacle);
    if (copy.failover.state == FailoverState::kArming && !out.failover_obstacle)
      out.failover_obstacle = "its mirror is too old, or its two nodes do not reach each other";
  }
  const std::string name = copy.is_old_copy() ? copy.set_aside->original_name : copy.name;
  for (const auto& other : tables.copies_named(name)) {
    const std::optional<PastFailover>& past =
        copy.is_old_copy() ? other->failed_over : copy.failed_over;
    // A board that was removed will not bring its copy.
    if (!past || !tables.node(other->node_id) ||
        past->old_copy != (copy.is_old_copy() ? copy.name : set_aside_name(*other)))
      continue;
    out.failed_over_from = past->hostname;
    if (past->fault != DiskFault::kNone && !copy.is_absent()) out.fault = past->fault;
    out.lost_span_s = past->lost_span.ns / seconds(1).ns + 1;
  }
}

bool is_sound_copy(const state::Draft& draft, const VolumeCopy& old) {
  return std::ranges::any_of(
      draft.copies_named(old.set_aside->original_name),
      [&](const auto& volume) { return std::ranges::count(volume->sound_copies, old.id) > 0; });
}

// The advice for a damaged volume names its sound copies, together with what their removal means.
std::vector<std::string> copies_in_the_way(const state::Draft& draft, const VolumeMirror& mirror) {
  constexpr size_t kMaxNames = 2 * kMaxVolumesPerMove;
  std::vector<std::string> names;
  if (!volumes::needs_room(draft, mirror)) return names;
  for (const auto& copy : draft.copies_on(mirror.node_id)) {
    if (copy->is_old_copy() && !copy->is_discarded() && !is_sound_copy(draft, *copy))
      names.push_back(copy->name);
  }
  std::ranges::sort(names);
  names.resize(std::min(names.size(), kMaxNames));
  return names;
}

// A mirror that was made after a damage has that, too. So the advice is always the oldest one.
void add_sound_copies(const state::Draft& draft, const VolumeCopy& kept,
                      schema::VolumeOverview& out) {
  auto copies = draft.copies_named(kept.set_aside->original_name);
  std::erase_if(copies, [](const auto& copy) { return copy->state == CopyState::kAbandoned; });
  for (const auto& damaged : copies) {
    if (std::ranges::count(damaged->sound_copies, kept.id) == 0) continue;
    if (copies.size() > 1 || damaged->state != CopyState::kBound)
      out.damaged_node = state::hostname_of(draft, *damaged);
    for (const auto& member : volumes::mounted_together(draft, damaged)) {
      if (const auto sound = state::sound_copy_of(draft, *member))
        out.sound_copies[member->name] = sound->name;
    }
  }
}

}  // namespace

schema::VolumeOverview volume_overview(const state::Tables& tables, const VolumeCopy& copy) {
  const state::Draft draft(tables);
  schema::VolumeOverview out;
  out.name = copy.name;
  out.node_id = copy.node_id;
  out.node = state::hostname_of(draft, copy);
  out.state = copy.state;
  out.exists = copy.exists();
  out.is_absent = copy.is_absent();
  if (copy.fault != DiskFault::kNone) out.fault = copy.fault;
  if (copy.is_old_copy()) {
    out.set_aside = copy.set_aside->reason;
    add_sound_copies(draft, copy, out);
    out.group_copies = volumes::set_aside_together(draft, copy);
    out.original_name = copy.set_aside->original_name;
    if (copy.set_aside->verdict) out.kinship = copy.set_aside->verdict->kinship;
    if (copy.set_aside->damage) out.damage = state::damage_text(draft, *copy.set_aside->damage);
  }
  if (const auto kept = state::sound_copy_of(draft, copy))
    out.present_damage = state::damage_text(draft, *kept->set_aside->damage);
  out.has_options = copy.has_options;
  out.is_in_backup = state::is_in_last_backup(draft, copy);
  out.not_saved = unless_empty(state::why_not_saved(draft, copy));
  if (!copy.traits.conflict.empty() && !state::VolumeNames(draft).service_of(draft, copy).empty())
    out.conflict = copy.traits.conflict;
  out.has_mirrors = !copy.mirrors.empty();
  for (const VolumeMirror& one : copy.mirrors) out.mirror_nodes.push_back(one.node_id);
  out.is_being_restored = !copy.replacement.empty();
  if (copy.is_mirrored()) {
    out.requested_comparisons = copy.mirror->requested_comparisons;
    out.max_age_s = copy.mirror->max_age.ns / seconds(1).ns;
    out.freeze_timeout_s = static_cast<double>(copy.mirror->freeze_timeout.ns) / 1e9;
    for (const VolumeMirror& one : copy.mirrors) {
      if (one.is_discarded) continue;
      out.mirrors.push_back({one.id, one.node_id, state::hostname_of(draft, one.node_id),
                             one.is_complete, unless_empty(one.findings.full_read_reason),
                             one.findings.comparison, unless_empty(one.findings.difference),
                             one.findings.is_of_owner, copies_in_the_way(draft, one), one.is_held});
    }
  }
  add_failover(tables, copy, out);
  if (copy.move) {
    out.moving_to = state::hostname_of(draft, copy.move->to);
    out.move_phase = copy.move->phase;
  } else if (!copy.move_error.empty()) {
    out.move_error = copy.move_error;
  }
  return out;
}

schema::VolumeOverview with_group(schema::VolumeOverview out, volumes::MountIndex& mounts,
                                  const state::Ref<VolumeCopy>& copy) {
  if (copy->state != CopyState::kBound || copy->has_options) return out;
  for (const state::Ref<VolumeCopy>& member : mounts.group_of(copy)) {
    if (!member->has_options) out.group.push_back(member->name);
  }
  std::ranges::sort(out.group);
  return out;
}

}  // namespace es::daemon::api
