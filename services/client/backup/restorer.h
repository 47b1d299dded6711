#pragma once
// Restores a backup through the API of a fresh board (docs/internals/design/volumes.md#restores).

#include <string>

#include "services/client/backup/backup_reader.h"
#include "services/client/console/console.h"

namespace es::client::backup {

// A node without a leader searches the LAN at least this often (node::kMaxDiscoveryBackoff).
constexpr Duration kSurvivorTimeout = seconds(30);

struct RestoreOptions {
  std::string advertise_address;  // these three as for `init`
  std::string listen_address;
  std::string data_path;
  Duration survivor_timeout = kSurvivorTimeout;
  bool keeps_going = false;  // finishes even if an image or a volume cannot be restored
  bool ignores_clock =
      false;  // restores even if the board's clock is before the time of the backup
};

// Errors: kPrecondition if the board is in a cluster, unless it is locked or that was restored
// from a backup; those of a request.
Status check_board(const std::string& endpoint);

// `file` is verified. After an error, the same call continues the restore. Errors: those of
// check_board(), `file` and the requests; kPrecondition for the clock; kUnavailable if a volume waits
// for a board, after the cluster has begun to run the other services.
Status restore_cluster(const Console& console, const std::string& endpoint,
                       const RestoreOptions& options, BackupReader& file);

}  // namespace es::client::backup
