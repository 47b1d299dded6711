#pragma once
// Reads and restores data that lies outside our directory: a host directory, a single file of the host, or
// the device of a volume with o=bind (docs/internals/design/volumes.md#backups). All functions block.

#include <string>
#include <vector>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

struct HostData {
  layers::RootedDir root;  // For a file, this is its directory, which shows only that file.
  bool is_file = false;
  std::string mount_point;  // of its disk; empty if it is on that of the system or of `data_dir`
  bool is_on_backups_disk = false;               // It has files on the disk of `backups_dir`.
  std::vector<std::string> network_mounts = {};  // These are the first few that it hides.
};

// The result hides `data_dir`, `backups_dir`, the system's directories, and mounts that are no disks.
// `backups_dir` may be empty. Errors: kUnsupported if the path is such a one itself, with a text as for
// state::why_not_saved(); kUnavailable if its disk is absent; kNotFound; kIo.
Result<HostData> open_host_data(const std::string& path, const std::string& data_dir,
                                const std::string& backups_dir);

// Returns about what the files take in a backup without compression. Errors: those of TreeWalk.
Result<uint64_t> measure_tree(const layers::RootedDir& root, const std::string& spill_directory,
                              const os::Cancellation& cancellation);

// Unpacks the archive of a HostData at `path`, which is created. Returns false, and reads nothing, if that
// has files already. After an interruption, the next call ends with all files. Errors: kLimit if
// `mount_point` is not mounted, or if the disk is too full; those of unpack_without_owners().
Result<bool> restore_host_data(const std::string& path, bool is_file,
                               const std::string& mount_point, layers::ByteSource& archive);

}  // namespace es::mirrors
