#pragma once
// Mounts NFS without mount.nfs(8), as Docker does.

#include <string>

#include "core/model/volume.h"
#include "platform/linux/dns/resolver.h"

namespace es::volumes {

// Mounts the volume at `path`. Does nothing if `path` is a mount point already. Blocks, but only
// for seconds if the server is unreachable. Errors: kUnavailable, kUnsupported, kIo.
Status mount_nfs(const Volume& volume, const std::string& path, const dns::Resolver& resolver);

}  // namespace es::volumes
