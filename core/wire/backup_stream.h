#pragma once
// What the processes of a scheduled backup tell each other (docs/formats/backup.md).

#include <string>
#include <string_view>

#include "core/model/backup_schedule.h"

namespace es::wire {

// The stream carries one encrypted backup into a directory of the node, and back.
struct BackupDestination {
  BackupSpec spec = {};
  ClusterId cluster = {};    // for the name of the file
  WallTime started_at = {};  // likewise

  static constexpr auto kFields = field_list(field(1, "Spec", &BackupDestination::spec),
                                             field(2, "Cluster", &BackupDestination::cluster),
                                             field(3, "StartedAt", &BackupDestination::started_at));
};

// The manager's last message on that stream. Only the first lets the node remove old backups.
constexpr std::string_view kBackupVerified = "verified";
constexpr std::string_view kBackupIncomplete = "incomplete";

// With this as its only argument, the program makes one backup for the daemon that has started it.
// It reads a BackupOrder from the socket kBackupOrderFd, and answers with a BackupRun.
constexpr std::string_view kBackupProcessName = "edgeswarm-backup";
constexpr int kBackupOrderFd = 3;

struct BackupOrder {
  BackupSpec spec = {};
  std::string passphrase = {};
  std::string api_socket = {};  // its path

  static constexpr auto kFields = field_list(field(1, "Spec", &BackupOrder::spec),
                                             field(2, "Passphrase", &BackupOrder::passphrase),
                                             field(3, "Socket", &BackupOrder::api_socket));
};

}  // namespace es::wire
