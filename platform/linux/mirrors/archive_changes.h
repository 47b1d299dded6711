#pragma once
// Reads the tar archive of a volume (volume_archive.h) as the changes that create its tree.

#include <sys/stat.h>

#include <array>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

// In the order of TarEntry::Kind.
constexpr std::array<uint32_t, 7> kFileTypes{S_IFREG, S_IFDIR, S_IFLNK, kHardLink,
                                             S_IFIFO, S_IFCHR, S_IFBLK};

// The attributes of directories wait in this much memory until their files are there.
constexpr size_t kMaxWaitingDirectoryBytes = 8 << 20;

// As GNU tar writes it in a pax header.
std::string escaped_xattr_name(const std::string& name);

using ApplyChange = std::function<Status(const Record&)>;

// Also creates the directories in `root` that the archive lacks, unless it is null. Errors: kInvalid,
// also if the archive is cut off; kLimit; kIo; those of `archive` and `apply`.
Status read_changes(layers::ByteSource& archive, const layers::RootedDir* root,
                    const ApplyChange& apply);
// Makes all checks of unpack_volume() that need no disk. Errors: those of read_changes().
Status check_volume_archive(layers::ByteSource& archive);

}  // namespace es::mirrors
