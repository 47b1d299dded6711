#pragma once
// Turns what nodes report about their tasks into the peaks of services, and decides when these are
// stored (docs/internals/design/tasks.md#peaks).

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/orchestrator/commands/command.h"
#include "core/wire/readings.h"

namespace es::orchestrator {

using TaskPeaks = std::map<TaskId, wire::TaskPeak>;

// Returns the value of ServicePeak::build.
uint64_t build_of(const TaskSpec& spec);

// Keeps what each node says about its own tasks, and no more than its board has.
TaskPeaks credible_peaks(const state::Tables& tables, const wire::ReadingsByNode& readings);

// Returns the stored peaks with what `reported` adds, by service. Tasks that were watched for less
// than `min_observation` do not count. Pre: the tables have a cluster.
std::vector<ServicePeak> current_peaks(const state::Tables& tables, const TaskPeaks& reported,
                                       Duration min_observation);

bool may_record_peaks(const Cluster& cluster, WallTime now);
// Returns nothing unless a peak has changed by much. Pre: the tables have a cluster.
std::optional<RecordPeaks> peaks_to_record(const state::Tables& tables, const TaskPeaks& reported);

Result<CommandResult> record_peaks(const RecordPeaks& command, state::Draft& draft,
                                   const CommandContext& context);

}  // namespace es::orchestrator
