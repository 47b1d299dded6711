#pragma once
// Gets the tar archive of a volume from its cluster. Tasks cannot stay frozen until a client has read
// everything, and their card may have no room for a copy. So a volume that is in use comes as a snapshot,
// which waits in a temporary file here.

#include <string>

#include "core/base/result.h"

namespace es::client::backup {

struct ExportedVolume {
  std::string name;
  std::string node = {};    // empty: the one to which it is bound
  std::string mirror = {};  // the ID of one on this node, which is exported as it is
};

// Writes the archive to `file`. Errors: those of EngineClient::request(); kInvalid; kIo.
Status export_volume(const std::string& endpoint, const ExportedVolume& volume, int file,
                     const std::string& temporary_directory);

}  // namespace es::client::backup
