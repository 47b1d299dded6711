#pragma once
// Messages with which a manager asks a node for its current use of resources. Readings change all
// the time, so they are fetched on demand and never enter the Raft log. The node's step function
// never sees these messages (core/driver/envelope.h).

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/board.h"
#include "core/model/disk_space.h"
#include "core/model/host_path.h"
#include "core/model/volume_mirror.h"
#include "core/wire/clock.h"

namespace es::wire {

// With these limits, a reply stays below the size that a manager accepts.
constexpr size_t kMaxTaskReadings = 800;
constexpr size_t kMaxCardReadings = 4;
// This is for the names and errors of all mirrors together. Each mirror has its age in any case.
constexpr size_t kMaxMirrorTextBytes = 16 << 10;
constexpr size_t kMaxReadingsErrorBytes = 1'024;
constexpr size_t kMaxIncidents = 8;
constexpr size_t kMaxSilentNfsServers = 4;
constexpr size_t kMaxSettingsErrors = 5;

// A value is absent if the kernel does not report it, as without the cgroup's controller.
constexpr size_t kMaxImageDigests = 4;

struct TaskReadings {
  TaskId task;
  std::optional<int64_t> cpu_ns;              // since the container started
  std::optional<int64_t> memory_bytes;        // without inactive files, as in `docker stats`
  std::optional<int64_t> written_bytes = {};  // to all disks, since the container started
  // Only if its image is not pinned: the digests under which that came from its registry.
  std::vector<std::string> image_digests = {};

  static constexpr auto kFields = field_list(
      field(1, "Task", &TaskReadings::task), field(2, "CPUNanoseconds", &TaskReadings::cpu_ns),
      field(3, "MemoryBytes", &TaskReadings::memory_bytes),
      field(4, "WrittenBytes", &TaskReadings::written_bytes),
      field(5, "ImageDigests", &TaskReadings::image_digests));
  bool operator==(const TaskReadings&) const = default;
};

constexpr size_t kMaxTaskPeaks = 256;

// The most that a task has recently used. A job's last task on a node is reported after its end, too.
struct TaskPeak {
  TaskId task;
  int64_t memory_bytes = 0;  // without the cache that the kernel could drop
  // The same without what may be a leak. For a job, it is the most of its last runs.
  int64_t needed_bytes = 0;
  int64_t cpu_nano = 0;     // in the busiest minute
  int64_t observed_ns = 0;  // for how long the node has watched it

  static constexpr auto kFields = field_list(
      field(1, "Task", &TaskPeak::task), field(2, "MemoryBytes", &TaskPeak::memory_bytes),
      field(3, "NeededBytes", &TaskPeak::needed_bytes), field(4, "NanoCPUs", &TaskPeak::cpu_nano),
      field(5, "ObservedNanoseconds", &TaskPeak::observed_ns));
  bool operator==(const TaskPeak&) const = default;
};

// The highest of a node's readings in the last day. A value is absent if it is unknown.
struct DayPeaks {
  std::optional<int64_t> cpu_permille = {};
  std::optional<int64_t> memory_permille = {};
  std::optional<int64_t> disk_permille = {};
  std::optional<int64_t> temperature_decicelsius = {};

  static constexpr auto kFields =
      field_list(field(1, "CPUPermille", &DayPeaks::cpu_permille),
                 field(2, "MemoryPermille", &DayPeaks::memory_permille),
                 field(3, "DiskPermille", &DayPeaks::disk_permille),
                 field(4, "TemperatureDecicelsius", &DayPeaks::temperature_decicelsius));
  bool operator==(const DayPeaks&) const = default;
};

// The node that has a mirror knows its age, and the owner of the volume knows why passes fail.
struct MirrorReadings {
  VolumeMirrorId id;
  std::string volume;
  std::optional<int64_t> age_ns = {};
  std::string error = {};  // of the last pass; at most kMaxPassErrorBytes

  static constexpr auto kFields =
      field_list(field(1, "ID", &MirrorReadings::id), field(2, "Volume", &MirrorReadings::volume),
                 field(3, "AgeNanoseconds", &MirrorReadings::age_ns),
                 field(4, "Error", &MirrorReadings::error));
  bool operator==(const MirrorReadings&) const = default;
};

// How much of the time programs have waited for a resource (PSI).
struct Pressure {
  int64_t some_percent = 0;     // at least one has waited, in the last 10 s
  int64_t lasting_percent = 0;  // the same, in the last minute
  int64_t full_percent = 0;     // all have waited, in the last 10 s
  int64_t total_ns = 0;         // at least one has waited, since the boot

