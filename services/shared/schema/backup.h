#pragma once
// Backups by schedule (docs/guide/data/backup.md).

#include <optional>
#include <string>
#include <vector>

#include "core/model/backup_schedule.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /backup/schedule. Times are judged by the clock of the manager that was asked.
struct BackupOverview {
  std::string schedule;  // such as "0 3 * * *"
  std::string time_zone;
  std::string node;  // the name of the node that has the directory; its ID if it was removed
  std::string directory;
  int64_t keep = 0;
  bool has_images = false;
  bool has_volumes = false;
  bool has_bind_volumes = false;
  std::optional<int64_t> age_s;  // since the last backup that has succeeded began
  std::string file;              // of that backup
  uint64_t size_bytes = 0;       // likewise
  std::string error;             // why the last run has failed; empty if it has not
  std::string warnings;          // the lines that the last run has printed
  std::string storage_warning;   // the one about a damaged base, or a disk without room
  std::string left_out;          // the directories that did not fit into the last file
  std::string undecided;         // the large directories that it lacks until a label says otherwise
  bool is_node_removed = false;
  bool is_requested = false;  // a run that a user has asked for has not ended
  bool has_clock = true;      // false: it shows a year before 2020
  // When the next backup is due. While a backup runs, this time has passed.
  std::optional<WallTime> next_at;
  std::optional<int64_t> overdue_s;  // since a run was due that should have ended by now
  bool is_verified = false;  // its run has read all of `file`, and all of its base if it has one
  // Some data without a mirror that is on the same disk as `file`, such as "volume db".
  std::vector<std::string> data_on_its_disk;
  std::string copied_by;  // a scheduled job that reads the directory, and has completed

  static constexpr auto kFields = field_list(
      field(1, "Schedule", &BackupOverview::schedule),
      field(2, "TimeZone", &BackupOverview::time_zone), field(3, "Node", &BackupOverview::node),
      field(4, "Directory", &BackupOverview::directory), field(5, "Keep", &BackupOverview::keep),
      field(6, "Images", &BackupOverview::has_images),
      field(7, "Volumes", &BackupOverview::has_volumes),
      field(8, "BindVolumes", &BackupOverview::has_bind_volumes),
      field(9, "AgeSeconds", &BackupOverview::age_s), field(10, "File", &BackupOverview::file),
      field(11, "SizeBytes", &BackupOverview::size_bytes),
      field(12, "Error", &BackupOverview::error), field(13, "Warnings", &BackupOverview::warnings),
      field(14, "Requested", &BackupOverview::is_requested),
      field(15, "HasClock", &BackupOverview::has_clock),
      field(16, "NextRun", &BackupOverview::next_at),
      field(17, "OverdueSeconds", &BackupOverview::overdue_s),
      field(18, "StorageWarning", &BackupOverview::storage_warning),
      field(19, "LeftOut", &BackupOverview::left_out),
      field(20, "Undecided", &BackupOverview::undecided),
      field(21, "NodeRemoved", &BackupOverview::is_node_removed),
      field(22, "Verified", &BackupOverview::is_verified),
      field(23, "DataOnItsDisk", &BackupOverview::data_on_its_disk),
      field(24, "CopiedBy", &BackupOverview::copied_by));
};

// The body of POST /backup/schedule.
struct BackupScheduleRequest {
  BackupSpec spec;
  std::string passphrase;      // 12 to 1,024 bytes, in base 64
  bool is_if_changed = false;  // the same schedule stays as it is, and starts no backup

  static constexpr auto kFields =
      field_list(field(1, "Spec", &BackupScheduleRequest::spec),
                 field(2, "Passphrase", &BackupScheduleRequest::passphrase),
                 field(3, "IfChanged", &BackupScheduleRequest::is_if_changed));
};

// The part `backup` of a bundle.
struct BundledSchedule {
  std::optional<BackupSpec> spec = {};  // without its node; nothing: the site has no schedule
  std::string node = {};                // its host name, because the laptop knows no ID
  std::string passphrase = {};          // in base 64

  static constexpr auto kFields =
      field_list(field(1, "Spec", &BundledSchedule::spec), field(2, "Node", &BundledSchedule::node),
                 field(3, "Passphrase", &BundledSchedule::passphrase));
};

}  // namespace es::schema
