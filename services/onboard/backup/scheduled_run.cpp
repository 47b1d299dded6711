#include "services/onboard/backup/scheduled_run.h"

#include <csignal>

#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "core/wire/backup_stream.h"
#include "core/wire/codec.h"
#include "platform/linux/os/message_socket.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/stored_files.h"
#include "services/client/backup/summary.h"
#include "services/client/console/exit_code.h"
#include "services/client/engine/upgrade.h"

namespace es::client::backup {

namespace {

// The longest silence of the node that stores the backup. Its disk may have to spin up, or to sync.
constexpr Duration kDestinationTimeout = minutes(10);
// The texts of a run are stored with the schedule, on the cards of all managers.
constexpr size_t kMaxRunTextBytes = 1'000;
constexpr size_t kMaxRunWarningBytes = 4'000;  // They have a line for each mount that is left out.

// Bounds BackupRun::directories, which is in the cluster's row.
constexpr size_t kMaxListedDirectories = 128;

// Returns BackupFile::gaps, with at most six digits.
uint32_t gaps_number(const std::vector<ListedPart>& parts) {
  std::set<std::string> titles;
  for (const ListedPart& listed : parts) {
    if (!listed.end.is_sound())
      titles.insert(listed.part.title() + (listed.end.error.empty() ? ", damaged" : ""));
  }
  layers::Checksum checksum;
  for (const std::string& title : titles) checksum.add(title + "\n");
  return titles.empty() ? 0 : static_cast<uint32_t>(1 + checksum.value() % 999'999);
}

class ScheduledRun {
 public:
  ScheduledRun(const Console& console, const wire::BackupOrder& order, int socket)
      : console_(console), order_(order), node_({socket, kDestinationTimeout, nullptr}) {}

  Status make(BackupRun& run) {
    ES_CHECK(receive_base());  // no volume is read unless the disk is there
    run.storage_warning = one_line(shortened(storage_warning_, kMaxRunTextBytes / 2));
    if (!storage_warning_.empty()) console_.warn("WARNING: " + run.storage_warning + "\n");
    ES_TRY(const FileKey key, send_backup(run.size_bytes));
    auto parts = verify_stored(key);
    if (!parts.ok()) return prefixed("the file could not be verified: ", parts.error());
    // Another run would not find more room, and the disk would fill with files that never expire.
    std::erase_if(*parts, [&](const ListedPart& listed) {
      return directories_.lacking_room.contains(listed.part.title());
    });
    run.left_out = one_line(shortened(directories_.left_out, kMaxRunTextBytes));
    run.undecided = one_line(shortened(directories_.undecided, kMaxRunTextBytes));
    run.directories = directories_.saved;
    run.directories.resize(std::min(run.directories.size(), kMaxListedDirectories));
    run.is_base_checked = base_ != nullptr && is_base_checked_;
    run.is_on_volumes_disk = is_on_volumes_disk_;
    size_t name_bytes = 0;
    for (const std::string& name : directories_.on_its_disk) {
      if (std::exchange(name_bytes, name_bytes + name.size()) < kMaxRunTextBytes / 2)
        run.directories_on_its_disk.push_back(name);
    }
    std::string gaps;
    for (const ListedPart& listed : *parts) {
      if (!listed.end.is_sound()) gaps += "; " + incomplete_text(listed);
    }
    ES_CHECK(send(wire::BackupKeep{gaps_number(*parts), base_ != nullptr}));
    ES_TRY(run.file, node_.receive());
    return gaps.empty() ? Status() : unavailable("wrote " + run.file + gaps);
  }

 private:
  Status send(const wire::BackupRequest& request) {
    ES_CHECK(files_.settle());
    return node_.send(wire::encode(request));
  }

  // The node must not choose the cost, which would be memory of a manager.
  Result<std::shared_ptr<BackupReader>> open_stored(bool is_base, const FileKey& key = {}) {
    const auto request = [is_base](uint64_t offset, uint64_t size_bytes) {
      return wire::encode<wire::BackupRequest>(wire::BackupRead{is_base, offset, size_bytes});
    };
    ES_TRY(auto records,
           SealedReader::open(files_.open(request), order_.passphrase, kKeyCost, key));
    return std::make_shared<BackupReader>(std::move(records));
  }

  void warn_of_base(const std::string& fault) {
    storage_warning_ = fault + "; this backup is a full one";
  }

  Status receive_base() {
    wire::BackupOffer offer{.is_checking = true};
    while (offer.is_checking) {
      ES_TRY(const std::string message, node_.receive());
      ES_TRY(offer, wire::decode<wire::BackupOffer>(message));
    }
    room_bytes_ = offer.room_bytes.value_or(UINT64_MAX);
    is_base_checked_ = offer.is_base_checked;
    is_on_volumes_disk_ = offer.is_on_volumes_disk;
    if (offer.base.empty()) {
      if (!offer.warning.empty()) warn_of_base(offer.warning);
      return {};
    }
    storage_warning_ = offer.warning;
    const auto base = open_stored(true);
    if (const Status listed = base.ok() ? (*base)->list(offer.base_bytes) : base.error();
        !listed.ok()) {
      const bool has_other_passphrase = listed.error().code == Errc::kUnauthorized;
      if (!has_other_passphrase)
        warn_of_base("the base " + offer.base + ": " + listed.error().message);
      return {};
    }
    // A base without layers and volumes would save nothing, and be one more file to lose.
    const auto is_useful = [](const ListedPart& listed) { return !listed.end.ranges.empty(); };
    if (std::ranges::none_of((*base)->parts(), is_useful)) return {};
    base_ = *base;
    base_name_ = {offer.base, base_->header()};
    return {};
  }

  Result<FileKey> send_backup(uint64_t& size_bytes) {
    const auto sink = [&](std::string_view bytes) {
      size_bytes += bytes.size();
      return send(wire::BackupAppend{std::string(bytes)});
    };
    ES_TRY(auto records, SealedWriter::open(sink, order_.passphrase));
    FileKey key = records.key();
    BackupWriter out(std::move(records), base_name_);
    const BackupSpec& spec = order_.spec;
    const Selection selection{spec.has_images,
                              spec.has_volumes,
                              order_.takes_large_directories || spec.has_bind_volumes,
                              order_.takes_large_directories,
                              order_.takes_large_global_directories,
                              spec.node,
                              spec.directory,
                              [&] { return room_bytes_ - std::min(room_bytes_, size_bytes); }};
    ES_TRY(directories_, copy_cluster(console_, order_.api_socket, selection, base_.get(), out));
    ES_CHECK(out.finish());
    return key;
  }

  // Does what `backup inspect` does, but takes the node's word for the data of the base.
  Result<std::vector<ListedPart>> verify_stored(const FileKey& key) {
    ES_TRY(const auto file, open_stored(false, key));
    // The earlier backups have the same passphrase.
    if (file->header() != key.header) return corrupt("it is another backup");
    ES_CHECK(file->verify([this](const BaseName&) { return base_; }));
    ES_CHECK(tables_of(*file));
    return file->parts();
  }

  const Console& console_;
  const wire::BackupOrder& order_;
  const os::MessageSocket node_;
  StoredFiles files_{node_};
  std::shared_ptr<BackupReader> base_;  // both are set for a differential file
  std::optional<BaseName> base_name_;
  std::string storage_warning_;
  uint64_t room_bytes_ = 0;       // for the whole file
  bool is_base_checked_ = false;  // Both are as the node has offered them.
  bool is_on_volumes_disk_ = false;
  DirectoryOutcome directories_;
};

Status make_backup(const Console& console, const wire::BackupOrder& order, BackupRun& run) {
  ES_TRY(const os::FileHandle socket,
         upgrade(EngineClient(order.api_socket), "/edgeswarm/v1/backup/schedule/stream", ""));
  return ScheduledRun(console, order, socket.get()).make(run);
}

}  // namespace

int run_scheduled_backup() {
  std::signal(SIGPIPE, SIG_IGN);
  const os::MessageSocket parent({wire::kBackupOrderFd, std::nullopt, nullptr});
  const Result<std::string> message = parent.receive();
  const auto order = message.ok() ? wire::decode<wire::BackupOrder>(*message) : message.error();
  if (!order.ok()) return kExitFailure;
  setenv("TMPDIR", order->data_dir.c_str(), 1);  // the system's own directory may be in memory
  BackupRun run;
  Console console = system_console();
  console.is_terminal = false;
  console.colours_err = false;
  size_t dropped_count = 0;
  console.err = [&](std::string_view line) {
    if (run.warnings.size() + line.size() <= kMaxRunWarningBytes)
      run.warnings += line;
    else
      ++dropped_count;
  };
  if (const Status made = make_backup(console, *order, run); !made.ok())
    run.error = made.error().message;
  if (dropped_count > 0)
    run.warnings +=
        std::to_string(dropped_count) +
        " more lines are not shown; `edgeswarm backup inspect` lists all that is left out.\n";
  run.error = shortened(run.error, kMaxRunTextBytes);
  run.file = shortened(run.file, 255);
  return parent.send(wire::encode(run)).ok() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::backup
