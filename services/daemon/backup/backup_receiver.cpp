#include "services/daemon/backup/backup_receiver.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/message_socket.h"
#include "services/daemon/backup/backup_directory.h"

namespace es::daemon {
namespace {

static_assert(layers::kMaxChunkBytes <= os::kMaxSocketMessageBytes);

constexpr size_t kFilesPerMessage = 100;
// A client is silent while it asks the cluster, or imports from its read-ahead.
constexpr Duration kReaderTimeout = minutes(10);

template <class Read>
Status send_stored(const os::MessageSocket& manager, BackupDirectory& directory,
                   const Read& request) {
  ES_TRY(os::FileHandle file, directory.open_at(request));
  for (layers::FilePart stored(std::move(file), request.size_bytes);;) {
    ES_TRY(const std::string_view chunk, stored.next());
    ES_CHECK(manager.send(chunk));
    if (chunk.empty()) return {};
  }
}

// Returns the name of the file.
Result<std::string> receive_backup(const os::MessageSocket& manager,
                                   const wire::BackupDestination& destination,
                                   const std::string& data_dir,
                                   BackupDirectory::OnRemoved on_removed) {
  BackupDirectory directory(destination, std::move(on_removed));
  ES_CHECK(directory.create(data_dir));
  const auto report_progress = [&] {
    return manager.send(wire::encode(wire::BackupOffer{.is_checking = true}));
  };
  ES_TRY(const wire::BackupOffer offer, directory.make_offer(report_progress));
  ES_CHECK(manager.send(wire::encode(offer)));
  for (;;) {
    ES_TRY(const std::string message, manager.receive());
    ES_TRY(const auto request, wire::decode<wire::BackupRequest>(message));
    if (const auto* keep = std::get_if<wire::BackupKeep>(&request)) return directory.keep(*keep);
    if (const auto* read = std::get_if<wire::BackupRead>(&request))
      ES_CHECK(send_stored(manager, directory, *read));
    else
      ES_CHECK(directory.append(std::get<wire::BackupAppend>(request).bytes));
  }
}

// It ends with an error when the client has closed the stream.
Status serve_reader(const os::MessageSocket& client, const wire::BackupDestination& destination) {
  BackupDirectory directory(destination, nullptr);
  ES_TRY(const std::vector<wire::StoredBackup> files, directory.stored_files());
  wire::StoredBackups part;
  for (const wire::StoredBackup& file : files) {
    part.files.push_back(file);
    if (part.files.size() == kFilesPerMessage || &file == &files.back())
      ES_CHECK(client.send(wire::encode(std::exchange(part, {}))));
  }
  ES_CHECK(client.send(wire::encode(part)));
  for (;;) {
    ES_TRY(const std::string message, client.receive());
    ES_TRY(const auto request, wire::decode<wire::StoredBackupRead>(message));
    ES_CHECK(send_stored(client, directory, request));
  }
}

}  // namespace

Result<StreamRelay::Accepted> BackupReceiver::accept(const wire::BackupDestination& destination) {
  ES_CHECK(check_backup_spec(destination.spec));
  return StreamRelay::Accepted(StreamRelay::Serve(
      [this, destination](os::FileHandle socket) { serve(destination, std::move(socket)); }));
}

void BackupReceiver::serve(const wire::BackupDestination& destination, os::FileHandle stream) {
  if (destination.is_reading) {
    readers_.start(
        [destination,
         shared = std::make_shared<os::FileHandle>(std::move(stream))](const loop::Job& job) {
          const os::FileHandle socket = std::move(*shared);
          const os::MessageSocket client({socket.get(), kReaderTimeout, &job.cancellation()});
          client.send_error(serve_reader(client, destination).error());
          return Status();
        },
        [](const Status&) {});
    return;
  }
  jobs_.cancel(transfer_);
  transfer_ = jobs_.start(
      [this, destination, data_dir = node_.settings.data_dir,
       shared = std::make_shared<os::FileHandle>(std::move(stream))](const loop::Job& job) {
        const os::FileHandle socket = std::move(*shared);
        // A manager may be silent while it waits for a volume. The stream ends if it is gone.
        const os::MessageSocket manager({socket.get(), std::nullopt, &job.cancellation()});
        const auto log_removal = [&](const std::string& file) {
          job.post([this, file] {
            node_.log.with_component("backup").info(
                "backup deleted", {{"file", file}, {"reason", "newer backups replace it"}});
          });
        };
        const Result<std::string> name =
            receive_backup(manager, destination, data_dir, log_removal);
        if (name.ok()) return manager.send(*name);
        manager.send_error(name.error());
        return Status(name.error());
      },
      [this, directory = destination.spec.directory](const Status& stored) {
        const Logger log = node_.log.with_component("backup");
        if (stored.ok()) return log.info("backup stored", {{"directory", directory}});
        log.warn("cannot store a backup", {{"directory", directory}, {"error", stored.error()}});
      });
}

}  // namespace es::daemon