  static constexpr auto kFields = field_list(field(1, "SomeAvg10", &Pressure::some_percent),
                                             field(2, "SomeAvg60", &Pressure::lasting_percent),
                                             field(3, "FullAvg10", &Pressure::full_percent),
                                             field(4, "SomeNanoseconds", &Pressure::total_ns));
  bool operator==(const Pressure&) const = default;
};

struct DiskReadings {
  int64_t total_bytes = 0;
  int64_t available_bytes = 0;
  std::string holder;  // "volume db" or "task web.1", which holds most; only if space is low
  int64_t holder_bytes = 0;
  int64_t saturated_ns = 0;  // for how long the device has been busy all the time
  std::string writer;        // the task that has written most in that time; may be empty
  int64_t writer_bytes = 0;
  int64_t total_inodes = 0;
  int64_t available_inodes = 0;
  int64_t holder_inodes = 0;

  DiskSpace space() const { return {total_bytes, available_bytes, total_inodes, available_inodes}; }

  static constexpr auto kFields =
      field_list(field(1, "TotalBytes", &DiskReadings::total_bytes),
                 field(2, "AvailableBytes", &DiskReadings::available_bytes),
                 field(3, "Holder", &DiskReadings::holder),
                 field(4, "HolderBytes", &DiskReadings::holder_bytes),
                 field(5, "SaturatedNanoseconds", &DiskReadings::saturated_ns),
                 field(6, "Writer", &DiskReadings::writer),
                 field(7, "WriterBytes", &DiskReadings::writer_bytes),
                 field(8, "TotalInodes", &DiskReadings::total_inodes),
                 field(9, "AvailableInodes", &DiskReadings::available_inodes),
                 field(10, "HolderInodes", &DiskReadings::holder_inodes));
  bool operator==(const DiskReadings&) const = default;
};

// What all programs have written to an SD card or eMMC in the last 48 full hours.
struct CardWrites {
  std::string device;  // "mmcblk0"
  int64_t last_day_bytes = 0;
  int64_t previous_day_bytes = 0;
  std::string writer = {};   // the task that has written most, such as "web.1"; may be empty
  int64_t writer_bytes = 0;  // on both days

  static constexpr auto kFields = field_list(
      field(1, "Device", &CardWrites::device),
      field(2, "LastDayBytes", &CardWrites::last_day_bytes),
      field(3, "PreviousDayBytes", &CardWrites::previous_day_bytes),
      field(4, "Writer", &CardWrites::writer), field(5, "WriterBytes", &CardWrites::writer_bytes));
  bool operator==(const CardWrites&) const = default;
};

enum class IncidentKind : uint8_t {
  kEviction,  // the node has ended the task, for lack of memory, disk space or a disk
  kOomKill,   // the kernel has killed one of its processes
  kNoDisk,    // it is running without a disk that it mounts
};
constexpr auto enum_names(IncidentKind) {
  using enum IncidentKind;
  return std::array{EnumName{kEviction, "eviction"}, EnumName{kOomKill, "oom-kill"},
                    EnumName{kNoDisk, "no-disk"}};
}

// Something that has happened to a task within the last hour, or that still lasts.
struct Incident {
  IncidentKind kind = IncidentKind::kEviction;
  std::string task;    // "web.1"
  std::string reason;  // a sentence without a full stop
  int64_t age_ns = 0;

  static constexpr auto kFields = field_list(
      field(1, "Kind", &Incident::kind), field(2, "Task", &Incident::task),
      field(3, "Reason", &Incident::reason), field(4, "AgeNanoseconds", &Incident::age_ns));
  bool operator==(const Incident&) const = default;
};

// An NFS server that a running task has mounted, and that does not answer.
struct SilentNfsServer {
  std::string host;  // its name, or else its address
  std::string address;
  std::string task;  // one of those that use it: "web.1"

