#pragma once
// Makes a backup from a running manager. A part that cannot be read is recorded with its error, and the
// others follow.

#include <functional>
#include <set>
#include <string>

#include "services/client/backup/backup_reader.h"
#include "services/client/backup/backup_writer.h"
#include "services/client/console/console.h"

namespace es::client::backup {

struct Selection {
  bool has_images = true;
  bool has_volumes = true;
  // Otherwise, one above kMaxUnaskedBackupBytes needs a label. The first is for volumes with o=bind.
  bool takes_large_volumes = true;
  bool takes_large_directories = true;
  bool takes_large_global_directories = true;
  // Where the file goes; `node` is empty for the one that is asked. The backup leaves that directory out.
  NodeId node = {};
  std::string directory = {};
  std::function<uint64_t()> room_bytes =
      {};  // how much more the file may grow; not set: without limit
};

// What has become of the host directories and the volumes with o=bind. The members are as in BackupRun.
struct DirectoryOutcome {
  std::string left_out = {};
  std::string undecided = {};
  std::vector<VolumeCopyId> saved = {};
  std::vector<std::string> on_its_disk = {};
  std::set<std::string> lacking_room = {};  // the titles of the parts that `left_out` names
};

// `base` is that of `out`; null for a full file. Errors: those of `out`, and of the request for the state.
Result<DirectoryOutcome> copy_cluster(const Console& console, const std::string& endpoint,
                                      const Selection& selection, BackupReader* base,
                                      BackupWriter& out);

}  // namespace es::client::backup
