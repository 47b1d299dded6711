#pragma once
// SnapshotWriter: stores the snapshot of a group of volumes as a part, and checks it on the way. So no
// differential file builds on data that cannot be restored.

#include "services/client/backup/backup_writer.h"
#include "services/client/backup/snapshot_replay.h"

namespace es::client::backup {

class SnapshotWriter {
 public:
  // Both arguments outlive this object.
  SnapshotWriter(BackupWriter& out, const Part& part);

  // Returns false if no more bytes are of use.
  bool write(std::string_view bytes);
  // Until the first byte, another source can take over.
  bool has_begun() const { return has_begun_; }
  // Call this once, last, with the outcome of the source, and PartEnd::damage. A fault of the source or
  // of its data becomes the error of the part. Errors: those of BackupWriter.
  Status finish(const Status& received, const std::string& damage);

 private:
  Status check(std::string_view bytes);

  BackupWriter& out_;
  const Part& part_;
  mirrors::RecordParser parser_;
  SnapshotReplay replay_;
  bool has_begun_ = false;
  Status written_;
  Status checked_;
};

}  // namespace es::client::backup
