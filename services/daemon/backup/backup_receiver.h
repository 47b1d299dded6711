#pragma once
// BackupReceiver: stores the encrypted backups that managers send to this node, and sends each back
// to be verified (docs/internals/formats/backup.md). It never has their passphrase.

#include "core/wire/backup_stream.h"
#include "platform/linux/loop/jobs.h"
#include "services/daemon/resources.h"
#include "services/daemon/streams/stream_relay.h"

namespace es::daemon {

class BackupReceiver {
 public:
  // `resources` outlives this object.
  explicit BackupReceiver(const Resources& resources) : node_(resources) {}

  // A stream that writes ends an earlier such stream, whose manager has probably lost its lead. Errors: kInvalid.
  Result<StreamRelay::Accepted> accept(const wire::BackupDestination& destination);

 private:
  void serve(const wire::BackupDestination& destination, os::FileHandle stream);

  const Resources& node_;
  uint64_t transfer_ = 0;  // the ID of the last job
  // One thread of its own: two transfers never share the file, and a disk that hangs delays nothing
  // else.
  loop::Jobs jobs_{node_.post, 1};
  loop::Jobs readers_{node_.post, 2};  // for `backup ls` and `volume restore`
};

}  // namespace es::daemon
