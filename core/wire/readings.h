#pragma once
// Messages with which a manager asks a node for its current use of resources. Readings change all
// the time, so they are fetched on demand and never enter the Raft log. The node's step function
// never sees these messages (core/driver/envelope.h).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/board.h"
#include "core/model/volume_mirror.h"

namespace es::wire {

// With these limits, a reply stays below the 64 KiB that a manager accepts.
constexpr size_t kMaxTaskReadings = 1'000;
constexpr size_t kMaxMirrorReadings = 40;
constexpr size_t kMaxReadingsErrorBytes = 1'024;

// A value is absent if the kernel does not report it, as without the cgroup's controller.
struct TaskReadings {
  TaskId task;
  std::optional<int64_t> cpu_ns;        // since the container started
  std::optional<int64_t> memory_bytes;  // without inactive files, as in `docker stats`

  static constexpr auto fields() {
    using R = TaskReadings;
    return field_list(field(1, "Task", &R::task), field(2, "CPUNanoseconds", &R::cpu_ns),
                      field(3, "MemoryBytes", &R::memory_bytes));
  }
  bool operator==(const TaskReadings&) const = default;
};

// The node that has a mirror knows its age, and the owner of the volume knows why passes fail.
struct MirrorReadings {
  VolumeMirrorId id;
  std::string volume;
  std::optional<int64_t> age_ns = {};
  std::string error = {};  // of the last pass; at most kMaxPassErrorBytes

  static constexpr auto fields() {
    using R = MirrorReadings;
    return field_list(field(1, "ID", &R::id), field(2, "Volume", &R::volume),
                      field(3, "AgeNanoseconds", &R::age_ns), field(4, "Error", &R::error));
  }
  bool operator==(const MirrorReadings&) const = default;
};

// Times are counters: the use of the processors is the ratio of their changes between two readings.
struct NodeReadings {
  BoardReadings board;
  std::optional<int64_t> cpu_busy_ns;   // of all processors, since the boot
  std::optional<int64_t> cpu_total_ns;  // busy and idle
  std::optional<int64_t> memory_total_bytes;
  std::optional<int64_t> memory_available_bytes;  // MemAvailable of /proc/meminfo
  std::optional<int64_t> disk_total_bytes;        // of the file system of the data directory
  std::optional<int64_t> disk_available_bytes;
  std::optional<int64_t> uptime_ns;
  std::vector<TaskReadings> tasks;  // those that run, if the request asked for them
  std::string error;  // why the node is out of service, as with a failing disk; empty: it is not
  std::vector<MirrorReadings> mirrors = {};

  static constexpr auto fields() {
    using R = NodeReadings;
    return field_list(field(1, "Board", &R::board), field(2, "CPUBusyNanoseconds", &R::cpu_busy_ns),
                      field(3, "CPUTotalNanoseconds", &R::cpu_total_ns),
                      field(4, "MemoryTotalBytes", &R::memory_total_bytes),
                      field(5, "MemoryAvailableBytes", &R::memory_available_bytes),
                      field(6, "DiskTotalBytes", &R::disk_total_bytes),
                      field(7, "DiskAvailableBytes", &R::disk_available_bytes),
                      field(8, "UptimeNanoseconds", &R::uptime_ns), field(9, "Tasks", &R::tasks),
                      field(10, "Error", &R::error), field(11, "Mirrors", &R::mirrors));
  }
  bool operator==(const NodeReadings&) const = default;
};

using ReadingsByNode = std::map<NodeId, NodeReadings>;

struct ReadingsRequest {
  uint64_t request = 0;  // the manager's number for it
  bool with_tasks = false;
  bool is_recursive = false;  // the receiver also asks all other nodes, and forwards their replies

  static constexpr auto fields() {
    return field_list(field(1, "Request", &ReadingsRequest::request),
                      field(2, "WithTasks", &ReadingsRequest::with_tasks),
                      field(3, "Recursive", &ReadingsRequest::is_recursive));
  }
};

struct ReadingsReply {
  uint64_t request = 0;
  NodeReadings readings;
  NodeId origin = {};  // of a forwarded reply; empty: the sender

  static constexpr auto fields() {
    return field_list(field(1, "Request", &ReadingsReply::request),
                      field(2, "Readings", &ReadingsReply::readings),
                      field(3, "Origin", &ReadingsReply::origin));
  }
};

}  // namespace es::wire
