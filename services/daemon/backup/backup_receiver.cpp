#include "services/daemon/backup/backup_receiver.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/message_socket.h"
#include "platform/linux/os/socket_pair.h"
#include "services/daemon/backup/backup_directory.h"

namespace es::daemon {
namespace {

static_assert(layers::kMaxChunkBytes <= os::kMaxSocketMessageBytes);

// Returns the name of the file.
Result<std::string> receive_backup(const os::MessageSocket& manager,
                                   const wire::BackupDestination& destination,
                                   const std::string& data_dir) {
  BackupDirectory directory(destination);
  ES_CHECK(directory.create(data_dir));
  ES_CHECK(manager.send({}));
  for (;;) {
    ES_TRY(const std::string chunk, manager.receive());
    if (chunk.empty()) break;
    ES_CHECK(directory.append(chunk));
  }
  ES_TRY(os::FileHandle file, directory.reopen());
  for (layers::FilePart stored(std::move(file));;) {
    ES_TRY(const std::string_view chunk, stored.next());
    ES_CHECK(manager.send(chunk));
    if (chunk.empty()) break;
  }
  ES_TRY(const std::string verdict, manager.receive());
  return verdict == wire::kBackupVerified ? directory.keep_verified() : directory.keep_incomplete();
}

}  // namespace

Result<os::FileHandle> BackupReceiver::accept(const wire::BackupDestination& destination) {
  ES_CHECK(check_backup_spec(destination.spec));
  ES_TRY(os::SocketPair pair, os::socket_pair());
  jobs_.cancel(transfer_);
  transfer_ = jobs_.start(
      [destination, data_dir = node_.settings.data_dir,
       shared = std::make_shared<os::FileHandle>(std::move(pair.near))](const loop::Job& job) {
        const os::FileHandle socket = std::move(*shared);
        // A manager may be silent while it waits for a volume. The stream ends if it is gone.
        const os::MessageSocket manager({socket.get(), std::nullopt, &job.cancellation()});
        const Result<std::string> name = receive_backup(manager, destination, data_dir);
        if (name.ok()) return manager.send(*name);
        manager.send_error(name.error());
        return Status(name.error());
      },
      [this, directory = destination.spec.directory](const Status& stored) {
        const Logger log = node_.log.with_component("backup");
        if (stored.ok()) return log.info("backup stored", {{"directory", directory}});
        log.warn("cannot store a backup", {{"directory", directory}, {"error", stored.error()}});
      });
  return std::move(pair.far);
}

}  // namespace es::daemon
