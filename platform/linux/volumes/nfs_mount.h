#pragma once
// Mounts NFS without mount.nfs(8), as Docker does.

#include <string>
#include <vector>

#include "core/model/volume.h"
#include "platform/linux/dns/resolver.h"

namespace es::volumes {

// Returns the options of the version for each attempt to mount the volume, in order. They follow the
// volume's own options, and so override them. As with mount.nfs(8), the newest version comes first.
// Version 3 has locks only with a local rpcbind, and Linux refuses to mount it without `nolock` otherwise.
std::vector<std::string> nfs_version_options(const Volume& volume, bool has_rpcbind);

// Mounts the volume at `path`. Keeps an earlier mount if that works, and has the server's present
// address. Blocks for seconds if the server is off, and for 20 s if it hangs. Errors: kUnavailable,
// kUnsupported, kIo.
Status mount_nfs(const Volume& volume, const std::string& path, const dns::Resolver& resolver);

}  // namespace es::volumes
