#include "core/orchestrator/repairs.h"

#include <algorithm>

#include "core/model/feature_level.h"

namespace es::orchestrator {

MarkedVolume marked_volume(const std::vector<Channel>& channels, const VolumeCopy& copy) {
  uint64_t repair_count = 0;
  for (const Channel& channel : channels)
    repair_count += channel.repairs.empty() ? 0 : channel.repairs.back().number;
  return {copy.name, copy_mark(copy.created_at), copy.is_stranded() ? copy.outage_count : 0,
          repair_count};
}

Result<state::Ref<VolumeCopy>> find_marked_copy(const state::Draft& draft,
                                                const MarkedVolume& volume) {
  for (const state::Ref<VolumeCopy>& copy : draft.copies_named(volume.name)) {
    if (copy->state != CopyState::kBound || copy_mark(copy->created_at) != volume.copy) continue;
    if (volume.outage_count == 0 || volume.outage_count == copy->outage_count) return copy;
    return precondition(copy->title() + " was stranded in that report, and has been in use since");
  }
  return precondition("volume " + volume.name + " has moved, or was replaced, since that report");
}

const RepairRecord* find_repair(const std::vector<Channel>& channels, const std::string& repair) {
  for (const Channel& channel : channels) {
    const auto found = std::ranges::find(channel.repairs, repair, &RepairRecord::repair);
    if (found != channel.repairs.end()) return &*found;
  }
  return nullptr;
}

// Only the manager that has written the record runs the repair, and it asks once. So whoever asks again
// has found the trace of a run that was cut off.
Status begin_repair(const UpdateChannel& command, Channel& channel, const state::Draft& draft) {
  if (draft.base().feature_level() < kRepairLevel)
    return precondition("a repair needs a newer edgeswarm on each manager; add it with --program");
  ES_TRY(const VolumeRepair repair, VolumeRepair::parse(command.repair));
  if (repair.to_string() != command.repair) return invalid("the repair is not in its plain form");
  if (find_repair(draft.cluster()->channels, command.repair) != nullptr) {
    UpdateChannel cut_off = command;
    cut_off.cause = "it was interrupted; the report shows how far it has come";
    end_repair(cut_off, channel);
    return {};
  }
  RepairRecord record{command.repair,
                      channel.repairs.empty() ? 1 : channel.repairs.back().number + 1};
  record.bundle = command.bundle.digest;
  for (const MarkedVolume& volume : repair.volumes) {
    const auto copy = find_marked_copy(draft, volume);
    if (copy.ok()) continue;
    record.outcome = RepairOutcome::kRefused;
    record.cause = channel_cause(copy.error().message);
  }
  if (channel.repairs.size() >= kMaxRepairRecords) channel.repairs.erase(channel.repairs.begin());
  channel.repairs.push_back(std::move(record));
  return {};
}

void end_repair(const UpdateChannel& command, Channel& channel) {
  const auto record = std::ranges::find(channel.repairs, command.repair, &RepairRecord::repair);
  // A run that counted as cut off may still succeed.
  if (record == channel.repairs.end() || record->outcome == RepairOutcome::kRefused ||
      (record->outcome != RepairOutcome::kBegun && !command.cause.empty()))
    return;
  record->outcome = command.cause.empty() ? RepairOutcome::kDone : RepairOutcome::kFailed;
  record->cause = channel_cause(command.cause);
}

}  // namespace es::orchestrator
