#pragma once
// The files in the directory of a task's log (docs/internals/formats/shim.md), and the changes that
// the daemon makes to them while no shim runs.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::runtime {

// The offsets at which the segments of the log begin, ascending. Empty if there is no directory.
std::vector<uint64_t> segment_starts(const std::string& directory);
std::string segment_path(const std::string& directory, uint64_t start);

// Returns the offset after the last complete frame; 0 if there is no log. Errors: kIo.
Result<uint64_t> log_end(const std::string& directory);

// Returns true if output after the last frame could not be written.
bool has_lost_end(const std::string& directory);

// Removes what a power cut has left after the last complete frame, and records the loss, so that a
// shim can append to the log. Errors: kIo.
Status repair_log(const std::string& directory);

// Replaces the log, which need not exist, with an empty one whose readers see that output was
// lost. Errors: kIo.
Status discard_log(const std::string& directory);

}  // namespace es::runtime