  static constexpr auto kFields = field_list(field(1, "Host", &SilentNfsServer::host),
                                             field(2, "Address", &SilentNfsServer::address),
                                             field(3, "Task", &SilentNfsServer::task));
  bool operator==(const SilentNfsServer&) const = default;
};

constexpr Duration kSampleInterval = minutes(1);
constexpr size_t kMaxSamples = 24 * 60;

constexpr Duration kServiceSampleInterval = minutes(5);
constexpr size_t kMaxServiceSamples = 24 * 12;
constexpr size_t kMaxSampledServices = 64;

// The most that the tasks of a service have used together on a node, in each kServiceSampleInterval since
// the first of them has run, the oldest first.
struct ServiceSamples {
  std::string service;
  std::vector<int32_t> memory_kib = {};
  std::vector<int32_t> cpu_millicores = {};

  static constexpr auto kFields =
      field_list(field(1, "Service", &ServiceSamples::service),
                 field(2, "MemoryKiB", &ServiceSamples::memory_kib),
                 field(3, "MilliCPUs", &ServiceSamples::cpu_millicores));
  bool operator==(const ServiceSamples&) const = default;
};

// A node's readings of the last day. Each list has a value for each kSampleInterval, the oldest first.
struct ReadingsHistory {
  static constexpr int32_t kUnknown = -10'000;

  int64_t age_ns = 0;  // of the last values
  std::vector<int32_t> cpu_permille = {};
  std::vector<int32_t> memory_permille = {};
  std::vector<int32_t> disk_permille = {};
  std::vector<int32_t> temperature_decicelsius = {};
  std::vector<ServiceSamples> services = {};
  uint32_t last_service_minutes = 0;  // how many of the last values above are in their last one

  static constexpr auto kFields =
      field_list(field(1, "AgeNanoseconds", &ReadingsHistory::age_ns),
                 field(2, "CPUPermille", &ReadingsHistory::cpu_permille),
                 field(3, "MemoryPermille", &ReadingsHistory::memory_permille),
                 field(4, "DiskPermille", &ReadingsHistory::disk_permille),
                 field(5, "TemperatureDecicelsius", &ReadingsHistory::temperature_decicelsius),
                 field(6, "Services", &ReadingsHistory::services),
                 field(7, "LastServiceMinutes", &ReadingsHistory::last_service_minutes));
  bool operator==(const ReadingsHistory&) const = default;
};

// An image with a layer that the node's disk has damaged.
struct DamagedImage {
  std::string name;
  // Not empty: the image has been repaired, but a task of this service still runs from the damaged
  // copy.
  std::string service = {};

  static constexpr auto kFields = field_list(field(1, "Name", &DamagedImage::name),
                                             field(2, "Service", &DamagedImage::service));
  bool operator==(const DamagedImage&) const = default;
};
constexpr size_t kMaxDamagedImages = 8;

// What edgeswarm.conf says about bundles and reports.
struct UpdateSettings {
  bool trusts_a_key = false;
  bool takes_sticks = false;
  bool has_channel = false;
  bool sends_reports = false;

  static constexpr auto kFields = field_list(field(1, "TrustsKey", &UpdateSettings::trusts_a_key),
                                             field(2, "Sticks", &UpdateSettings::takes_sticks),
                                             field(3, "Channel", &UpdateSettings::has_channel),
                                             field(4, "Reports", &UpdateSettings::sends_reports));
  bool operator==(const UpdateSettings&) const = default;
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
  // What a task could still get: without the cached files that reservations protect.
  std::optional<int64_t> memory_spare_bytes = {};
  std::optional<Pressure> memory_pressure = {};
  std::optional<Pressure> cpu_pressure = {};
  std::optional<Pressure> io_pressure = {};
  std::optional<DiskReadings> data_disk = {};     // only in a cluster
  std::optional<DiskReadings> volumes_disk = {};  // only if the volumes have a disk of their own
  std::vector<Incident> incidents = {};           // the newest first
  std::optional<ReadingsHistory> history = {};    // if the request asked for it
  WallTime time = {};                             // by the node's clock
  TimeSource time_source = TimeSource::kNone;
  ClockReadings clock = {};
  // The names of the volumes of Docker on this board; only with the tasks.
  std::vector<std::string> docker_volumes = {};
  std::vector<CardWrites> card_writes = {};  // empty until the daemon has run for two days
  std::vector<SilentNfsServer> silent_nfs_servers = {};
  // An address that the node uses without a lease, as "192.168.1.7 on eth0"; empty: none.
  std::string kept_address = {};
  // The wrong lines of edgeswarm.conf, without their values.
  std::vector<std::string> settings_errors = {};
  std::string report_error = {};  // why several reports in a row have not reached report-url
  std::vector<DamagedImage> damaged_images = {};  // at most kMaxDamagedImages
  // The directory in which a former manager keeps the state from before a restore; empty: none.
  std::string superseded_state = {};
  HostPaths host_paths = {};  // The sources of the services' bind mounts; only with the tasks.
  std::vector<TaskPeak> task_peaks = {};   // only with the tasks
  std::optional<DayPeaks> day_peaks = {};  // only with the tasks
  UpdateSettings updates = {};

