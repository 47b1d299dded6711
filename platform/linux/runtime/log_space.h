#pragma once
// Manages the space for the output of tasks. By default, the output is in /run, which has a tenth
// of a board's memory. The daemon needs some of this space to start tasks.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/ports/runtime.h"
#include "platform/linux/runtime/runtime_options.h"

namespace es::runtime {

// Returns the size of a task's log files, 16 KiB..max_bytes, with which 64 tasks fill half of the
// file system.
uint32_t fitting_segment_bytes(const std::string& logs_directory, uint32_t segments,
                               uint32_t max_bytes);

// Returns the options of the shim for the container's log, which continues the one in `directory`.
std::vector<std::string> log_arguments(const RuntimeOptions& options,
                                       const ports::ContainerConfig& config,
                                       const std::string& directory);

// Discards the logs of ended tasks, the oldest first, until a quarter of the file system or 32 MiB
// is free.
void prune_logs(const std::string& logs_directory, const std::function<bool(TaskId)>& is_running);

}  // namespace es::runtime
