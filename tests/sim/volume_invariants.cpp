#include "tests/sim/volume_invariants.h"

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
      if (copy->state != CopyState::kReleased || owner == nullptr) continue;
      const auto volume = owner->runtime().volumes().find(copy->name);
      if (volume != owner->runtime().volumes().end()) released_.insert(volume->second.created_at);
    }
  }
  for (const VolumeOpening& opening : board.runtime().take_openings()) {
    if (std::string violation = check_opening(board, opening); !violation.empty())
      return board.name() + " opens volume " + opening.volume.name + " " + violation;
  }
  return {};
}

std::string VolumeInvariants::check_opening(const Board& board, const VolumeOpening& opening) {
  const std::string& slot = opening.slot;
  const bool may_overlap = start_first_.contains(slot.substr(0, slot.rfind('.')));
  if (opening.has_stopping_user) return "while a task that has it open is stopping";
  if (opening.has_user_in_slot && !may_overlap) return "for two tasks of " + slot;
  if (slot.empty() || released_.contains(opening.volume.created_at)) return {};

  const Use last =
      std::exchange(uses_[{slot, opening.volume.name}], Use{&board, opening.volume.created_at});
  if (last.board == nullptr || last.board == &board || released_.contains(last.copy)) return {};
  const auto& volumes = last.board->runtime().volumes();
  const auto old = volumes.find(opening.volume.name);
  if (old == volumes.end() || old->second.created_at != last.copy) return {};
  return "for " + slot + ", whose data is on " + last.board->name();
}

}  // namespace es::sim
