#pragma once
// What the processes of a scheduled backup tell each other (docs/internals/formats/backup.md).

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/model/backup_schedule.h"

namespace es::wire {

// The stream carries one encrypted backup into a directory of the node, and back.
struct BackupDestination {
  BackupSpec spec = {};
  ClusterId cluster = {};    // for the name of the file
  WallTime started_at = {};  // likewise
  // The stream only reads. The node sends a StoredBackups, and responds to each StoredBackupRead.
  bool is_reading = false;
  bool is_manual = false;  // as in BackupFile

  static constexpr auto kFields = field_list(field(1, "Spec", &BackupDestination::spec),
                                             field(2, "Cluster", &BackupDestination::cluster),
                                             field(3, "StartedAt", &BackupDestination::started_at),
                                             field(4, "Reading", &BackupDestination::is_reading),
                                             field(5, "Manual", &BackupDestination::is_manual));
};

struct StoredBackup {
  std::string name = {};  // of the file
  uint64_t size_bytes = 0;

  static constexpr auto kFields = field_list(field(1, "Name", &StoredBackup::name),
                                             field(2, "Size", &StoredBackup::size_bytes));
};

// The list comes in messages of this type, the oldest file first. An empty one ends it.
struct StoredBackups {
  std::vector<StoredBackup> files = {};

  static constexpr auto kFields = field_list(field(1, "Files", &StoredBackups::files));
};

// The node responds as to a BackupRead.
struct StoredBackupRead {
  std::string name = {};  // of a file in the list
  uint64_t offset = 0;
  uint64_t size_bytes = 0;

  static constexpr auto kFields = field_list(field(1, "Name", &StoredBackupRead::name),
                                             field(2, "Offset", &StoredBackupRead::offset),
                                             field(3, "Size", &StoredBackupRead::size_bytes));
};

// A backup ends with the layers::Checksum of all earlier bytes, big-endian, so that a node can check it
// without the passphrase.
constexpr size_t kBackupChecksumBytes = 8;

// The node's first messages on that stream.
struct BackupOffer {
  bool is_checking = false;  // the node still reads the base, and another offer follows
  std::string base = {};  // the name of the full file on which the new one can build; empty: none
  uint64_t base_bytes = 0;
  std::string warning = {};  // about a base that is missing or damaged, or a lack of room
  std::optional<uint64_t> room_bytes = {};  // for the new file
  bool is_base_checked = false;             // as in BackupRun
  bool is_on_volumes_disk = false;          // likewise

  static constexpr auto kFields = field_list(
      field(1, "Checking", &BackupOffer::is_checking), field(2, "Base", &BackupOffer::base),
      field(3, "BaseSize", &BackupOffer::base_bytes), field(4, "Warning", &BackupOffer::warning),
      field(5, "Room", &BackupOffer::room_bytes),
      field(6, "BaseChecked", &BackupOffer::is_base_checked),
      field(7, "OnVolumesDisk", &BackupOffer::is_on_volumes_disk));
};

// Adds bytes to the new file. It has no response.
struct BackupAppend {
  std::string bytes = {};

  static constexpr auto kFields = field_list(field(1, "Bytes", &BackupAppend::bytes));
};

// The node responds with these bytes from its disk, as far as the file has them, and an empty message.
struct BackupRead {
  bool is_of_base = false;  // otherwise, it is of the new file
  uint64_t offset = 0;
  uint64_t size_bytes = 0;

  static constexpr auto kFields = field_list(field(1, "OfBase", &BackupRead::is_of_base),
                                             field(2, "Offset", &BackupRead::offset),
                                             field(3, "Size", &BackupRead::size_bytes));
};

// The last request, after the new file was read back. The node responds with its name.
struct BackupKeep {
  uint32_t gaps = 0;  // as in BackupFile
  bool is_differential = false;

  static constexpr auto kFields = field_list(
      field(1, "Gaps", &BackupKeep::gaps), field(2, "Differential", &BackupKeep::is_differential));
};

using BackupRequest = std::variant<BackupAppend, BackupRead, BackupKeep>;

// With this as its only argument, the program makes one backup for the daemon that has started it.
// It reads a BackupOrder from the socket kBackupOrderFd, and answers with a BackupRun.
constexpr std::string_view kBackupProcessName = "edgeswarm-backup";
constexpr int kBackupOrderFd = 3;

struct BackupOrder {
  BackupSpec spec = {};
  std::string passphrase = {};
  std::string api_socket = {};                  // its path
  std::string data_dir = {};                    // for the lists of the files of large volumes
  bool takes_large_directories = false;         // as in BackupSchedule
  bool takes_large_global_directories = false;  // likewise

  static constexpr auto kFields = field_list(
      field(1, "Spec", &BackupOrder::spec), field(2, "Passphrase", &BackupOrder::passphrase),
      field(3, "Socket", &BackupOrder::api_socket), field(4, "DataDir", &BackupOrder::data_dir),
      field(5, "LargeDirectories", &BackupOrder::takes_large_directories),
      field(6, "LargeGlobalDirectories", &BackupOrder::takes_large_global_directories));
};

}  // namespace es::wire
