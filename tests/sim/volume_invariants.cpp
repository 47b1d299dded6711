#include "tests/sim/volume_invariants.h"

#include <algorithm>

#include "core/model/stack.h"
#include "core/volumes/moves.h"
#include "tests/sim/copy_invariants.h"

namespace es::sim {

std::string VolumeInvariants::check(Board& board, const std::vector<state::Event>& events) {
  owners_[board.id()] = &board;
  for (const state::Event& event : events) {
    if (const auto* service = std::get_if<state::Altered<Service>>(&event)) {
      const ServiceSpec& spec = service->object().spec;
      for (const auto& config : {spec.update, spec.rollback}) {
        if (config && config->order == UpdateOrder::kStartFirst) start_first_.insert(spec.name);
      }
    }
  }
  const state::Tables* tables = board.is_up() ? board.node()->tables() : nullptr;
  if (tables != nullptr && board.node()->leads() && !events.empty()) {
    for (const auto& [id, copy] : tables->rows<VolumeCopy>()) {
      const Board* owner = owners_[copy->node_id];
      if (tables->cluster()->restored_at != WallTime{} && owner != nullptr) {
        const auto node = tables->node(copy->node_id);
        const bool is_given_up = copy->state == CopyState::kAbandoned && !copy->set_aside->verdict;
        if (is_given_up && (!node || node->is_unconfirmed) &&
            copy->meta.updated_at >= tables->cluster()->restored_at)
          chosen_data_.insert(lineage_of(*copy).data);
        if (is_given_up ||
            (copy->state == CopyState::kAbandoned && chosen_data_.contains(lineage_of(*copy).data)))
          reachable_.erase(copy->created_at);
        else if (node && !node->is_unconfirmed && copy->exists() && !copy->is_old_copy())
          reachable_[copy->created_at] = owner;
      }
      if (copy->state != CopyState::kAbandoned || owner == nullptr) continue;
      const auto volume = owner->runtime().volumes().find(copy->name);
      if (volume != owner->runtime().volumes().end()) abandoned_.insert(volume->second.created_at);
    }
  }
  for (const state::Event& event : events) {
    const auto* copy = std::get_if<state::Altered<VolumeCopy>>(&event);
    if (copy != nullptr && !copy->after && copy->before->is_host_path()) {  // abandoned
      uint64_t& index = abandoned_paths_[{owners_[copy->before->node_id], copy->before->name}];
      index = std::max(index, copy->before->meta.version.index);
      std::erase_if(uses_, [&](const auto& use) {
        return use.first.second == copy->before->name &&
               use.second.board == owners_[copy->before->node_id];
      });
    }
    if (copy != nullptr && tables != nullptr && board.node()->leads()) {
      const state::Draft draft(*tables);
      if (const Status sound = check_copies(draft, copy->object().name); !sound.ok())
        return sound.error().message;
      if (copy->after && has_lost_with_group(draft, *copy->after) &&
          !(copy->before && copy->before->set_aside))
        lost_with_group_.insert(copy->after->created_at);
      if (copy->before && copy->after) note_returned_slots(draft, *copy->before, *copy->after);
    }
    if (copy != nullptr && copy->after) {
      // A manager that boots applies old changes again, which do not bind the directory anew.
      const auto old = abandoned_paths_.find({owners_[copy->after->node_id], copy->after->name});
      if (old != abandoned_paths_.end() && copy->after->meta.version.index > old->second)
        abandoned_paths_.erase(old);
    }
    if (copy != nullptr && tables != nullptr && board.node()->leads() && copy->before &&
        copy->after && copy->before->state == CopyState::kBound &&
        copy->after->state == CopyState::kAbandoned) {
      if (std::string violation = check_failover(*tables, *copy->before); !violation.empty())
        return "volume " + copy->before->name + " has failed over, but " + violation;
    }
    if (copy == nullptr || tables == nullptr || !board.node()->leads() || !copy->before ||
        !copy->after || !copy->before->stops_tasks() || copy->after->state != CopyState::kAbandoned)
      continue;
    if (std::string violation = check_move(*tables, *copy->before); !violation.empty())
      return "volume " + copy->before->name + " has moved, but " + violation;
  }
  for (const VolumeOpening& opening : board.runtime().take_openings()) {
    if (std::string violation = check_opening(board, opening); !violation.empty())
      return board.name() + " opens volume " + opening.volume.name + " " + violation;
  }
  return {};
}

// Only a running task can show a use that the backup lacks. Without one, a slot finds its data only if
// there is no other copy, and no other replica has used this one.
void VolumeInvariants::restored(const std::vector<const Board*>& found) {
  // If the new board of a volume is lost, the copy that the old one has handed over is the best one.
  std::erase_if(moved_,
                [&](const auto& one) { return std::ranges::count(found, one.second) == 0; });
  const auto service_of = [](const std::string& slot) { return slot.substr(0, slot.rfind('.')); };
  const auto before = uses_;
  std::erase_if(uses_, [&](const auto& use) {
    const auto& [slot, volume] = use.first;
    const auto copies = std::ranges::count_if(owners_, [&](const auto& one) {
      return one.second->runtime().volumes().contains(use.first.second);
    });
    const auto replicas = std::ranges::count_if(before, [&](const auto& one) {
      return one.first.second == use.first.second && one.second.board == use.second.board &&
             service_of(one.first.first) == service_of(use.first.first);
    });
    return volume.starts_with('/') || std::ranges::count(found, use.second.board) == 0 ||
           ((copies > 1 || replicas > 1) && !use.second.board->runtime().has_open(volume, slot));
  });
}

std::string VolumeInvariants::check_move(const state::Tables& tables, const VolumeCopy& old) {
  for (const auto& copy : tables.copies_named(old.name)) {
    const Board* const from = owners_[old.node_id];
    const Board* const to = owners_[copy->node_id];
    if (std::ranges::count(copy->mirrors, demoted_id(old), &VolumeMirror::id) == 0 ||
        from == nullptr || to == nullptr)
      continue;
    moved_[{old.name, old.created_at}] = to;
    const auto source = from->runtime().volumes().find(old.name);
    const Volume* const mirror = to->mirrors().find(copy->promoted_from);
    if (source == from->runtime().volumes().end()) continue;  // its card was replaced
    // After a power cut, the leader applies old changes again; the volume may have moved back since.
    if (source->second.created_at != old.created_at) continue;
    if (from->runtime().has_open(old.name))
      return "a container on " + from->name() + " has it open";
    if (!source->second.labels.contains(kHandedOverLabel)) return "its old disk does not say so";
    if (mirror != nullptr && label_value(mirror->labels, kOpenedLabel) !=
                                 label_value(source->second.labels, kOpenedLabel))
      return "its mirror on " + to->name() + " lacks changes";
  }
  return {};
}

std::string VolumeInvariants::check_failover(const state::Tables& tables, const VolumeCopy& old) {
  for (const auto& copy : tables.copies_named(old.name)) {
    const Board* const from = owners_[old.node_id];
    const Board* const to = owners_[copy->node_id];
    if (!copy->failed_over || copy->failed_over->old_copy != set_aside_name(old) ||
        from == nullptr || to == nullptr ||
        !failovers_.emplace(copy->created_at, Use{from, old.created_at}).second ||
        to->mirrors().find(copy->promoted_from) == nullptr)
      continue;
    const Duration lost =
        from->runtime().last_open(old.name) - to->mirrors().taken_at(copy->promoted_from);
    if (lost > max_failover_age(old.mirror->max_age) + kLeaseGuardTime)
      return "its mirror lacks the writes of " + age_text(lost);
  }
  return {};
}

bool VolumeInvariants::has_lost_with_group(const state::Draft& draft, const VolumeCopy& copy) {
  if (!copy.set_aside || !copy.set_aside->verdict) return false;
  for (const auto& winner : draft.copies_named(copy.name)) {
    const Board* const board = owners_[winner->node_id];
    if (winner->state != CopyState::kBound || board == nullptr) continue;
    for (const auto& member : volumes::mounted_together(draft, winner)) {
      const auto volume = board->runtime().volumes().find(member->name);
      if (member != winner && volume != board->runtime().volumes().end() &&
          volume->second.record.lineage.is_opened)
        return true;
    }
  }
  return false;
}

void VolumeInvariants::note_returned_slots(const state::Draft& draft, const VolumeCopy& before,
                                           const VolumeCopy& after) {
  if (before.presence != CopyPresence::kExpected) return;
  for (const VolumeClaim& claim : before.claims) {
    const auto has_its_data = [&](const auto& other) {
      return other->is_provisional && other->has_claim(claim);
    };
    if (!after.has_claim(claim) &&
        std::ranges::any_of(draft.copies_named(after.name), has_its_data))
      returned_slots_.emplace(claim.service + "." + std::to_string(claim.slot), after.name,
                              owners_[after.node_id]);
  }
}

std::string VolumeInvariants::check_descent(const Board& board,
                                            const VolumeOpening& opening) const {
  const std::vector<uint64_t>& earlier = board.runtime().script().earlier_states;
  const uint64_t opened = earlier[number_of(opening.volume, kStateLabel)];
  if (opened == 0 || opening.slot.empty()) return {};
  for (const auto& [created_at, other] : reachable_) {
    if (lost_with_group_.contains(created_at)) continue;
    for (const auto& [name, volume] : other->runtime().volumes()) {
      const std::string& original = volume.set_aside ? volume.set_aside->original_name : name;
      if (other == &board || volume.created_at != created_at || original != opening.volume.name)
        continue;
      uint64_t state = earlier[number_of(volume, kStateLabel)];
      while (state > opened) state = earlier[state];
      if (state == opened) return "although " + other->name() + " has a descendant of it";
    }
  }
  return {};
}

std::string VolumeInvariants::check_opening(const Board& board, const VolumeOpening& opening) {
  const std::string& slot = opening.slot;
  const bool may_overlap = start_first_.contains(slot.substr(0, slot.rfind('.')));
  if (opening.volume.labels.contains(kHandedOverLabel) ||
      moved_.contains({opening.volume.name, opening.volume.created_at}))
    return "after it has given it up";
  if (const auto old = failovers_.find(opening.volume.created_at); old != failovers_.end()) {
    const ScriptedRuntime& other = old->second.board->runtime();
    const auto volume = other.volumes().find(opening.volume.name);
    if (other.has_open(opening.volume.name) && volume != other.volumes().end() &&
        volume->second.created_at == old->second.copy)
      return "after a failover, while " + old->second.board->name() + " still writes to its copy";
    old->second.is_in_use = true;
  }
  if (std::ranges::any_of(failovers_, [&](const auto& one) {
        return one.second.is_in_use && one.second.copy == opening.volume.created_at &&
               one.second.board == &board && !opening.volume.set_aside;
      }))
    return "although another board has taken it over";
  if (std::string violation = check_descent(board, opening); !violation.empty()) return violation;
  if (opening.has_stopping_user) return "while a task that has it open is stopping";
  if (opening.has_user_in_slot && !may_overlap) return "for two tasks of " + slot;
  if (slot.empty() || abandoned_.contains(opening.volume.created_at)) return {};
  if (board.is_up() && abandoned_paths_.contains({&board, opening.volume.name})) {
    const auto& told = board.node()->agent().volumes().assignments();
    if (!told || std::ranges::contains(told->bound_paths, opening.volume.name)) return {};
  }

  const Use last =
      std::exchange(uses_[{slot, opening.volume.name}], Use{&board, opening.volume.created_at});
  if (last.board == nullptr || last.board == &board || abandoned_.contains(last.copy)) return {};
  if (returned_slots_.erase({slot, opening.volume.name, last.board}) > 0) return {};
  if (opening.volume.name.starts_with('/'))
    return "for " + slot + ", whose directory is on " + last.board->name();
  const auto& volumes = last.board->runtime().volumes();
  const auto old = volumes.find(opening.volume.name);
  if (old == volumes.end() || old->second.created_at != last.copy) return {};
  return "for " + slot + ", whose data is on " + last.board->name();
}

}  // namespace es::sim