  static constexpr auto kFields = field_list(
      field(1, "Board", &NodeReadings::board),
      field(2, "CPUBusyNanoseconds", &NodeReadings::cpu_busy_ns),
      field(3, "CPUTotalNanoseconds", &NodeReadings::cpu_total_ns),
      field(4, "MemoryTotalBytes", &NodeReadings::memory_total_bytes),
      field(5, "MemoryAvailableBytes", &NodeReadings::memory_available_bytes),
      field(6, "DiskTotalBytes", &NodeReadings::disk_total_bytes),
      field(7, "DiskAvailableBytes", &NodeReadings::disk_available_bytes),
      field(8, "UptimeNanoseconds", &NodeReadings::uptime_ns),
      field(9, "Tasks", &NodeReadings::tasks), field(10, "Error", &NodeReadings::error),
      field(11, "Mirrors", &NodeReadings::mirrors),
      field(12, "MemorySpareBytes", &NodeReadings::memory_spare_bytes),
      field(13, "MemoryPressure", &NodeReadings::memory_pressure),
      field(14, "CPUPressure", &NodeReadings::cpu_pressure),
      field(15, "IOPressure", &NodeReadings::io_pressure),
      field(16, "DataDisk", &NodeReadings::data_disk),
      field(17, "VolumesDisk", &NodeReadings::volumes_disk),
      field(18, "Incidents", &NodeReadings::incidents), field(19, "Time", &NodeReadings::time),
      field(20, "TimeSource", &NodeReadings::time_source), field(21, "Clock", &NodeReadings::clock),
      field(25, "History", &NodeReadings::history),
      field(26, "DockerVolumes", &NodeReadings::docker_volumes),
      field(27, "CardWrites", &NodeReadings::card_writes),
      field(35, "KeptAddress", &NodeReadings::kept_address),
      field(36, "SettingsErrors", &NodeReadings::settings_errors),
      field(37, "ReportError", &NodeReadings::report_error),
      field(38, "DamagedImages", &NodeReadings::damaged_images),
      field(39, "SupersededState", &NodeReadings::superseded_state),
      field(42, "HostPaths", &NodeReadings::host_paths),
      field(43, "TaskPeaks", &NodeReadings::task_peaks),
      field(44, "DayPeaks", &NodeReadings::day_peaks), field(45, "Updates", &NodeReadings::updates),
      field(33, "SilentNFSServers", &NodeReadings::silent_nfs_servers));
  bool operator==(const NodeReadings&) const = default;
};

using ReadingsByNode = std::map<NodeId, NodeReadings>;

struct ReadingsRequest {
  uint64_t request = 0;  // the manager's number for it
  bool with_tasks = false;
  bool is_recursive = false;  // the receiver also asks all other nodes, and forwards their replies
  bool with_history = false;
  // Only from the leader, for the board's LED: whether `status` had no error when it last looked.
  std::optional<bool> is_site_well = {};

  static constexpr auto kFields =
      field_list(field(1, "Request", &ReadingsRequest::request),
                 field(2, "WithTasks", &ReadingsRequest::with_tasks),
                 field(3, "Recursive", &ReadingsRequest::is_recursive),
                 field(4, "WithHistory", &ReadingsRequest::with_history),
                 field(5, "SiteWell", &ReadingsRequest::is_site_well));
};

struct ReadingsReply {
  uint64_t request = 0;
  NodeReadings readings;
  NodeId origin = {};  // of a forwarded reply; empty: the sender

  static constexpr auto kFields = field_list(field(1, "Request", &ReadingsReply::request),
                                             field(2, "Readings", &ReadingsReply::readings),
                                             field(3, "Origin", &ReadingsReply::origin));
};

}  // namespace es::wire
