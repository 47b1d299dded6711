#pragma once
// BackupSchedule: when the leader makes a backup, where it goes, and how the last one ended
// (docs/internals/design/volumes.md#backups).

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/volume_copy.h"

namespace es {

// For a new backup. It holds all secrets of the cluster, and whoever has it can guess offline.
constexpr size_t kMinPassphraseBytes = 12;
constexpr uint32_t kDefaultKeptBackups = 7;
constexpr uint32_t kMaxKeptBackups = 1'000;
// See BackupSchedule::takes_large_directories.
constexpr uint64_t kMaxUnaskedBackupBytes = 1'000'000'000;

// When backups are made, where they go, and what they have.
struct BackupSpec {
  std::string schedule = {};      // as the label edgeswarm.schedule of a job, but not "manual"
  std::string time_zone = "UTC";  // a name such as Europe/Berlin, or a POSIX TZ rule
  NodeId node = {};               // that has the directory
  std::string directory = {};     // absolute; it is never created
  uint32_t keep = kDefaultKeptBackups;  // how many complete backups stay, 1 to 1,000
  bool has_images = true;               // the loaded images are included
  bool has_volumes = true;              // volumes and host directories are included
  bool has_bind_volumes = false;        // volumes with o=bind are included whatever their size
  bool allows_system_disk = false;  // the directory may be on the disk of / or of the daemon's data

  static constexpr auto kFields = field_list(
      field(1, "Schedule", &BackupSpec::schedule), field(2, "TimeZone", &BackupSpec::time_zone),
      field(3, "NodeID", &BackupSpec::node), field(4, "Directory", &BackupSpec::directory),
      field(5, "Keep", &BackupSpec::keep), field(6, "Images", &BackupSpec::has_images),
      field(7, "Volumes", &BackupSpec::has_volumes),
      field(8, "BindVolumes", &BackupSpec::has_bind_volumes),
      field(9, "AllowSystemDisk", &BackupSpec::allows_system_disk));
  bool operator==(const BackupSpec&) const = default;
};

// One attempt to make a backup. Times are by the leader's clock.
struct BackupRun {
  WallTime ended_at = {};
  Duration duration = {};
  std::string file = {};  // its name in the directory
  uint64_t size_bytes = 0;
  std::string error = {};     // empty: the file is complete, and was read back
  std::string warnings = {};  // lines, such as about data that no backup can have
  // The one of these that is about the files in the directory or their disk; empty if there is none.
  std::string storage_warning = {};
  std::string left_out = {};   // names the directories that did not fit; the file has all else
  std::string undecided = {};  // names those above kMaxUnaskedBackupBytes that wait for a label
  // The host directories and the volumes with o=bind that the file has, as far as the list has room.
  std::vector<VolumeCopyId> directories = {};
  bool is_base_checked = false;     // The run has read all of the file's base, and found it sound.
  bool is_on_volumes_disk = false;  // The file is on the disk that has the volumes of its node.
  // The first few host directories and volumes with o=bind that are on the same disk as the file.
  std::vector<std::string> directories_on_its_disk = {};

  // Returns true if the run has read all that a restore of its file needs.
  bool is_verified() const { return is_base_checked || !file.contains("-base-"); }

  static constexpr auto kFields = field_list(
      field(1, "EndedAt", &BackupRun::ended_at), field(2, "Duration", &BackupRun::duration),
      field(3, "File", &BackupRun::file), field(4, "Size", &BackupRun::size_bytes),
      field(5, "Error", &BackupRun::error), field(6, "Warnings", &BackupRun::warnings),
      field(7, "StorageWarning", &BackupRun::storage_warning),
      field(8, "LeftOut", &BackupRun::left_out, since(13)),
      field(9, "Undecided", &BackupRun::undecided, since(13)),
      field(10, "Directories", &BackupRun::directories, since(13)),
      field(11, "BaseChecked", &BackupRun::is_base_checked, since(14)),
      field(12, "OnVolumesDisk", &BackupRun::is_on_volumes_disk, since(14)),
      field(13, "DirectoriesOnItsDisk", &BackupRun::directories_on_its_disk, since(14)));
  bool operator==(const BackupRun&) const = default;
};

struct BackupSchedule {
  BackupSpec spec = {};
  // Only on managers, and never in a document of the API. Encrypted on disk, like the log.
  std::string passphrase = {};
  // Random, and new after each change, so that a run can be recorded only once, and only for the
  // schedule with which it began.
  uint64_t revision = 0;
  bool is_requested = false;  // a user waits for a run, whatever the time
  WallTime changed_at = {};   // the last request, or the end of the last run
  uint32_t failures = 0;      // in a row, since the last due time or request
  std::optional<BackupRun> last_run = {};
  std::optional<BackupRun> last_success = {};
  // A schedule that an earlier version has set lacks this, because its disk was not chosen for them.
  bool takes_large_directories = false;
  bool takes_large_global_directories = false;  // The same holds for those of global services.

  // The first run belongs to the schedule, although a user waits for it.
  bool is_run_by_hand() const { return is_requested && last_run.has_value(); }
  // Returns the due time of the next run, apart from retries. It is in the past while that run has
  // not ended, and there is none after the year 2199.
  std::optional<WallTime> due_at(WallTime now) const;
  // Returns when the leader starts a run or a retry. Nothing while `now` shows that its clock is
  // not set, unless a run is requested.
  std::optional<WallTime> next_attempt_at(WallTime now) const;
  // Returns the time since due_at(), if that is more than a run should take.
  std::optional<Duration> overdue_by(WallTime now) const;

  static constexpr auto kFields = field_list(
      field(1, "Spec", &BackupSchedule::spec), field(2, "Passphrase", &BackupSchedule::passphrase),
      field(3, "Revision", &BackupSchedule::revision),
      field(4, "Requested", &BackupSchedule::is_requested),
      field(5, "ChangedAt", &BackupSchedule::changed_at),
      field(6, "Failures", &BackupSchedule::failures),
      field(7, "LastRun", &BackupSchedule::last_run),
      field(8, "LastSuccess", &BackupSchedule::last_success),
      field(9, "LargeDirectories", &BackupSchedule::takes_large_directories, since(13)),
      field(10, "LargeGlobalDirectories", &BackupSchedule::takes_large_global_directories,
            since(14)));
  bool operator==(const BackupSchedule&) const = default;
};

// Checks everything but the node. Errors: kInvalid.
Status check_backup_spec(const BackupSpec& spec);

}  // namespace es
