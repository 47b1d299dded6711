#pragma once
// The process that makes one scheduled backup for the leader's daemon (core/wire/backup_stream.h).

namespace es::client::backup {

// Encrypts a backup, sends it to the schedule's node, reads it back and verifies it. Returns the exit
// code, which is 0 if the daemon has been told how that has ended.
int run_scheduled_backup();

}  // namespace es::client::backup
