#pragma once
// The records in a task's directory, written by the shim and by the daemon.
// docs/internals/formats/shim.md describes them. They contain lines of the form "key value". Each
// file is created through a rename, so readers see either the complete file or none.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/ports/runtime.h"

namespace es::runtime {

using RecordLines = std::map<std::string, std::string, std::less<>>;
RecordLines parse_record(std::string_view text);

// The process id of the container; 0 if it has not started.
int read_container_pid(const std::string& task_directory);
// kUnknown if the container has not started.
Storage read_storage(const std::string& task_directory);
// The process id of the shim; 0 if the shim has not written it yet.
int read_shim_pid(const std::string& task_directory);

// Converts `exit` to an event: StartFailed if the container never ran, else Exited.
std::optional<ports::ContainerEvent> read_exit(const std::string& task_directory);

// The content of `exit` for a start that has timed out, while the shim cannot write it.
std::string write_start_error(std::string_view reason);

// How to stop the task, for a daemon that adopts it.
struct StopRecord {
  int signal = 15;
  Duration grace_period = seconds(10);
};
std::string write_stop(const StopRecord& stop);
StopRecord parse_stop(std::string_view text);
// Returns the defaults if the task has no such record.
StopRecord read_stop(const std::string& task_directory);

// The record `health`: the retries and durations of the health check, without its test.
// read_health() returns nothing if the task has none.
std::string write_health(const HealthCheck& check);
std::optional<HealthCheck> read_health(const std::string& task_directory);

// The record `volumes`: the names of the volumes that the container mounts.
std::string write_volumes(const std::vector<std::string>& names);
std::vector<std::string> read_volumes(const std::string& task_directory);

}  // namespace es::runtime
