#pragma once
// SnapshotSender: writes a group of volumes as of one instant into a stream, for a backup
// (docs/internals/formats/backup.md). The stream has the rounds of a pass, so no copy is made. All
// of it blocks.

#include <deque>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/mirrors/rounds.h"
#include "platform/linux/mirrors/spool.h"

namespace es::mirrors {

// What the base of a differential backup has of a volume.
struct BaseIndex {
  TreeIndex index;
  uint64_t mount = 0;  // the boot and the mount in which it was made; 0: unknown
};
using BaseIndexes = std::map<std::string, BaseIndex>;  // by the name of the volume

// The node that makes a snapshot.
struct SnapshotHost {
  std::string directory;  // on the disk of its volumes, for large indexes
  uint64_t boot = 0;      // changes with each boot; 0: unknown
};

// Reads the body of a request for a snapshot of these volumes to its end. Errors: kInvalid; kCorrupt;
// kLimit; kIo; those of `request`.
Result<BaseIndexes> read_base_indexes(layers::ByteSource& request,
                                      const std::vector<std::string>& volumes,
                                      const SnapshotHost& host);

// Errors of all functions: kIo; kLimit; kPrecondition if cancelled; those of the sink.
class SnapshotSender {
 public:
  // `cancellation` outlives this object.
  SnapshotSender(ByteSink sink, BaseIndexes bases, SnapshotHost host,
                 const os::Cancellation& cancellation)
      : sink_(std::move(sink)),
        bases_(std::move(bases)),
        host_(std::move(host)),
        cancellation_(cancellation) {}

  // Call this first, for each volume. `directory` has its files.
  Status add_volume(const std::string& name, const std::string& directory);
  Status add_volume(const std::string& name, layers::RootedDir root, std::string merge_record = {});
  // Returns true if this file of the volume is as in the base, so that it will not be read.
  bool is_saved(const std::string& name, const std::string& path, const Entry& found) const;

  // Reads each volume once. The caller must prove that nothing has written
  // meanwhile. Returns false if a file has vanished or shrunk, so that something has.
  Result<bool> send_unused();
  // Sends rounds until the stream is crash-consistent; it may follow send_unused(). The last rounds wait
  // in a Spool at `spool_path`, so the sink never blocks while the writers are paused. Errors: also
  // those of run_rounds().
  Status send_in_use(Writers& writers, const std::string& spool_path);

  // Call this last, with the outcome so far. A failure becomes the end of the stream, or is returned if
  // the sink has had no byte yet. `sends_indexes`: the snapshot may become a base.
  Status finish(const Status& outcome, bool sends_indexes = true);

 private:
  struct Source {
    std::string name;
    layers::RootedDir root;
    uint64_t mount = 0;  // as in BaseIndex
    TreeIndex index = {};
    std::optional<IndexedFiles> base = {};
    std::string merge_record = {};  // until the first round
    std::optional<TreeDiffer> differ = {};
  };

  Status send(const Record& record);
  Status send_about(const Source& source, Record record);
  Status flush();
  Status send_index(const Source& source);

  const ByteSink sink_;
  BaseIndexes bases_;
  const SnapshotHost host_;
  const os::Cancellation& cancellation_;
  Compressor compressor_;
  std::deque<Source> sources_;
  const Source* selected_ = nullptr;  // by the last Record::kSnapshotVolume
  std::optional<Spool> spool_;        // while it takes the place of the sink
  std::string output_;                // whole records that the sink has not had yet
  uint64_t sent_bytes_ = 0;           // to the sink
};

}  // namespace es::mirrors
