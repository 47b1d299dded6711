#include "services/client/backup/volume_export.h"

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/backup/snapshot_replay.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/engine_client.h"

namespace es::client::backup {

namespace {

// Reads the writes of a snapshot from its file.
class SpooledWrites {
 public:
  explicit SpooledWrites(int file) : file_(file) {}

  Result<const mirrors::Record*> operator()(const WriteLocation& location) {
    if (write_ && position_ == location.frame.begin) return &*write_;
    std::string bytes(static_cast<size_t>(location.frame.end - location.frame.begin), '\0');
    if (pread(file_, bytes.data(), bytes.size(), static_cast<off_t>(location.frame.begin)) < 0)
      return os::os_error("cannot read a temporary file");
    layers::StringSource frame(std::move(bytes));
    ES_TRY(mirrors::LocatedRecord next, mirrors::RecordReader(frame).next());
    ES_CHECK(mirrors::unpack_change(next.record));
    position_ = location.frame.begin;
    return &std::as_const(write_.emplace(std::move(next.record)));
  }

 private:
  const int file_;
  uint64_t position_ = 0;
  std::optional<mirrors::Record> write_;
};

Status write_archive_of(const os::FileHandle& snapshot, const std::string& name, int file) {
  SnapshotReplay replay({{name}}, SnapshotReplay::Purpose::kRead);
  SnapshotReplay::Volume& volume = replay.volume(name);
  volume.tree.emplace();
  lseek(snapshot.get(), 0, SEEK_SET);
  layers::FilePart bytes(os::FileHandle(dup(snapshot.get())));
  for (mirrors::RecordReader records(bytes); !replay.is_committed();) {
    ES_TRY(mirrors::LocatedRecord next, records.next());
    if (next.record.kind == 0) return invalid("the data from its node is cut off");
    ES_CHECK(replay.add(std::move(next)));
  }
  if (!volume.tree) return invalid("the data from its node is malformed");
  const auto archive =
      std::move(*volume.tree)
          .into_archive(std::move(volume.merge_record), SpooledWrites(snapshot.get()));
  for (layers::JoinedChunks chunks(*archive);;) {
    ES_TRY(const std::string_view chunk, chunks.next());
    if (chunk.empty()) return {};
    if (!os::write_all(file, chunk)) return os::os_error("cannot write the archive");
  }
}

}  // namespace

Status export_volume(const std::string& endpoint, const ExportedVolume& volume, int file,
                     const std::string& temporary_directory) {
  const auto target = [&](const char* in_use) {
    return "/edgeswarm/v1/volumes/" + path_escape(volume.name) + "/export" +
           query({{"node", volume.node}, {"mirror", volume.mirror}, {"in-use", in_use}});
  };
  Status direct = download_to(endpoint, target("refuse"), file);
  if (direct.ok() || direct.error().code != Errc::kUnsupported) return direct;
  ES_TRY(const os::FileHandle snapshot, os::create_unnamed_file(temporary_directory));
  const Status received = download_to(endpoint, target("snapshot"), snapshot.get());
  if (!received.ok() && received.error().code == Errc::kIo)
    return prefixed("a volume that is in use waits in " + temporary_directory + ": ",
                    received.error());
  ES_CHECK(received);
  const Status written = write_archive_of(snapshot, volume.name, file);
  return written.ok() ? written
                      : prefixed("cannot export volume " + volume.name + ": ", written.error());
}

}  // namespace es::client::backup
