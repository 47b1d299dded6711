#pragma once
// What backups do with the bind mounts that tie no task, and so have no row in the tables
// (docs/internals/design/volumes.md#backups).

#include <string>
#include <vector>

#include "core/model/volume_copy.h"
#include "core/state/draft.h"

namespace es::state {

// Returns a made-up row for each host directory that a global service may have written on a node, unless
// the tables have one. The row is unbound, and has a claim of the slot 0 for each such service. Only the
// node can tell whether the directory exists.
std::vector<Ref<VolumeCopy>> global_directories(const Draft& draft);

struct OmittedMount {
  std::string path;
  std::vector<std::string> hostnames;  // This is empty if no node has a task with the mount.
  std::string why;                     // It is worded as the result of why_not_saved().
};

// Returns the sources of the bind mounts that are neither in a row, nor in global_directories(), nor inside
// a directory that backups take. It leaves out the system's files. The result is sorted by path.
std::vector<OmittedMount> omitted_mounts(const Draft& draft);

}  // namespace es::state
